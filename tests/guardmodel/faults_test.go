package guardmodel

import (
	"context"
	"database/sql/driver"
	"strings"
	"sync"
	"time"

	"github.com/onceberg/onceberg/store"
)

// fault makes calls to a store or its database fail.
type fault struct {
	skip, count int    // let skip calls through, then fail count calls
	from        string // start counting at the first call with this prefix
	applied     bool   // the calls take effect despite failing
	err         error
}

// injector applies the planned fault to one node's calls.
type injector struct {
	mu           sync.Mutex
	fault        fault
	beforeDelete func() // runs once, before the next DELETE
}

func (in *injector) plan(f fault, beforeDelete func()) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.fault, in.beforeDelete = f, beforeDelete
}

func (in *injector) next(name string) (f fault, before func()) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if strings.HasPrefix(name, "DELETE") {
		before, in.beforeDelete = in.beforeDelete, nil
	}
	if !strings.HasPrefix(name, in.fault.from) {
		return fault{}, before
	}
	in.fault.from = ""
	if in.fault.skip--; in.fault.skip < 0 && in.fault.count > 0 {
		in.fault.count--
		f = in.fault
	}
	return f, before
}

func (in *injector) call(name string, do func() error) error {
	f, before := in.next(name)
	if before != nil {
		before()
	}
	if f.err == nil {
		return do()
	}
	if f.applied {
		do()
	}
	return f.err
}

// faultyStore injects faults into a store that has no database.
type faultyStore struct {
	store.Store
	*injector
}

func (s faultyStore) Reserve(ctx context.Context, claim store.Claim) (r store.Reservation, err error) {
	err = s.call("reserve", func() error { r, err = s.Store.Reserve(ctx, claim); return err })
	return r, err
}

func (s faultyStore) Finalize(ctx context.Context, key string, token store.Token, o store.Outcome, retain time.Duration) error {
	return s.call("finalize", func() error { return s.Store.Finalize(ctx, key, token, o, retain) })
}

func (s faultyStore) Release(ctx context.Context, key string, token store.Token) error {
	return s.call("release", func() error { return s.Store.Release(ctx, key, token) })
}

func (s faultyStore) Renew(ctx context.Context, key string, token store.Token, lease time.Duration) error {
	return s.call("renew", func() error { return s.Store.Renew(ctx, key, token, lease) })
}

// faultyConnector injects faults into the statements of a real database.
type faultyConnector struct {
	driver driver.Driver
	dsn    string
	*injector
}

func (c faultyConnector) Driver() driver.Driver { return c.driver }

func (c faultyConnector) Connect(context.Context) (driver.Conn, error) {
	conn, err := c.driver.Open(c.dsn)
	return faultyConn{conn, c.injector}, err
}

type faultyConn struct {
	driver.Conn
	*injector
}

func (c faultyConn) ExecContext(ctx context.Context, query string, args []driver.NamedValue) (result driver.Result, err error) {
	err = c.call(query, func() error { result, err = c.Conn.(driver.ExecerContext).ExecContext(ctx, query, args); return err })
	return result, err
}

func (c faultyConn) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (rows driver.Rows, err error) {
	opened := false
	err = c.call(query, func() error {
		rows, err = c.Conn.(driver.QueryerContext).QueryContext(ctx, query, args)
		opened = err == nil
		return err
	})
	if err != nil && opened {
		rows.Close()
	}
	return rows, err
}

func (c faultyConn) BeginTx(ctx context.Context, options driver.TxOptions) (driver.Tx, error) {
	if f, _ := c.next("BEGIN"); f.err != nil {
		return nil, f.err
	}
	tx, err := c.Conn.(driver.ConnBeginTx).BeginTx(ctx, options)
	return faultyTx{tx, c.injector}, err
}

type faultyTx struct {
	driver.Tx
	*injector
}

func (tx faultyTx) Commit() error {
	sent := false
	err := tx.call("COMMIT", func() error { sent = true; return tx.Tx.Commit() })
	if !sent {
		tx.Rollback()
	}
	return err
}
