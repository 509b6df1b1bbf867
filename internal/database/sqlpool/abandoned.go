package sqlpool

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
	"github.com/onceberg/onceberg/internal/wait"
)

// A statement keeps running in the database after its client gives up and closes the connection.
// While a synchronous standby is down, an abandoned commit waits indefinitely and holds on to its
// session. A pool therefore counts its abandoned statements until the database shows that they have
// ended. It sends no more writes while any of them is waiting for the standby, and it doesn't open
// replacement connections. For a PostgreSQL pool from Open, the connector enforces that. For other
// pools, Keep withholds the broken connections so that they still count as in use.

const (
	recountPeriod  = 100 * time.Millisecond
	recountTimeout = 2 * time.Second
	// standbyWaitTimeout is how long a write waits for the standby to come back.
	standbyWaitTimeout = 3 * time.Second
	// standbyOutage is how long a commit must have waited for the standby before the node reports
	// that it isn't ready. Healthy commits wait briefly too.
	standbyOutage = 5 * time.Second
	// slotWaitTimeout is how long a new connection waits for an abandoned statement to end.
	slotWaitTimeout = 300 * time.Millisecond
	// spareConnections is how many connections of an application's pool are never withheld: one for
	// heartbeats, and one for recounts and reads.
	spareConnections = 2
)

// abandoned tracks the statements that a pool gave up on and that may still be running.
type abandoned struct {
	mu          sync.Mutex
	count       int
	firstStart  time.Time     // when the earliest statement started
	lastEnd     time.Time     // when the latest statement was abandoned
	standbyWait time.Duration // longest wait for the standby at the last recount, or zero
	recounted   time.Time
	recounting  chan struct{} // closed when the current recount ends; nil if there is none
	open        int           // number of open reportingConns
	kept        []*sql.Conn   // broken connections that hold the statements' pool slots
	isWatched   bool          // freeKept is scheduled, because kept isn't empty
}

// add records a statement that began at started and has just been abandoned.
func (a *abandoned) add(started time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.count++; a.count == 1 || started.Before(a.firstStart) {
		a.firstStart = started
	}
	a.lastEnd, a.recounted = time.Now(), time.Time{}
}

// ages returns bounds on how long the statements have been running. The caller must hold a.mu.
func (a *abandoned) ages() (minAge, maxAge time.Duration) {
	return time.Since(a.lastEnd), time.Since(a.firstStart) + recountTimeout
}

// recount removes the statements that have ended from the count. Behind a pooler a client can't
// identify its session, so recount looks for the user's sessions whose statement started in the
// right time range. It uses the probe connection, and falls back to db if there is none or the
// database is out of connections.
func (s *shared) recount(ctx context.Context, d *sqldialect.Dialect, db *sql.DB) {
	a := &s.abandoned
	a.mu.Lock()
	if running := a.recounting; running != nil || a.count == 0 || time.Since(a.recounted) < recountPeriod {
		if a.mu.Unlock(); running != nil {
			select {
			case <-running:
			case <-ctx.Done():
			}
		}
		return
	}
	before := a.count
	minAge, maxAge := a.ages()
	a.recounting, a.recounted = make(chan struct{}), time.Now()
	a.mu.Unlock()

	ctx, cancel := context.WithTimeout(ctx, recountTimeout)
	defer cancel()
	running, standbyWait, err := d.CountRunning(ctx, cmp.Or(s.Probes, db), minAge, maxAge)
	if s.Probes != nil && d.IsOutOfConnections(err) {
		running, standbyWait, err = d.CountRunning(ctx, db, minAge, maxAge)
	}

	a.mu.Lock()
	defer a.mu.Unlock()
	close(a.recounting)
	a.recounting = nil
	// Accept errors other than outages, because a database may not expose its sessions.
	if err == nil || ctx.Err() == nil && !d.IsUnavailable(err) {
		a.count -= max(before-running, 0)
		a.standbyWait = standbyWait
	}
}

// await recounts until isDone returns true or timeout elapses, and returns isDone's last result.
// isDone is called with the lock held.
func (s *shared) await(ctx context.Context, d *sqldialect.Dialect, db *sql.DB, timeout time.Duration, isDone func() bool) bool {
	a := &s.abandoned
	for deadline := time.Now().Add(timeout); ; {
		s.recount(ctx, d, db)
		a.mu.Lock()
		done := isDone()
		a.mu.Unlock()
		if done || !time.Now().Before(deadline) || wait.For(ctx, recountPeriod) != nil {
			return done
		}
	}
}

// keepers maps each *sql.DB to the one tracker that may withhold its connections, so that several
// stores sharing a pool can't use up its spare connections.
var keepers sync.Map

// Keep counts a statement as abandoned if err shows that the driver stopped waiting for it. If Keep
// returns true, the caller must not close the broken connection. The pool holds on to it until the
// statement ends, because database/sql would immediately replace a closed connection.
func (p *Pool) Keep(conn *sql.Conn, started time.Time, err error) bool {
	return p.needsCount() && p.count(conn, started, err)
}

// needsCount reports whether the Pool must detect abandoned statements itself. That is unnecessary
// for SQLite, which has no sessions, and for connections that implement reportingConn.
func (p *Pool) needsCount() bool {
	return p.Dialect == sqldialect.MySQL || p.Dialect == sqldialect.Postgres && !p.IsOwn
}

