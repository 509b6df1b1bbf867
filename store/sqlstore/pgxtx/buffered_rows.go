package pgxtx

import (
	"bytes"
	"errors"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/onceberg/onceberg/internal/database/sqltx"
)

// bufferedRows holds an entire result in memory.
type bufferedRows struct {
	pgx.Rows // the closed source, for CommandTag and TypeMap
	t        *sqltx.Tx
	fields   []pgconn.FieldDescription
	current  [][]byte
	unread   [][][]byte
	err      error
}

// bufferRows reads all of source's rows. It copies their data, because pgx reuses its buffers.
func bufferRows(t *sqltx.Tx, source pgx.Rows) *bufferedRows {
	r := &bufferedRows{Rows: source, t: t, fields: slices.Clone(source.FieldDescriptions())}
	for source.Next() {
		row := slices.Clone(source.RawValues())
		for i, value := range row {
			row[i] = bytes.Clone(value)
		}
		r.unread = append(r.unread, row)
	}
	r.err = source.Err()
	return r
}

func (r *bufferedRows) Err() error                                   { return r.err }
func (r *bufferedRows) FieldDescriptions() []pgconn.FieldDescription { return r.fields }
func (r *bufferedRows) RawValues() [][]byte                          { return r.current }

func (r *bufferedRows) Close() {
	r.current = nil
	r.unread = nil
}

func (r *bufferedRows) Next() bool {
	if r.err != nil || len(r.unread) == 0 {
		r.Close()
		return false
	}
	r.current = r.unread[0]
	r.unread = r.unread[1:]
	return true
}

func (r *bufferedRows) Scan(targets ...any) error {
	if len(targets) == 1 {
		if scanner, ok := targets[0].(pgx.RowScanner); ok {
			return r.keepError(scanner.ScanRow(r))
		}
	}
	return r.decode(func() error { return pgx.ScanRow(r.TypeMap(), r.fields, r.current, targets...) })
}

func (r *bufferedRows) Values() ([]any, error) {
	if len(r.current) != len(r.fields) {
		return nil, errors.New("no current row")
	}
	values := make([]any, len(r.current))
	err := r.decode(func() (err error) {
		for i, raw := range r.current {
			values[i], err = r.value(r.fields[i], raw)
			if err != nil {
				return err
			}
		}
		return nil
	})
	return values, err
}

// value decodes a column to its default Go type. Types unknown to pgx are returned in wire format.
func (r *bufferedRows) value(field pgconn.FieldDescription, raw []byte) (any, error) {
	known, isKnown := r.TypeMap().TypeForOID(field.DataTypeOID)
	switch {
	case raw == nil:
		return nil, nil
	case isKnown:
		return known.Codec.DecodeValue(r.TypeMap(), field.DataTypeOID, field.Format, raw)
	case field.Format == pgx.TextFormatCode:
		return string(raw), nil
	}
	return raw, nil
}

// decode calls run with exclusive access to the connection, whose type map isn't safe for
// concurrent use.
func (r *bufferedRows) decode(run func() error) error {
	return r.keepError(r.t.BetweenStatements(run))
}

// keepError returns err, and saves it for Err if it is the first error.
func (r *bufferedRows) keepError(err error) error {
	if r.err == nil {
		r.err = err
	}
	return err
}

// firstRow is the result of QueryRow.
type firstRow struct{ rows pgx.Rows }

func (r firstRow) Scan(targets ...any) error {
	_, err := pgx.CollectOneRow(r.rows, func(row pgx.CollectableRow) (struct{}, error) {
		return struct{}{}, row.Scan(targets...)
	})
	return err
}
