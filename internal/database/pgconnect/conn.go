package pgconnect

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/uptrace/bun/driver/pgdriver"

	"github.com/onceberg/onceberg/internal/database/sqlpool"
)

// session is the underlying pgx or pgdriver connection.
type session interface {
	driver.Conn
	driver.ConnBeginTx
	driver.ExecerContext
	driver.QueryerContext
	driver.Pinger
	driver.SessionResetter
	driver.Validator
}

// conn wraps a session so that calls return when their context is done and can start while rows are
// open. It also keeps the pool from reusing the connection once the server has closed it, become
// read-only, or stopped responding.
type conn struct {
	session
	sqlpool.StatementCheck
	connector *connector
	host      *host
	outages   int64 // host.outages at login
	readOnly  bool  // whether the server was read-only at login
	socket    net.Conn
	lastCall  time.Time
	unusable  bool

	loggedIn      atomic.Bool
	pooled        bool        // behind a pooler: transactions may change sessions
	localSettings string      // SET LOCAL statements that start each transaction
	unreplicated  atomic.Bool // a commit's wait for the standby was canceled

	openRows    atomic.Pointer[trackedRows] // rows still streaming from the socket, or nil
	onRowsError func(error)                 // see ObserveRows

	// onAbandon and onClose are nil until Report is called.
	onAbandon func(started time.Time)
	onClose   func()
	callStart time.Time // start of the first unanswered statement, or zero
}

// Report registers callbacks for when the connection closes. If a statement may still be running on
// the server, onAbandon is called first with its start time. onClose is called once.
func (c *conn) Report(onAbandon func(started time.Time), onClose func()) {
	c.onAbandon, c.onClose = onAbandon, sync.OnceFunc(onClose)
}

// Close implements driver.Conn.
func (c *conn) Close() error {
	err := c.session.Close()
	if c.onClose != nil {
		if !c.callStart.IsZero() {
			c.onAbandon(c.callStart)
		}
		c.onClose()
	}
	return err
}

// ExecContext implements driver.ExecerContext.
func (c *conn) ExecContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Result, error) {
	return sqlpool.Checked(&c.StatementCheck, query, func() (driver.Result, error) {
		return closeOnCancel(ctx, c, func(ctx context.Context) (driver.Result, error) { return c.session.ExecContext(ctx, query, args) })
	})
}

// QueryContext implements driver.QueryerContext.
func (c *conn) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Rows, error) {
	rows, err := sqlpool.Checked(&c.StatementCheck, query, func() (driver.Rows, error) {
		return closeOnCancel(ctx, c, func(ctx context.Context) (driver.Rows, error) { return c.session.QueryContext(ctx, query, args) })
	})
	if err != nil {
		return nil, err
	}
	return c.trackRows(rows), nil
}

// BeginTx implements driver.ConnBeginTx.
func (c *conn) BeginTx(ctx context.Context, options driver.TxOptions) (driver.Tx, error) {
	tx, err := closeOnCancel(ctx, c, func(ctx context.Context) (driver.Tx, error) {
		tx, err := c.session.BeginTx(ctx, options)
		if err == nil && c.localSettings != "" {
			_, err = c.session.ExecContext(ctx, c.localSettings, nil)
			c.unusable = c.unusable || err != nil
		}
		return tx, err
	})
	if err != nil {
		return nil, err
	}
	return cancelableTx{tx, ctx, c}, nil
}

// cancelableTx lets the transaction's context interrupt a commit. A rollback is limited only by the
// read timeout.
type cancelableTx struct {
	driver.Tx
	ctx  context.Context
	conn *conn
}

// Commit implements driver.Tx.
func (t cancelableTx) Commit() error {
	_, err := closeOnCancel(t.ctx, t.conn, func(context.Context) (struct{}, error) { return struct{}{}, t.Tx.Commit() })
	return err
}

// Rollback implements driver.Tx. database/sql closes the transaction's own rows first, but not
// those of a query on its sql.Conn.
func (t cancelableTx) Rollback() error {
	_ = t.conn.BufferRows(context.Background())
	return t.Tx.Rollback()
}

// Ping implements driver.Pinger.
func (c *conn) Ping(ctx context.Context) error {
	earlier := c.callStart
	_, err := closeOnCancel(ctx, c, func(ctx context.Context) (struct{}, error) { return struct{}{}, c.session.Ping(ctx) })
	c.callStart = earlier // an unanswered ping doesn't keep running on the server
	return err
}

// IsValid implements driver.Validator. It is called when the connection returns to the pool.
func (c *conn) IsValid() bool {
	c.onRowsError = nil
	c.CheckStatements(nil, nil)
	return !c.unusable && c.session.IsValid()
}

const (
	// pingAfter is how long a connection can be idle before reuse requires a ping.
	pingAfter = time.Second
	// failoverPingTimeout limits that ping if there is another host to try.
	failoverPingTimeout = time.Second
)

// ResetSession implements driver.SessionResetter. It is called before an idle connection is reused.
func (c *conn) ResetSession(ctx context.Context) error {
	if c.unusable || c.outages != c.host.outages.Load() || c.readOnly != c.host.readOnly.Load() || !isReusable(c.socket) {
		return driver.ErrBadConn
	}
	if time.Since(c.lastCall) > pingAfter && !c.responds(ctx) {
		return driver.ErrBadConn
	}
	return c.session.ResetSession(ctx)
}

// responds reports whether the server answers a ping. If the ping hangs, the host's other
// connections are invalidated too, so that they don't each cost another timeout.
func (c *conn) responds(ctx context.Context) bool {
	timeout := c.connector.DialTimeout
	if len(c.connector.hosts) > 1 {
		timeout = failoverPingTimeout
	}
	if timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	start := time.Now()
	if c.Ping(ctx) == nil && !c.unusable {
		return true
	}
	// A quick failure, such as the caller giving up, doesn't show that the host is unresponsive.
	if time.Since(start) > failoverPingTimeout/2 && c.host.outages.CompareAndSwap(c.outages, c.outages+1) {
		c.connector.tryLast(c.host)
	}
	return false
}

// closeOnCancel runs call, and closes the socket if ctx is done before it returns. The statement
// may then keep running on the server, so its outcome is unknown. call gets a context with no
// deadline, because the driver would otherwise time out slightly before ctx does.
func closeOnCancel[T any](ctx context.Context, c *conn, call func(context.Context) (T, error)) (T, error) {
	_ = c.BufferRows(ctx) // any error is reported to the rows' reader
	stop := context.AfterFunc(ctx, func() { c.socket.Close() })
	started := time.Now()
	value, err := call(context.WithoutCancel(ctx))
	c.lastCall = time.Now()
	isClosed := !stop()
	if err != nil && c.callStart.IsZero() && (isClosed || !c.session.IsValid()) {
		c.callStart = started
	}
	c.unusable = c.unusable || isClosed || isReadOnlyError(err)
	if isClosed && err != nil {
		err = fmt.Errorf("%w: %w", ctx.Err(), err)
	}
	return value, err
}

func isReadOnlyError(err error) bool {
	const readOnlyTransaction = "25006"
	if serverErr, ok := errors.AsType[pgdriver.Error](err); ok {
		return serverErr.Field('C') == readOnlyTransaction
	}
	serverErr, ok := errors.AsType[*pgconn.PgError](err)
	return ok && serverErr.Code == readOnlyTransaction
}
