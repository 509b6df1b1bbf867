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
)

// session is the connection of a driver.
type session interface {
	driver.Conn
	driver.ConnBeginTx
	driver.ExecerContext
	driver.QueryerContext
	driver.Pinger
	driver.SessionResetter
	driver.Validator
}

// conn adds three things to a session. Its calls return when their context ends, they can start
// while rows are open, and the pool does not use it again after the server has closed it, has
// become read-only, or has stopped responding.
type conn struct {
	session
	connector *connector
	host      *host
	outages   int64 // of the host, at the time of the login
	readOnly  bool  // likewise
	socket    net.Conn
	lastCall  time.Time
	unusable  bool

	loggedIn      atomic.Bool
	pooled        bool        // each transaction may run in another session
	localSettings string      // the statements with which each transaction begins
	unreplicated  atomic.Bool // the server has stopped a commit's wait for the standby

	openRows    atomic.Pointer[trackedRows] // still on the socket, or nil
	onRowsError func(error)                 // see ObserveRows

	// The next two functions are nil before Report.
	onAbandon func(started time.Time)
	onClose   func()
	callStart time.Time // of a statement without a response; zero if the server has responded to all
}

// Report makes the connection call onClose when it is closed. If a statement may then still run in the server,
// it first calls onAbandon with the start of that statement.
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
	return closeOnCancel(ctx, c, func(ctx context.Context) (driver.Result, error) {
		return c.session.ExecContext(ctx, query, args)
	})
}

// QueryContext implements driver.QueryerContext.
func (c *conn) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Rows, error) {
	rows, err := closeOnCancel(ctx, c, func(ctx context.Context) (driver.Rows, error) {
		return c.session.QueryContext(ctx, query, args)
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

// cancelableTx ends a commit with the context of its transaction. Only the read timeout limits a rollback.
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
	c.callStart = earlier // a ping does not continue in the server
	return err
}

// IsValid implements driver.Validator. The pool calls it when it gets the connection back.
func (c *conn) IsValid() bool {
	c.onRowsError = nil
	return !c.unusable && c.session.IsValid()
}

const (
	// pingAfter is the idle time after which a connection must respond to a ping before it is used.
	pingAfter = time.Second
	// failoverPingTimeout limits that ping if there is another host to try.
	failoverPingTimeout = time.Second
)

// ResetSession implements driver.SessionResetter. The pool calls it before it uses an idle connection.
func (c *conn) ResetSession(ctx context.Context) error {
	if c.unusable || c.outages != c.host.outages.Load() || c.readOnly != c.host.readOnly.Load() || !isReusable(c.socket) {
		return driver.ErrBadConn
	}
	if time.Since(c.lastCall) > pingAfter && !c.responds(ctx) {
		return driver.ErrBadConn
	}
	return c.session.ResetSession(ctx)
}

// responds sends a ping. If the host is silent, its other connections are given up too, so that
// each of them does not cost another timeout.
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
	// A caller that gives up early says nothing about the host.
	if time.Since(start) > failoverPingTimeout/2 && c.host.outages.CompareAndSwap(c.outages, c.outages+1) {
		c.connector.tryLast(c.host)
	}
	return false
}

// closeOnCancel runs a call, and closes the socket if ctx ends before the call returns. The
// statement may then continue in the server, so its outcome is unknown. The call gets a context without
// a deadline, because the driver would otherwise time out a moment before ctx ends.
func closeOnCancel[T any](ctx context.Context, c *conn, call func(context.Context) (T, error)) (T, error) {
	_ = c.BufferRows(ctx) // an error goes to the reader of the rows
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