// count implements Keep. conn is nil if it cannot be kept.
func (p *Pool) count(conn *sql.Conn, started time.Time, err error) (isKept bool) {
	hasTimedOut := errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded)
	if err == nil || p.Dialect == sqldialect.SQLite || !hasTimedOut && !p.Dialect.IsConnectionLost(err) {
		return false
	}
	a, room := &p.abandoned, p.DB.Stats().MaxOpenConnections
	if !p.IsOwn {
		room -= spareConnections
	}
	a.add(started)
	a.mu.Lock()
	defer a.mu.Unlock()
	// After ErrBadConn, database/sql has already closed conn.
	if conn == nil || len(a.kept) >= room || errors.Is(err, driver.ErrBadConn) {
		return false
	}
	if keeper, _ := keepers.LoadOrStore(p.DB.DB, a); keeper != a {
		return false
	}
	if a.kept = append(a.kept, conn); !a.isWatched {
		a.isWatched = true
		time.AfterFunc(recountPeriod, p.freeKept)
	}
	return true
}

// freeKept closes one kept connection for each statement that has ended, and reschedules itself
// until none remain. It also stops once the pool is closed, because recount then clears the count.
func (p *Pool) freeKept() {
	p.recount(context.Background(), p.Dialect, p.DB.DB)
	a := &p.abandoned
	a.mu.Lock()
	ended := a.kept[:max(len(a.kept)-a.count, 0)]
	a.kept = a.kept[len(ended):]
	if a.isWatched = len(a.kept) > 0; a.isWatched {
		time.AfterFunc(recountPeriod, p.freeKept)
	} else {
		keepers.Delete(p.DB.DB)
	}
	a.mu.Unlock()
	for _, conn := range ended {
		Discard(conn)
	}
}

// HasAbandoned reports whether an abandoned statement may still be running.
func (p *Pool) HasAbandoned() bool {
	p.abandoned.mu.Lock()
	defer p.abandoned.mu.Unlock()
	return p.abandoned.count > 0
}

// Admit returns nil if a write may be sent. While an abandoned commit is waiting for the standby,
// it blocks for up to standbyWaitTimeout, and returns sqldialect.ErrNoStandby if the commit is
// still waiting by then. Call it before acquiring a connection.
func (p *Pool) Admit(ctx context.Context) error { return p.checkStandby(ctx, standbyWaitTimeout, 0) }

// AdmitOn is like Admit but doesn't wait for the standby. It runs its check on conn, for a caller
// that already holds a connection and must not wait for another.
func (p *Pool) AdmitOn(ctx context.Context, conn *sql.Conn) error {
	p.abandoned.mu.Lock()
	count := p.abandoned.count
	minAge, maxAge := p.abandoned.ages()
	p.abandoned.mu.Unlock()
	if count == 0 {
		return nil
	}
	// If the query fails, let the write go ahead.
	if _, standbyWait, _ := p.Dialect.CountRunning(ctx, conn, minAge, maxAge); standbyWait > 0 {
		return sqldialect.ErrNoStandby
	}
	return nil
}

// CheckStandby returns sqldialect.ErrNoStandby, without waiting, if an abandoned commit has been
// waiting for the standby for several seconds.
func (p *Pool) CheckStandby(ctx context.Context) error { return p.checkStandby(ctx, 0, standbyOutage) }

func (p *Pool) checkStandby(ctx context.Context, timeout, toleratedWait time.Duration) error {
	if !p.HasAbandoned() || p.await(ctx, p.Dialect, p.DB.DB, timeout, func() bool { return p.abandoned.standbyWait <= toleratedWait }) {
		return nil
	}
	return errors.Join(sqldialect.ErrNoStandby, ctx.Err())
}

// reportingConn is implemented by pgconnect's connections.
type reportingConn interface {
	Report(onAbandon func(started time.Time), onClose func())
}

var errPoolExhausted = fmt.Errorf("%w: the pool is exhausted by timed-out statements that are still running in the database", sqldialect.ErrNoConnection)

// Connect opens a connection if the pool has room for it, counting abandoned statements.
func (c *ownConnector) Connect(ctx context.Context) (driver.Conn, error) {
	if err := c.takeSlot(ctx); err != nil {
		return nil, err
	}
	conn, err := c.Connector.Connect(ctx)
	if reporting, ok := conn.(reportingConn); ok {
		reporting.Report(c.abandoned.add, c.freeSlot)
	} else {
		c.freeSlot()
	}
	if c.dialect == sqldialect.Postgres && c.dialect.IsOutOfConnections(err) {
		c.closeIdleExtras()
	}
	return conn, err
}

// closeIdleExtras closes the idle heartbeat and probe connections if the main pool has none open.
// They may be using the last sessions that the database allows, which would make requests fail for
// as long as they stay open.
func (c *ownConnector) closeIdleExtras() {
	c.abandoned.mu.Lock()
	isEmpty := c.abandoned.open == 0
	c.abandoned.mu.Unlock()
	for _, db := range []*sql.DB{c.Heartbeats, c.Probes} {
		if isEmpty && db != nil {
			db.SetMaxIdleConns(0)
			db.SetMaxIdleConns(1)
		}
	}
}

func (c *ownConnector) takeSlot(ctx context.Context) error {
	a, size, isEmpty := &c.abandoned, c.db.Stats().MaxOpenConnections, false
	take := func() bool {
		if a.count > 0 && a.open+a.count >= size && size > 0 && c.dialect == sqldialect.Postgres {
			isEmpty = a.open == 0
			return false
		}
		a.open++
		return true
	}
	a.mu.Lock()
	taken := take()
	a.mu.Unlock()
	switch {
	case taken || c.await(ctx, c.dialect, c.db, slotWaitTimeout, take):
		return nil
	case isEmpty || ctx.Err() != nil:
		return errors.Join(errPoolExhausted, ctx.Err())
	}
	// ErrBadConn makes database/sql look for a free connection again.
	return fmt.Errorf("%w: %w", errPoolExhausted, driver.ErrBadConn)
}

func (c *ownConnector) freeSlot() {
	c.abandoned.mu.Lock()
	defer c.abandoned.mu.Unlock()
	c.abandoned.open--
}
