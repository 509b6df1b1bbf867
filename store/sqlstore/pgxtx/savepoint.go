package pgxtx

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/onceberg/onceberg/internal/database/sqltx"
)

var isolationLevels = map[pgx.TxIsoLevel]sql.IsolationLevel{
	"":                  sql.LevelDefault,
	pgx.ReadUncommitted: sql.LevelReadUncommitted,
	pgx.ReadCommitted:   sql.LevelReadCommitted,
	pgx.RepeatableRead:  sql.LevelRepeatableRead,
	pgx.Serializable:    sql.LevelSerializable,
}

// savepointTx is a savepoint that behaves like a transaction begun on a pool.
type savepointTx struct {
	sharedQuerier
	nativeTx
}

// nativeTx supplies the methods that only pgx can implement, such as LargeObjects. The extra level
// of embedding lets sharedQuerier's methods take precedence, so that it runs the statements.
type nativeTx struct{ pgx.Tx }

// begin creates a savepoint.
func (q sharedQuerier) begin(ctx context.Context, options pgx.TxOptions) (pgx.Tx, error) {
	if options.BeginQuery != "" || options.CommitQuery != "" {
		return nil, errors.New("a transaction with a BeginQuery or CommitQuery cannot join the request's transaction")
	}
	level, ok := isolationLevels[options.IsoLevel]
	if !ok {
		return nil, fmt.Errorf("unknown IsoLevel %q", options.IsoLevel)
	}
	var tx pgx.Tx
	inTx := sqltx.SavepointOptions{Parent: q.savepoint, Isolation: level}
	savepoint, err := q.t.Savepoint(ctx, inTx, func(_ *sql.Tx, statement string) error {
		conn, err := q.nativeConn()
		if err == nil {
			tx, err = conn.BeginTx(ctx, pgx.TxOptions{BeginQuery: statement})
		}
		return err
	})
	if err != nil {
		return nil, q.pgxError(err)
	}
	return savepointTx{sharedQuerier{t: q.t, savepoint: savepoint}, nativeTx{tx}}, nil
}

func (tx savepointTx) Begin(ctx context.Context) (pgx.Tx, error) {
	return tx.begin(ctx, pgx.TxOptions{})
}

func (tx savepointTx) Commit(ctx context.Context) error {
	err := tx.savepoint.Commit(ctx)
	if errors.Is(err, sqltx.ErrCommitRolledBack) {
		return fmt.Errorf("%w: %w", pgx.ErrTxCommitRollback, err)
	}
	return tx.pgxError(err)
}

// Rollback ignores its context, because the changes must be undone even if that is done.
func (tx savepointTx) Rollback(context.Context) error { return tx.pgxError(tx.savepoint.Rollback()) }

func (tx savepointTx) Prepare(ctx context.Context, name, query string) (description *pgconn.StatementDescription, err error) {
	err = tx.withConn(ctx, query, func(conn *pgx.Conn) error {
		description, err = conn.Prepare(ctx, name, query)
		return err
	})
	return description, err
}

// pgxError translates sql.ErrTxDone to the pgx.ErrTxClosed that users of a pgx.Tx expect. Other
// errors are returned unchanged.
func (q sharedQuerier) pgxError(err error) error {
	if q.savepoint == nil || !errors.Is(err, sql.ErrTxDone) {
		return err
	}
	if err == sql.ErrTxDone { //nolint:errorlint // only the plain error has no cause, and callers compare it with ==
		return pgx.ErrTxClosed
	}
	return fmt.Errorf("%w: %w", pgx.ErrTxClosed, err)
}
