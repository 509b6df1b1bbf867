package pgconnect

import (
	"database/sql/driver"
	"errors"
	"io"
)

// observedRows keeps the error of pgdriver's rows in their connection. Unlike the other drivers, pgdriver returns
// from a query before the first row. So even a duplicate key in INSERT ... RETURNING is an error of the rows.
type observedRows struct {
	driver.Rows
	conn *conn
}

// Next implements driver.Rows.
func (r observedRows) Next(row []driver.Value) error { return r.keep(r.Rows.Next(row)) }

// Close implements driver.Rows.
func (r observedRows) Close() error { return r.keep(r.Rows.Close()) }

func (r observedRows) keep(err error) error {
	if err != nil && !errors.Is(err, io.EOF) {
		r.conn.rowsError.Store(new(err))
	}
	return err
}

// TakeRowsError returns the last error that rows of pgdriver have had on this connection, and clears it.
// Package sqltx needs it to explain an aborted transaction.
func (c *conn) TakeRowsError() error {
	if err := c.rowsError.Swap(nil); err != nil {
		return *err
	}
	return nil
}
