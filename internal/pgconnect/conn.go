package pgconnect

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"net"
	"strings"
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

// conn adds two things to a session. Its calls return when their context ends. And the pool does not
// use it again after the server has closed it, has become read-only, or has stopped responding.
type conn struct {
	session
	connector *connector
	host      *host
	outages   int64 // of the host, at the time of the login
	socket    net.Conn
	prepared  map[string]bool // the names of its prepared statements
	lastCall  time.Time
	unusable  bool
}

// ExecContext implements driver.ExecerContext.
func (c *conn) ExecContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Result, error) {
	return closeOnCancel(ctx, c, func(ctx context.Context) (driver.Result, error) {
		if err := c.prepare(ctx, query); err != nil {
			return nil, err
		}
		return c.session.ExecContext(ctx, query, args)
	})
}

// QueryContext implements driver.QueryerContext.
func (c *conn) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Rows, error) {
	return closeOnCancel(ctx, c, func(ctx context.Context) (driver.Rows, error) {
		if err := c.prepare(ctx, query); err != nil {
			return nil, err
		}
		return c.session.QueryContext(ctx, query, args)
	})
}

// BeginTx implements driver.ConnBeginTx. Only the read timeout limits the commit and the rollback.
func (c *conn) BeginTx(ctx context.Context, options driver.TxOptions) (driver.Tx, error) {
	return closeOnCancel(ctx, c, func(ctx context.Context) (driver.Tx, error) { return c.session.BeginTx(ctx, options) })
}

// Ping implements driver.Pinger.
func (c *conn) Ping(ctx context.Context) error {
	_, err := closeOnCancel(ctx, c, func(ctx context.Context) (struct{}, error) { return struct{}{}, c.session.Ping(ctx) })
	return err
}

// IsValid implements driver.Validator. The pool calls it when it gets the connection back.
func (c *conn) IsValid() bool { return !c.unusable && c.session.IsValid() }

const (
	// pingAfter is the idle time after which a connection must respond to a ping before it is used.
	pingAfter = time.Second
	// failoverPingTimeout limits that ping if there is another host to try.
	failoverPingTimeout = time.Second
)

// ResetSession implements driver.SessionResetter. The pool calls it before it uses an idle connection.
func (c *conn) ResetSession(ctx context.Context) error {
	if c.unusable || c.outages != c.host.outages.Load() || !isReusable(c.socket) {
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
	stop := context.AfterFunc(ctx, func() { c.socket.Close() })
	value, err := call(context.WithoutCancel(ctx))
	c.lastCall = time.Now()
	isClosed := !stop()
	c.unusable = c.unusable || isClosed || isReadOnlyError(err)
	if isClosed && err != nil {
		err = fmt.Errorf("%w: %w", ctx.Err(), err)
	}
	return value, err
}

func isReadOnlyError(err error) bool {
	const readOnlyTransaction = "25006"
	if refused, ok := errors.AsType[pgdriver.Error](err); ok {
		return refused.Field('C') == readOnlyTransaction
	}
	refused, ok := errors.AsType[*pgconn.PgError](err)
	return ok && refused.Code == readOnlyTransaction
}

// prepare prepares the statement that query executes, if the session has not done so.
func (c *conn) prepare(ctx context.Context, query string) error {
	rest, ok := strings.CutPrefix(query, "EXECUTE ")
	name, _, _ := strings.Cut(rest, " (")
	if !ok || c.connector.Preparations[name] == "" || c.prepared[name] {
		return nil
	}
	if session, ok := c.session.(*pgxSession); ok && session.pooled {
		return nil // the first EXECUTE fails, so the store stops using it before any transaction
	}
	_, err := c.session.ExecContext(ctx, c.connector.Preparations[name], nil)
	c.prepared[name] = err == nil
	return err
}
