package bunstore_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"strings"
	"testing"

	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect/sqlitedialect"
	"modernc.org/sqlite"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
	"github.com/onceberg/onceberg/internal/database/sqlpool"
)

// tapSQLite opens a pool that records driver calls, since SQLite has no wire protocol to tap.
// sqlstore.OpenDB can't be given another driver, so this duplicates its options that affect the
// SQL.
func tapSQLite(t *testing.T, dsn string, sent *transcript) *bun.DB {
	path, _, _ := strings.Cut(strings.TrimPrefix(dsn, "sqlite:"), "?")
	connector, err := sqlite.NewConnector("file:" + path + "?_txlock=immediate&_pragma=synchronous(FULL)")
	if err != nil {
		t.Fatal(err)
	}
	tapped := tappedConnector{connector, sent}
	pool := sqlpool.Open(sqldialect.SQLite, tapped, sqlpool.Extras{
		Heartbeats:    sql.OpenDB(tapped),
		Reads:         sql.OpenDB(tapped),
		RefuseCommits: func(any, bool) {},
	})
	pool.SetMaxOpenConns(1)
	t.Cleanup(func() { pool.Close() })
	return bun.NewDB(pool, sqlitedialect.New())
}

type tappedConnector struct {
	driver.Connector
	sent *transcript
}

func (c tappedConnector) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := c.Connector.Connect(ctx)
	return tappedConn{conn, c.sent}, err
}

// tappedConn omits ExecContext and QueryContext, so database/sql sends every statement through
// Prepare.
type tappedConn struct {
	driver.Conn
	sent *transcript
}

func (c tappedConn) Prepare(text string) (driver.Stmt, error) {
	stmt, err := c.Conn.Prepare(text)
	return tappedStmt{stmt, text, c.sent}, err
}

func (c tappedConn) BeginTx(ctx context.Context, options driver.TxOptions) (driver.Tx, error) {
	c.sent.add("BEGIN", "")
	tx, err := c.Conn.(driver.ConnBeginTx).BeginTx(ctx, options)
	return tappedTx{tx, c.sent}, err
}

type tappedTx struct {
	tx   driver.Tx
	sent *transcript
}

func (t tappedTx) Commit() error {
	t.sent.add("COMMIT", "")
	return t.tx.Commit()
}

func (t tappedTx) Rollback() error {
	t.sent.add("ROLLBACK", "")
	return t.tx.Rollback()
}

type tappedStmt struct {
	driver.Stmt
	text string
	sent *transcript
}

func (s tappedStmt) ExecContext(ctx context.Context, args []driver.NamedValue) (driver.Result, error) {
	s.record(args)
	return s.Stmt.(driver.StmtExecContext).ExecContext(ctx, args)
}

func (s tappedStmt) QueryContext(ctx context.Context, args []driver.NamedValue) (driver.Rows, error) {
	s.record(args)
	return s.Stmt.(driver.StmtQueryContext).QueryContext(ctx, args)
}

func (s tappedStmt) record(args []driver.NamedValue) {
	var values []any
	for _, arg := range args {
		values = append(values, arg.Value)
	}
	s.sent.add(s.text, "?", values...)
}
