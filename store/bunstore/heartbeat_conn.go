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
	// minLendingPool is the size of the smallest pool that can spare a connection. A handler may need
	// two: its transaction, and a read beside it.
	minLendingPool = 3
	// sizeTestTimeout is how long requests wait for the test of a pool that hides its size; see canLend.
	sizeTestTimeout = 500 * time.Millisecond
	// A pool that fails this test may be small, but also cold or busy, or the request may have ended. So the next test
	// follows soon. The pause then grows, because each test holds up the requests on a pool that really is small.
	firstSizeTestPause   = 2 * time.Second
	longestSizeTestPause = time.Minute
	// responseTimeout is the time after which a silent connection is replaced. The heartbeat on the new connection
	// then still arrives within heartbeatTimeout.
	responseTimeout = 2 * heartbeatPeriod
)

// lenders has each *sql.DB that has lent a connection, so that several stores cannot exhaust it.
var lenders sync.Map

// heartbeatConn is the connection for heartbeats. A pool of sqlstore.OpenDB has an additional one.
// Any other pool lends one of its connections while attempts run, if it is large enough.
type heartbeatConn struct {
	pool    *sqlpool.Pool
	sending chan struct{} // has a value during use, which keeps the heartbeats in order

	sizeTestTimeout time.Duration // tests change it

	borrowing     chan struct{} // has a value during acquire, and protects the next three fields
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

// acquire returns true if heartbeats have a connection of their own until release is called.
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

// isUnlimited reports whether the pool certainly opens a connection whenever none is free.
func (c *heartbeatConn) isUnlimited() bool {
	return c.pool.Dialect != sqldialect.Postgres && c.pool.DB.Stats().MaxOpenConnections == 0
}

// connect replaces the borrowed connection.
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

// canLend reports whether the pool is known to have at least minLendingPool connections. Without this knowledge,
// other nodes do not take a missing heartbeat for a crash.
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
	c.isLarge = c.testSize(ctx) // database/sql does not know the limit of a pgxpool below it
	c.sizeTested = time.Now()
	c.sizeTestPause = min(max(4*c.sizeTestPause, firstSizeTestPause), longestSizeTestPause)
	return c.isLarge
}

// testSize reports whether the pool gives minLendingPool connections at once. It requests them concurrently, because
// each login with TLS and SCRAM needs about seven round trips.
func (c *heartbeatConn) testSize(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, c.sizeTestTimeout)
	defer cancel()
	conns := make([]*sql.Conn, minLendingPool)
	var logins sync.WaitGroup
	for i := range conns {
		logins.Go(func() { conns[i], _ = c.pool.DB.DB.Conn(ctx) }) // the request's own statement reports an outage
	}
	logins.Wait()

	for _, conn := range conns {
		if conn != nil {
			conn.Close()
		}
	}
	return !slices.Contains(conns, nil)
}

// use calls send with the connection for heartbeats, or with the pool if there is no such connection. If send gets no
// response within responseTimeout, use replaces the connection and calls send again. The timeout doubles each time, so
// that a slow database still gets the heartbeat.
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

// try calls send once. The context limited has the timeout for the connection for heartbeats. The longer ctx applies to
// the waits for the pool: if there is no such connection, and when try replaces a borrowed connection that has failed.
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
