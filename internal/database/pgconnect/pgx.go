package pgconnect

import (
	"context"
	"database/sql/driver"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
	"github.com/onceberg/onceberg/internal/database/sqlpool"
)

// pgxSession adds read and write timeouts to a pgx connection, and picks each query's exec mode.
type pgxSession struct {
	*stdlib.Conn
	owner    *conn
	prepared map[string]string // statement text -> name; see execScript
}

// withMode prepends the pgx exec mode to args where the default won't do. bun's queries have their
// values inlined, so caching them would cost a round trip each. Behind a pooler, a cached statement
// would be missing from the next session.
func (s *pgxSession) withMode(args []driver.NamedValue) []driver.NamedValue {
	if len(args) == 0 {
		return []driver.NamedValue{{Value: pgx.QueryExecModeSimpleProtocol}}
	}
	if s.owner.pooled && s.owner.connector.parsed.DefaultQueryExecMode == pgx.QueryExecModeCacheStatement {
		return append([]driver.NamedValue{{Value: pgx.QueryExecModeExec}}, args...)
	}
	return args
}

func (s *pgxSession) isInTransaction() bool {
	return s.Conn.Conn().PgConn().TxStatus() != 'I'
}

// call sets the socket deadlines and calls run. It leaves the deadlines in place, because the
// caller of a query has yet to read its rows.
func (s *pgxSession) call(run func() error) error {
	if s.Conn.Conn().IsClosed() {
		return driver.ErrBadConn
	}
	// These fail only on a closed socket, in which case run fails too.
	_ = s.owner.socket.SetReadDeadline(deadline(s.owner.connector.ReadTimeout))
	_ = s.owner.socket.SetWriteDeadline(deadline(s.owner.connector.WriteTimeout))
	err := run()
	if s.owner.unreplicated.Swap(false) && err == nil { // the server reports success, with a warning
		return errors.New("the wait for synchronous replication was canceled; the commit may not have reached the standby")
	}
	return err
}

func deadline(timeout time.Duration) time.Time {
	if timeout == 0 {
		return time.Time{}
	}
	return time.Now().Add(timeout)
}

func (s *pgxSession) clearTimeouts() { _ = s.owner.socket.SetDeadline(time.Time{}) }

// ExecContext implements driver.ExecerContext.
func (s *pgxSession) ExecContext(ctx context.Context, query string, args []driver.NamedValue) (result driver.Result, err error) {
	defer s.clearTimeouts()
	if len(args) > 0 {
		if script, ok := args[0].Value.(*sqlpool.Script); ok {
			return s.execScript(ctx, script, query, args[1:])
		}
	}
	if s.owner.localSettings != "" && len(args) > 0 && !s.isInTransaction() {
		// Statements sent in one message share an implicit transaction, so the SET LOCALs apply
		// without an extra round trip.
		query, args = s.owner.localSettings+query, append(s.withMode(nil), args...)
	} else {
		args = s.withMode(args)
	}
	err = s.call(func() error { result, err = s.Conn.ExecContext(ctx, query, args); return err })
	return result, err
}

// QueryContext implements driver.QueryerContext.
func (s *pgxSession) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (rows driver.Rows, err error) {
	if err = s.call(func() error { rows, err = s.Conn.QueryContext(ctx, query, s.withMode(args)); return err }); err != nil {
		return nil, err
	}
	return pgxRows{rows.(*stdlib.Rows), s}, nil
}

// BeginTx implements driver.ConnBeginTx.
func (s *pgxSession) BeginTx(ctx context.Context, options driver.TxOptions) (tx driver.Tx, err error) {
	defer s.clearTimeouts()
	if err = s.call(func() error { tx, err = s.Conn.BeginTx(ctx, options); return err }); err != nil {
		return nil, err
	}
	return pgxTx{tx, s}, nil
}

// Ping implements driver.Pinger.
func (s *pgxSession) Ping(ctx context.Context) error {
	defer s.clearTimeouts()
	return s.call(func() error { return s.Conn.Ping(ctx) })
}

// IsValid implements driver.Validator.
func (s *pgxSession) IsValid() bool { return !s.Conn.Conn().IsClosed() }

// Close implements driver.Conn. It closes the socket itself, because pgx would keep a broken
// connection's socket open for 15 seconds.
func (s *pgxSession) Close() error {
	defer s.owner.socket.Close()
	return s.Conn.Close()
}

type pgxRows struct {
	*stdlib.Rows
	session *pgxSession
}

// Close implements driver.Rows.
func (r pgxRows) Close() error {
	defer r.session.clearTimeouts()
	return r.Rows.Close()
}

type pgxTx struct {
	tx      driver.Tx
	session *pgxSession
}

// Commit implements driver.Tx.
func (t pgxTx) Commit() error {
	if !t.session.isInTransaction() { // see sqlpool.Extras.Scripts
		return nil
	}
	defer t.session.clearTimeouts()
	if t.session.Conn.Conn().PgConn().TxStatus() == 'E' { // let pgx report the failed transaction
		return t.session.call(t.tx.Commit)
	}
	return t.session.call(func() error {
		return t.session.Conn.Conn().PgConn().Exec(context.Background(), sqldialect.CommitWithWarnings).Close()
	})
}

// Rollback implements driver.Tx.
func (t pgxTx) Rollback() error {
	defer t.session.clearTimeouts()
	return t.session.call(t.tx.Rollback)
}

// pgxConn extends conn with the pgx-specific methods.
type pgxConn struct {
	*conn
	pgx *pgxSession
}

// Conn returns the native connection, for callers of sql.Conn.Raw.
func (c pgxConn) Conn() *pgx.Conn { return c.pgx.Conn.Conn() }

// CheckNamedValue implements driver.NamedValueChecker.
func (c pgxConn) CheckNamedValue(value *driver.NamedValue) error { return c.pgx.CheckNamedValue(value) }
