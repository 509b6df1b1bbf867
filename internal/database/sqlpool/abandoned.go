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

// A statement continues in the database after its client has given up and closed the connection. While
// a synchronous standby is away, a commit continues for ever, and keeps its session. So a pool counts its
// abandoned statements until the database shows that they have ended. It sends no further writes while
// one of them waits for the standby, and it opens no connections in their place. On PostgreSQL, the connector of
// our own pool refuses these connections. Other pools do not get the broken connections back; see Keep.

const (
	recountPeriod  = 100 * time.Millisecond
	recountTimeout = 2 * time.Second
	// standbyWaitTimeout is the time for which a write waits for the return of the standby.
	standbyWaitTimeout = 3 * time.Second
	// standbyOutage is the wait for the standby after which a node is not ready. Each healthy commit waits a moment too.
	standbyOutage = 5 * time.Second
	// slotWaitTimeout is the time for which a new connection waits for the end of an abandoned statement.
	slotWaitTimeout = 300 * time.Millisecond
	// spareConnections is the number of connections that an application's pool always has left: one for heartbeats, and one for
	// recounts and reads.
	spareConnections = 2
)

// abandoned has the statements that a pool has given up, and that may still run.
type abandoned struct {
	mu          sync.Mutex
	count       int
	firstStart  time.Time     // none of the statements has started earlier
	lastEnd     time.Time     // none of the statements was given up later
	standbyWait time.Duration // the longest wait for the standby at the last recount, or zero
	recounted   time.Time
	recounting  chan struct{} // is closed at the end of the running recount; nil without one
	open        int           // the connections that report their statements
	kept        []*sql.Conn   // broken connections that take the places of the statements in the pool
	isWatched   bool          // a timer repeats the recount while kept has connections
}

// add counts a statement that has started at a given time, and was given up now.
func (a *abandoned) add(started time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.count++; a.count == 1 || started.Before(a.firstStart) {
		a.firstStart = started
	}
	a.lastEnd, a.recounted = time.Now(), time.Time{}
}

// ages returns the range of the times for which the statements have been running. The caller must hold the lock.
func (a *abandoned) ages() (minAge, maxAge time.Duration) {
	return time.Since(a.lastEnd), time.Since(a.firstStart) + recountTimeout
}

// recount forgets the statements that have ended. Behind a pooler, a client does not know its session. So
// recount looks for the sessions of its user whose statement began at a fitting time.
// It uses the connection for probes. If there is none, or the database refuses it, recount uses the pool db.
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
	if err == nil || ctx.Err() == nil && !d.IsUnavailable(err) { // a database may not show its sessions
		a.count -= max(before-running, 0)
		a.standbyWait = standbyWait
	}
}

// await calls isDone under the lock until it returns true, or until patience has passed.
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

// keepers has each *sql.DB with kept connections, so that several stores on one pool cannot take its spare connections.
var keepers sync.Map

// Keep counts a statement as abandoned if its error shows that the driver has stopped waiting for it. If Keep returns
// true, the caller must not close the broken connection. The pool keeps it until the statement has ended, because
// database/sql would replace a closed connection at once.
func (p *Pool) Keep(conn *sql.Conn, started time.Time, err error) bool {
	return p.needsCount() && p.count(conn, started, err)
}

// needsCount is false for SQLite, which has no sessions, and for a pool whose connections implement reportingConn.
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
	if conn == nil || len(a.kept) >= room || errors.Is(err, driver.ErrBadConn) { // after this error, database/sql has closed conn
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

// freeKept closes one kept connection for each statement that has ended. It repeats itself until none is left. That
// is also the case after the pool was closed, because recount then forgets all statements.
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

// HasAbandoned reports whether an abandoned statement may still run.
func (p *Pool) HasAbandoned() bool {
	p.abandoned.mu.Lock()
	defer p.abandoned.mu.Unlock()
	return p.abandoned.count > 0
}

// Admit returns nil if a write may be sent. While an abandoned commit waits for the standby, Admit waits a
// few seconds, and then returns sqldialect.ErrNoStandby. Call it before you take a connection.
func (p *Pool) Admit(ctx context.Context) error { return p.checkStandby(ctx, standbyWaitTimeout, 0) }

// AdmitOn is Admit without the wait, for a caller that has a connection and must not wait for another one.
func (p *Pool) AdmitOn(ctx context.Context, conn *sql.Conn) error {
	p.abandoned.mu.Lock()
	count := p.abandoned.count
	minAge, maxAge := p.abandoned.ages()
	p.abandoned.mu.Unlock()
	if count == 0 {
		return nil
	}
	if _, standbyWait, _ := p.Dialect.CountRunning(ctx, conn, minAge, maxAge); standbyWait > 0 { // after an error, the write decides
		return sqldialect.ErrNoStandby
	}
	return nil
}

// CheckStandby returns sqldialect.ErrNoStandby at once if an abandoned commit has waited for the standby for some seconds.
func (p *Pool) CheckStandby(ctx context.Context) error { return p.checkStandby(ctx, 0, standbyOutage) }

func (p *Pool) checkStandby(ctx context.Context, timeout, toleratedWait time.Duration) error {
	if !p.HasAbandoned() || p.await(ctx, p.Dialect, p.DB.DB, timeout, func() bool { return p.abandoned.standbyWait <= toleratedWait }) {
		return nil
	}
	return errors.Join(sqldialect.ErrNoStandby, ctx.Err())
}

// reportingConn is a connection of package pgconnect.
type reportingConn interface {
	Report(onAbandon func(started time.Time), onClose func())
}

var errPoolExhausted = fmt.Errorf("%w: statements that have timed out still run in the database, and count against the pool", sqldialect.ErrNoConnection)

// Connect opens a connection if the pool has room for it beside the abandoned statements.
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

// closeIdleExtras closes the idle connections for heartbeats and probes if the pool has no connection. They may have taken
// the last session that the database allows, and requests would then fail for as long as they keep it.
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
	return fmt.Errorf("%w: %w", errPoolExhausted, driver.ErrBadConn) // database/sql then looks for a free connection again
}

func (c *ownConnector) freeSlot() {
	c.abandoned.mu.Lock()
	defer c.abandoned.mu.Unlock()
	c.abandoned.open--
}
