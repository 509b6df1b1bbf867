package pgxtx

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/onceberg/onceberg/internal/database/sqltx"
)

// Pool runs statements and begins transactions. *pgxpool.Pool implements it, and pgx.BeginFunc and
// pgx.BeginTxFunc accept it.
type Pool interface {
	Querier
	Begin(ctx context.Context) (pgx.Tx, error)
	BeginTx(ctx context.Context, options pgx.TxOptions) (pgx.Tx, error)
}

// Join returns a replacement for pool. Call it once, and give the result to your existing code. A call with the
// context of a mutation runs in the transaction of that mutation, and fails after the mutation has returned.
// Other calls go to pool.
//
// In a mutation, the statements of goroutines take turns. A query or a batch reads all its rows at once, so that other
// statements can run while you use them. Only CopyFrom, large objects and a pgx.Conn must not overlap other statements.
//
// In a mutation, Begin and BeginTx set a savepoint, as bunstore.Join describes. BeginTx refuses a BeginQuery
// and a CommitQuery there.
func Join(pool Pool) Pool { return joinedPool{pool} }

type joinedPool struct{ pool Pool }

func (p joinedPool) querier(ctx context.Context) Querier {
	if t := sqltx.From(ctx); t != nil {
		return sharedQuerier{t: t}
	}
	return p.pool
}

func (p joinedPool) Begin(ctx context.Context) (pgx.Tx, error) {
	if t := sqltx.From(ctx); t != nil {
		return sharedQuerier{t: t}.begin(ctx, pgx.TxOptions{})
	}
	return p.pool.Begin(ctx)
}

func (p joinedPool) BeginTx(ctx context.Context, options pgx.TxOptions) (pgx.Tx, error) {
	if t := sqltx.From(ctx); t != nil {
		return sharedQuerier{t: t}.begin(ctx, options)
	}
	return p.pool.BeginTx(ctx, options)
}

func (p joinedPool) Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error) {
	return p.querier(ctx).Exec(ctx, sql, args...)
}

func (p joinedPool) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	return p.querier(ctx).Query(ctx, sql, args...)
}

func (p joinedPool) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	return p.querier(ctx).QueryRow(ctx, sql, args...)
}

func (p joinedPool) SendBatch(ctx context.Context, batch *pgx.Batch) pgx.BatchResults {
	return p.querier(ctx).SendBatch(ctx, batch)
}

func (p joinedPool) CopyFrom(ctx context.Context, table pgx.Identifier, columns []string, rows pgx.CopyFromSource) (int64, error) {
	return p.querier(ctx).CopyFrom(ctx, table, columns, rows)
}
