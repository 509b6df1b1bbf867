package pgxtx

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/onceberg/onceberg/internal/database/sqltx"
)

// observer reports a statement's result to its transaction. pgx reveals that result only when the
// handler reads it.
type observer struct {
	ctx     context.Context
	t       *sqltx.Tx
	isNoted bool
}

// note reports err on the first call only, so that a deferred Close doesn't overwrite the results
// of later statements.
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

// observedBatch only needs to wrap Close, which returns the batch's first error and frees the
// connection.
type observedBatch struct {
	pgx.BatchResults
	result *observer
}

func (b observedBatch) Close() error {
	err := b.BatchResults.Close()
	b.result.note(err)
	return err
}
