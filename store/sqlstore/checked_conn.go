package sqlstore

import (
	"context"
	"database/sql/driver"

	"github.com/onceberg/onceberg/internal/database/sqlpool"
)

// driverConn is a connection of the MySQL or SQLite driver.
type driverConn interface {
	driver.Conn
	driver.ConnBeginTx
	driver.ConnPrepareContext
	driver.ExecerContext
	driver.QueryerContext
	driver.Pinger
	driver.SessionResetter
	driver.Validator
}

// checkedConn shows a mutation's transaction every statement, including those that bypass bun.
type checkedConn struct {
	driverConn
	sqlpool.StatementCheck
}

// ExecContext implements driver.ExecerContext.
func (c *checkedConn) ExecContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Result, error) {
	return sqlpool.Checked(&c.StatementCheck, query, func() (driver.Result, error) { return c.driverConn.ExecContext(ctx, query, args) })
}

// QueryContext implements driver.QueryerContext.
func (c *checkedConn) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Rows, error) {
	return sqlpool.Checked(&c.StatementCheck, query, func() (driver.Rows, error) { return c.driverConn.QueryContext(ctx, query, args) })
}

// PrepareContext implements driver.ConnPrepareContext.
func (c *checkedConn) PrepareContext(ctx context.Context, query string) (driver.Stmt, error) {
	stmt, err := c.driverConn.PrepareContext(ctx, query)
	if err != nil {
		return nil, err
	}
	return checkedStmt{stmt.(driverStmt), &c.StatementCheck, query}, nil
}

// IsValid implements driver.Validator. It is called when the connection returns to the pool.
func (c *checkedConn) IsValid() bool {
	c.CheckStatements(nil, nil)
	return c.driverConn.IsValid()
}

type driverStmt interface {
	driver.Stmt
	driver.StmtExecContext
	driver.StmtQueryContext
}

// checkedStmt is checked each time that it runs, because it may outlive a savepoint or a transaction.
type checkedStmt struct {
	driverStmt
	check *sqlpool.StatementCheck
	query string
}

// ExecContext implements driver.StmtExecContext.
func (s checkedStmt) ExecContext(ctx context.Context, args []driver.NamedValue) (driver.Result, error) {
	return sqlpool.Checked(s.check, s.query, func() (driver.Result, error) { return s.driverStmt.ExecContext(ctx, args) })
}

// QueryContext implements driver.StmtQueryContext.
func (s checkedStmt) QueryContext(ctx context.Context, args []driver.NamedValue) (driver.Rows, error) {
	return sqlpool.Checked(s.check, s.query, func() (driver.Rows, error) { return s.driverStmt.QueryContext(ctx, args) })
}
