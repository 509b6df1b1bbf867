package bunstore

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
	"github.com/onceberg/onceberg/internal/database/sqlpool"
)

const (
	// minLendingPool is the smallest pool that can spare a connection. A handler may need two: one
	// for its transaction, and one for a read outside it.
	minLendingPool = 3
	// sizeTestTimeout is how long requests wait while a pool of unknown size is tested; see
	// canLend.
	sizeTestTimeout = 500 * time.Millisecond
	// A pool can fail that test because it is small, but also because it is cold or busy, or
	// because the request was canceled, so the first retest comes soon. The pause then grows,
	// because on a pool that really is small every test stalls requests.
	firstSizeTestPause   = 2 * time.Second
	longestSizeTestPause = time.Minute
	// responseTimeout is how long to wait before replacing an unresponsive connection. It leaves
	// time for a heartbeat on the new connection to arrive within heartbeatTimeout.
	responseTimeout = 2 * heartbeatPeriod
)

// lenders maps each *sql.DB that has lent a connection to its borrower, so that several stores
// sharing a pool can't exhaust it.
var lenders sync.Map

// heartbeatConn manages the connection for heartbeats. A pool from sqlstore.OpenDB has a dedicated
// one. Any other pool, if it is large enough, lends one of its own while attempts are running.
type heartbeatConn struct {
	pool    *sqlpool.Pool
	sending chan struct{} // semaphore held during use, which keeps heartbeats in order

	sizeTestTimeout time.Duration // overridden in tests

	borrowing     chan struct{} // semaphore held during acquire; protects the next three fields
	isLarge       bool
	sizeTested    time.Time
	sizeTestPause time.Duration

	mu       sync.Mutex
	borrowed *sql.Conn
	users    int
}

func newHeartbeatConn(pool *sqlpool.Pool) *heartbeatConn {
	return &heartbeatConn{pool: pool, sending: make(chan struct{}, 1), borrowing: make(chan struct{}, 1), sizeTestTimeout: sizeTestTimeout}
}

// acquire reports whether heartbeats have a connection of their own. If so, they keep it until
// release is called.
func (c *heartbeatConn) acquire(ctx context.Context) bool {
	if c.pool.Heartbeats != nil {
		return true
	}
	select {
	case c.borrowing <- struct{}{}:
		defer func() { <-c.borrowing }()
	case <-ctx.Done():
		return false
	}
	c.mu.Lock()
	c.users++
	isFirst := c.users == 1
	c.mu.Unlock()
	if isFirst && !c.borrow(ctx) {
		c.release()
		return false
	}
	return true
}

func (c *heartbeatConn) borrow(ctx context.Context) bool {
	if c.isUnlimited() {
		return true
	}
	if _, hasLent := lenders.LoadOrStore(c.pool.DB.DB, c); hasLent || !c.canLend(ctx) {
		return false
	}
	return c.connect(ctx) == nil
}

// isUnlimited reports whether the pool is known to open a new connection whenever none is free.
func (c *heartbeatConn) isUnlimited() bool {
	return c.pool.Dialect != sqldialect.Postgres && c.pool.DB.Stats().MaxOpenConnections == 0
}

// connect borrows a connection from the pool, replacing any previous one.
func (c *heartbeatConn) connect(ctx context.Context) error {
	conn, err := c.pool.DB.DB.Conn(ctx)
	if err != nil {
		return err
	}
	c.mu.Lock()
	if c.users > 0 {
		c.borrowed, conn = conn, c.borrowed
	}
	c.mu.Unlock()
	if conn != nil {
		conn.Close()
	}
	return nil
}

func (c *heartbeatConn) release() {
	if c.pool.Heartbeats != nil {
		return
	}
	c.mu.Lock()
	var conn *sql.Conn
	c.users--
	if c.users == 0 {
		conn = c.borrowed
		c.borrowed = nil
		lenders.CompareAndDelete(c.pool.DB.DB, c)
	}
	c.mu.Unlock()
	if conn != nil {
		conn.Close()
	}
}

// canLend reports whether the pool is known to have at least minLendingPool connections. If it
// isn't, other nodes don't treat a missing heartbeat as a crash.
func (c *heartbeatConn) canLend(ctx context.Context) bool {
	size := c.pool.DB.Stats().MaxOpenConnections
	switch {
	case size > 0:
		return size >= minLendingPool
	case c.isLarge:
		return true
	case time.Since(c.sizeTested) < c.sizeTestPause:
		return false
	}
	c.isLarge = c.testSize(ctx) // database/sql doesn't know the limit of an underlying pgxpool
	c.sizeTested = time.Now()
	c.sizeTestPause = min(max(4*c.sizeTestPause, firstSizeTestPause), longestSizeTestPause)
	return c.isLarge
}

// testSize reports whether the pool can supply minLendingPool connections at once. It requests them
// concurrently, because a login with TLS and SCRAM takes about seven round trips.
func (c *heartbeatConn) testSize(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, c.sizeTestTimeout)
	defer cancel()
	conns := make([]*sql.Conn, minLendingPool)
	var logins sync.WaitGroup
	for i := range conns {
		// Ignore errors, since the request's own statement will report an outage.
		logins.Go(func() { conns[i], _ = c.pool.DB.DB.Conn(ctx) })
	}
	logins.Wait()

	for _, conn := range conns {
		if conn != nil {
			conn.Close()
		}
	}
	return !slices.Contains(conns, nil)
}

// use calls send with the heartbeat connection, or with the pool if there is none. If send gets no
// response within responseTimeout, use replaces the connection and tries again. The timeout doubles
// each time, so that heartbeats still get through to a slow database.
func (c *heartbeatConn) use(ctx context.Context, send sendFunc) error {
	select {
	case c.sending <- struct{}{}:
		defer func() { <-c.sending }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if c.pool.Dialect == sqldialect.SQLite {
		return c.try(ctx, ctx, send)
	}
	for timeout := responseTimeout; ; timeout *= 2 {
		deadline := time.Now().Add(timeout)
		limited, cancel := context.WithDeadline(ctx, deadline)
		err := c.try(ctx, limited, send)
		cancel()
		if err == nil || ctx.Err() != nil || time.Now().Before(deadline) {
			return err
		}
	}
}

// try calls send once. limited carries the timeout for the heartbeat connection. The longer-lived
// ctx applies when waiting for the pool, either because there is no heartbeat connection or to
// replace a borrowed one that failed.
func (c *heartbeatConn) try(ctx, limited context.Context, send sendFunc) error {
	if c.pool.Heartbeats != nil || c.isUnlimited() {
		err := c.pool.WithPriority(func() error { return send(limited, cmp.Or(c.pool.Heartbeats, c.pool.DB.DB)) })
		if !c.pool.Dialect.IsOutOfConnections(err) {
			return err
		}
	}
	c.mu.Lock()
	conn := c.borrowed
	c.mu.Unlock()
	if conn == nil {
		return send(ctx, c.pool.DB.DB)
	}
	err := c.pool.WithPriority(func() error { return send(limited, conn) })
	if err != nil && !c.pool.Dialect.IsTransient(err) && !errors.Is(err, sqldialect.ErrNoStandby) {
		sqlpool.Discard(conn)
		err = errors.Join(err, c.connect(ctx))
	}
	return err
}
