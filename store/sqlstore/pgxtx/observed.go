package pgxtx

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/onceberg/onceberg/internal/database/sqltx"
)

// observer passes the result of a statement to its transaction. pgx reports that result only when the handler reads it.
type observer struct {
	ctx     context.Context
	t       *sqltx.Tx
	isNoted bool
}

// note passes err on, unless the result is noted already. A deferred Close must not replace the results of later statements.
func (o *observer) note(err error) {
	if !o.isNoted {
		o.isNoted = true
		o.t.NoteResult(o.ctx, err)
	}
}

type observedRows struct {
	pgx.Rows
	result *observer
}

func (r observedRows) Next() bool {
	hasRow := r.Rows.Next()
	if !hasRow {
		r.result.note(r.Rows.Err())
	}
	return hasRow
}

func (r observedRows) Close() {
	r.Rows.Close()
	r.result.note(r.Rows.Err())
}

type observedRow struct {
	row    pgx.Row
	result *observer
}

func (r observedRow) Scan(targets ...any) error {
	err := r.row.Scan(targets...)
	r.result.note(err)
	return err
}

// observedBatch needs only Close, because that returns the first error of the batch, and frees the connection.
type observedBatch struct {
	pgx.BatchResults
	result *observer
}

func (b observedBatch) Close() error {
	err := b.BatchResults.Close()
	b.result.note(err)
	return err
}
