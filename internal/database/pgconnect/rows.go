package pgconnect

import (
	"context"
	"database/sql/driver"
	"errors"
	"io"
	"slices"
)

// trackedRows are the rows of a query on either driver. They add two things:
//
//   - Another statement can start while they are open, because the connection buffers them first.
//     Otherwise pgx would fail, and pgdriver would mistake the remaining rows for that statement's
//     response.
//   - Their errors can be observed; see ObserveRows. pgdriver returns from a query before the first
//     row, so even a duplicate key in INSERT ... RETURNING surfaces only in the rows.
//
// database/sql serializes all calls on a connection and its rows.
type trackedRows struct {
	source  driver.Rows
	conn    *conn
	columns []string

	// The remaining fields are set by buffer.
	types  []columnType
	unread [][]driver.Value
	end    error // follows the unread rows; nil while the rows are streamed
}

// trackRows registers source as the connection's open rows.
func (c *conn) trackRows(source driver.Rows) driver.Rows {
	rows := &trackedRows{source: source, conn: c}
	c.openRows.Store(rows)
	return withColumnScanner(rows)
}

// Columns implements driver.Rows.
func (r *trackedRows) Columns() []string {
	if r.columns == nil {
		r.columns = slices.Clone(r.source.Columns()) // pgdriver reuses the slice after the last row
	}
	return r.columns
}

// Next implements driver.Rows.
func (r *trackedRows) Next(row []driver.Value) error {
	if r.end == nil {
		return r.report(r.source.Next(row))
	}
	if len(r.unread) == 0 {
		return r.report(r.end)
	}
	copy(row, r.unread[0])
	r.unread = r.unread[1:]
	return nil
}

// Close implements driver.Rows.
func (r *trackedRows) Close() error {
	if r.end == nil {
		r.conn.openRows.Store(nil)
		return r.report(r.source.Close())
	}
	r.unread = nil
	if errors.Is(r.end, io.EOF) {
		return nil
	}
	return r.report(r.end)
}

func (r *trackedRows) report(err error) error {
	if err != nil && !errors.Is(err, io.EOF) && r.conn.onRowsError != nil {
		r.conn.onRowsError(err)
	}
	return err
}

// buffer reads the remaining rows into memory, and returns the error that ended them, if any.
func (r *trackedRows) buffer() error {
	defer r.source.Close() // drains the socket after a row that can't be decoded

	// pgx reuses the column descriptions for the next statement.
	for i := range r.Columns() {
		r.types = append(r.types, readColumnType(r.source, i))
	}
	for {
		row := make([]driver.Value, len(r.Columns()))
		r.end = r.source.Next(row)
		if errors.Is(r.end, io.EOF) {
			return nil
		}
		if r.end != nil {
			return r.end
		}
		r.unread = append(r.unread, row)
	}
}

// HasOpenRows reports whether BufferRows has anything to read. It is safe for concurrent use.
func (c *conn) HasOpenRows() bool { return c.openRows.Load() != nil }

// BufferRows frees the connection for another statement by reading its open rows into memory. It
// returns the error that ended the rows, which their reader also gets. Call it within sql.Conn.Raw.
func (c *conn) BufferRows(ctx context.Context) error {
	rows := c.openRows.Swap(nil)
	if rows == nil {
		return nil
	}
	_, err := closeOnCancel(ctx, c, func(context.Context) (struct{}, error) { return struct{}{}, rows.buffer() })
	return err
}

// ObserveRows makes the connection's rows pass each error to observe, in the goroutine that reads
// them, until the connection returns to its pool. Call it within sql.Conn.Raw.
func (c *conn) ObserveRows(observe func(error)) { c.onRowsError = observe }
