package pgxtx

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/onceberg/onceberg/internal/database/sqltx"
)

// Code that repeats its own transaction after a serialization failure cannot succeed in a savepoint, because the
// snapshot stays the same. So a savepointTx shows its errors to the store, which then runs the whole mutation again.

func (tx savepointTx) Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error) {
	tag, err := tx.querier.Exec(ctx, sql, args...)
	return tag, tx.t.NoteConflict(err)
}

func (tx savepointTx) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	rows, err := tx.querier.Query(ctx, sql, args...)
	return watchedRows{rows, tx.t}, tx.t.NoteConflict(err)
}

func (tx savepointTx) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	return watchedRow{tx.querier.QueryRow(ctx, sql, args...), tx.t}
}

func (tx savepointTx) SendBatch(ctx context.Context, batch *pgx.Batch) pgx.BatchResults {
	return watchedBatch{tx.querier.SendBatch(ctx, batch), tx.t}
}

func (tx savepointTx) CopyFrom(ctx context.Context, table pgx.Identifier, columns []string, rows pgx.CopyFromSource) (int64, error) {
	count, err := tx.querier.CopyFrom(ctx, table, columns, rows)
	return count, tx.t.NoteConflict(err)
}

type watchedRows struct {
	pgx.Rows
	t *sqltx.Tx
}

func (r watchedRows) Err() error { return r.t.NoteConflict(r.Rows.Err()) }

type watchedRow struct {
	pgx.Row
	t *sqltx.Tx
}

func (r watchedRow) Scan(targets ...any) error { return r.t.NoteConflict(r.Row.Scan(targets...)) }

type watchedBatch struct {
	pgx.BatchResults
	t *sqltx.Tx
}

func (b watchedBatch) Close() error { return b.t.NoteConflict(b.BatchResults.Close()) }
