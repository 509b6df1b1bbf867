package pgconnect

import (
	"context"
	"database/sql/driver"

	"github.com/onceberg/onceberg/internal/database/sqlpool"
)

// contextStmt is a driver's prepared statement.
type contextStmt interface {
	driver.Stmt
	driver.StmtExecContext
	driver.StmtQueryContext
}

// bufferingStmt buffers the connection's open rows before each call; see trackedRows.
// An error in those rows goes to their reader.
type bufferingStmt struct {
	contextStmt
	conn  *conn
	query string
}

// PrepareContext implements driver.ConnPrepareContext.
func (c *conn) PrepareContext(ctx context.Context, query string) (driver.Stmt, error) {
	// sql.Conn doesn't check ctx, and closeOnCancel would close the socket.
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	stmt, err := closeOnCancel(ctx, c, func(context.Context) (driver.Stmt, error) { return c.session.Prepare(query) })
	if err != nil {
		return nil, err
	}
	return bufferingStmt{stmt.(contextStmt), c, query}, nil
}

// ExecContext implements driver.StmtExecContext.
func (s bufferingStmt) ExecContext(ctx context.Context, args []driver.NamedValue) (driver.Result, error) {
	_ = s.conn.BufferRows(ctx)
	return sqlpool.Checked(&s.conn.StatementCheck, s.query, func() (driver.Result, error) { return s.contextStmt.ExecContext(ctx, args) })
}

// QueryContext implements driver.StmtQueryContext.
func (s bufferingStmt) QueryContext(ctx context.Context, args []driver.NamedValue) (driver.Rows, error) {
	_ = s.conn.BufferRows(ctx)
	rows, err := sqlpool.Checked(&s.conn.StatementCheck, s.query, func() (driver.Rows, error) { return s.contextStmt.QueryContext(ctx, args) })
	if err != nil {
		return nil, err
	}
	return s.conn.trackRows(rows), nil
}

// Close implements driver.Stmt. It has no context, so only the driver's timeouts limit it.
func (s bufferingStmt) Close() error {
	_ = s.conn.BufferRows(context.Background())
	return s.contextStmt.Close()
}
