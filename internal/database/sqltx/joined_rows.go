package sqltx

import (
	"cmp"
	"database/sql"
	"database/sql/driver"
	"errors"
	"io"
	"reflect"
)

// columns exposes the real driver's column metadata.
type columns []*sql.ColumnType

func (c columns) Columns() []string {
	names := make([]string, len(c))
	for i, column := range c {
		names[i] = column.Name()
	}
	return names
}

func (c columns) ColumnTypeScanType(i int) reflect.Type               { return c[i].ScanType() }
func (c columns) ColumnTypeDatabaseTypeName(i int) string             { return c[i].DatabaseTypeName() }
func (c columns) ColumnTypeLength(i int) (int64, bool)                { return c[i].Length() }
func (c columns) ColumnTypeNullable(i int) (bool, bool)               { return c[i].Nullable() }
func (c columns) ColumnTypePrecisionScale(i int) (int64, int64, bool) { return c[i].DecimalSize() }

// streamedRows reads rows from the database on demand.
type streamedRows struct {
	columns
	source  *sql.Rows
	targets []any
}

func streamRows(source *sql.Rows) (*streamedRows, error) {
	types, err := source.ColumnTypes()
	if err != nil {
		source.Close()
		return nil, err
	}
	return &streamedRows{columns: types, source: source}, nil
}

func (r *streamedRows) Close() error { return r.source.Close() }

func (r *streamedRows) Next(row []driver.Value) error {
	if !r.source.Next() {
		return cmp.Or(r.source.Err(), io.EOF)
	}
	r.targets = r.targets[:0]
	for i := range row {
		r.targets = append(r.targets, (*any)(&row[i]))
	}
	return r.source.Scan(r.targets...)
}

// HasNextResultSet relies on sql.Rows closing itself after the last row of its last result set.
func (r *streamedRows) HasNextResultSet() bool {
	_, errClosed := r.source.Columns()
	return errClosed == nil
}

func (r *streamedRows) NextResultSet() (err error) {
	if !r.source.NextResultSet() {
		return cmp.Or(r.source.Err(), io.EOF)
	}
	r.columns, err = r.source.ColumnTypes()
	return err
}

// bufferedRows holds an entire result in memory. Code written for a pool may run statements while
// reading rows, but a Tx has only one connection.
type bufferedRows struct {
	columns
	rows [][]driver.Value
	next *bufferedRows
}

// bufferRows reads all of source's result sets and closes it.
func bufferRows(source *sql.Rows) (*bufferedRows, error) {
	defer source.Close()
	stream, err := streamRows(source)
	if err != nil {
		return nil, err
	}
	result := &bufferedRows{columns: stream.columns}
	for {
		row := make([]driver.Value, len(stream.columns))
		err = stream.Next(row)
		if err != nil {
			break
		}
		result.rows = append(result.rows, row)
	}
	if !errors.Is(err, io.EOF) {
		return nil, err
	}
	if !source.NextResultSet() {
		return result, source.Err()
	}
	result.next, err = bufferRows(source)
	return result, err
}

func (*bufferedRows) Close() error { return nil }

func (r *bufferedRows) Next(row []driver.Value) error {
	if len(r.rows) == 0 {
		return io.EOF
	}
	copy(row, r.rows[0])
	r.rows = r.rows[1:]
	return nil
}

func (r *bufferedRows) HasNextResultSet() bool { return r.next != nil }

func (r *bufferedRows) NextResultSet() error {
	if r.next == nil {
		return io.EOF
	}
	*r = *r.next
	return nil
}
