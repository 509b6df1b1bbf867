// Package pgxtx lets queries that use pgx directly, such as sqlc's output for pgx, join the
// transaction of a request. The store must use pgx too:
//
//	db := bun.NewDB(stdlib.OpenDBFromPool(pool), pgdialect.New())
//	records, err := bunstore.New(db, bunstore.Options{})
package pgxtx

import (
	"context"
	"errors"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/onceberg/onceberg/internal/database/sqltx"
)

// Querier runs statements. *pgxpool.Pool implements it, and it is a superset of sqlc's DBTX
// interface.
type Querier interface {
	Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
	SendBatch(ctx context.Context, batch *pgx.Batch) pgx.BatchResults
	CopyFrom(ctx context.Context, table pgx.Identifier, columns []string, rows pgx.CopyFromSource) (int64, error)
}

// DB returns the same transaction as bunstore.DB. It returns fallback if ctx has no transaction or
// that transaction has committed. The transaction begins with the first statement, and its
// statements fail once the handler has returned. It always comes from the store's pool, so passing
// another *pgxpool.Pool fails the mutation.
//
// In two-phase mode, the default, DB always returns fallback, so each statement commits by itself
// and FOR UPDATE holds no lock. A lock or a multi-statement change then needs its own transaction.
// Use pgx.BeginFunc, the equivalent of bun's RunInTx, on the result of [Join], which works in both
// modes.
//
// Like a pgx.Tx, the result is not safe for concurrent use, and rows must be closed before the next
// statement. A failed statement aborts the transaction, so return its error.
// For code that begins its own transactions, use [Join].
func DB(ctx context.Context, fallback Querier) Querier {
	t := sqltx.From(ctx)
	if t == nil {
		return fallback
	}
	if fallback != nil && !sqltx.Exists(ctx) { // the mutation is committed
		return fallback
	}
	return querier{t: t, pool: inspect(fallback)}
}

// querier streams results from the transaction's connection, without buffering them.
type querier struct {
	t    *sqltx.Tx
	pool inspectablePool // the pool passed to DB, or nil
}

// stdlibConn is a database/sql driver connection backed by pgx.
type stdlibConn interface{ Conn() *pgx.Conn }

// conn returns the connection for the next statement.
func (q querier) conn(ctx context.Context, query string) (*pgx.Conn, error) {
	return sharedQuerier{t: q.t, pool: q.pool}.conn(ctx, query)
}

func nativeConn(t *sqltx.Tx) (*pgx.Conn, error) {
	native, err := t.Native(func(driverConn any) bool {
		c, ok := driverConn.(stdlibConn)
		return ok && c.Conn().PgConn().IsBusy()
	})
	if err != nil {
		return nil, err
	}
	c, ok := native.(stdlibConn)
	if !ok {
		return nil, errors.New("the store's database does not use pgx; open it with stdlib.OpenDBFromPool")
	}
	return c.Conn(), nil
}

func (q querier) Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error) {
	conn, err := q.conn(ctx, sql)
	if err != nil {
		return pgconn.CommandTag{}, err
	}
	tag, err := conn.Exec(ctx, sql, args...)
	q.t.NoteResult(ctx, err)
	return tag, err
}

func (q querier) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	conn, err := q.conn(ctx, sql)
	if err != nil {
		return failedRows{err: err}, err
	}
	rows, err := conn.Query(ctx, sql, args...)
	result := &observer{ctx: ctx, t: q.t}
	if err != nil {
		result.note(err)
	}
	return observedRows{rows, result}, err
}

func (q querier) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	conn, err := q.conn(ctx, sql)
	if err != nil {
		return failedRows{err: err}
	}
	return observedRow{conn.QueryRow(ctx, sql, args...), &observer{ctx: ctx, t: q.t}}
}

// errBatchTransaction rejects a batch whose Commit would commit the request's changes without their
// record.
var errBatchTransaction = errors.New(
	"a batch started with BeginTx cannot join the request's transaction; call Begin on the result of pgxtx.Join")

// beginsTransaction reports whether BeginTx was called on batch, which pgx reveals only through the
// batch's results.
func beginsTransaction(batch *pgx.Batch) bool {
	return pgx.FailedBatchResults(batch, errBatchTransaction).Tx() != nil
}

// batchText concatenates a batch's statements.
func batchText(batch *pgx.Batch) string {
	var text strings.Builder
	for _, query := range batch.QueuedQueries {
		text.WriteString(query.SQL)
		text.WriteString("\n;")
	}
	return text.String()
}

func (q querier) SendBatch(ctx context.Context, batch *pgx.Batch) pgx.BatchResults {
	if beginsTransaction(batch) {
		return pgx.FailedBatchResults(batch, errBatchTransaction)
	}
	conn, err := q.conn(ctx, batchText(batch))
	if err != nil {
		return pgx.FailedBatchResults(batch, err)
	}
	return observedBatch{conn.SendBatch(ctx, batch), &observer{ctx: ctx, t: q.t}}
}

func (q querier) CopyFrom(ctx context.Context, table pgx.Identifier, columns []string, rows pgx.CopyFromSource) (int64, error) {
	conn, err := q.conn(ctx, "COPY")
	if err != nil {
		return 0, err
	}
	count, err := conn.CopyFrom(ctx, table, columns, rows)
	q.t.NoteResult(ctx, err)
	return count, err
}

// failedRows is the result of a failed query. pgx callers may ignore the error from Query and read
// it from the rows instead.
type failedRows struct {
	pgx.Rows // nil; pgx adds methods to this interface in minor releases
	err      error
}

func (failedRows) Close()                                       {}
func (r failedRows) Err() error                                 { return r.err }
func (failedRows) CommandTag() pgconn.CommandTag                { return pgconn.CommandTag{} }
func (failedRows) FieldDescriptions() []pgconn.FieldDescription { return nil }
func (failedRows) Next() bool                                   { return false }
func (r failedRows) Scan(...any) error                          { return r.err }
func (r failedRows) Values() ([]any, error)                     { return nil, r.err }
func (failedRows) RawValues() [][]byte                          { return nil }
func (failedRows) Conn() *pgx.Conn                              { return nil }
