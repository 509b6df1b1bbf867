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

// Join returns a way to the transaction of [DB] for code that holds a pool. Call it once, with the pool on which you
// create the store. A call with the context of a mutation runs in the transaction of that mutation. After the commit
// it goes to pool, and after a rollback it fails. Other calls go to pool.
//
// In a mutation, the result is no pool: it has one connection, and its changes become visible only after the mutation
// has returned. docs/library/transactions.md lists the differences.
//
// In a mutation, the statements of goroutines take turns. A query or a batch reads all its rows at once, so that other
// statements can run while you use them. Only CopyFrom, large objects and a pgx.Conn must not overlap other statements.
//
// In a mutation, Begin and BeginTx set a savepoint, as bunstore.Join describes. BeginTx refuses a BeginQuery
// and a CommitQuery there.
func Join(pool Pool) Pool { return joinedPool{pool} }

type joinedPool struct{ pool Pool }

// enter returns the transaction of the mutation in ctx, or else the pool. The caller must call leave after its statement.
func (p joinedPool) enter(ctx context.Context) (target Pool, leave func()) {
	t, leave := sqltx.Enter(ctx)
	if t == nil {
		return p.pool, leave
	}
	return joinedTx{sharedQuerier{t: t, pool: p.pool}}, leave
}

// joinedTx is the transaction of a mutation as a Pool.
type joinedTx struct{ sharedQuerier }

func (j joinedTx) Begin(ctx context.Context) (pgx.Tx, error) { return j.begin(ctx, pgx.TxOptions{}) }

func (j joinedTx) BeginTx(ctx context.Context, options pgx.TxOptions) (pgx.Tx, error) {
	return j.begin(ctx, options)
}

func (p joinedPool) Begin(ctx context.Context) (pgx.Tx, error) {
	target, leave := p.enter(ctx)
	defer leave()
	return target.Begin(ctx)
}

func (p joinedPool) BeginTx(ctx context.Context, options pgx.TxOptions) (pgx.Tx, error) {
	target, leave := p.enter(ctx)
	defer leave()
	return target.BeginTx(ctx, options)
}

func (p joinedPool) Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error) {
	target, leave := p.enter(ctx)
	defer leave()
	return target.Exec(ctx, sql, args...)
}

func (p joinedPool) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	target, leave := p.enter(ctx)
	defer leave()
	return target.Query(ctx, sql, args...) //nolint:sqlclosecheck // the caller closes the rows
}

func (p joinedPool) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	target, leave := p.enter(ctx)
	defer leave()
	return target.QueryRow(ctx, sql, args...)
}

func (p joinedPool) SendBatch(ctx context.Context, batch *pgx.Batch) pgx.BatchResults {
	target, leave := p.enter(ctx)
	defer leave()
	return target.SendBatch(ctx, batch)
}

func (p joinedPool) CopyFrom(ctx context.Context, table pgx.Identifier, columns []string, rows pgx.CopyFromSource) (int64, error) {
	target, leave := p.enter(ctx)
	defer leave()
	return target.CopyFrom(ctx, table, columns, rows)
}
