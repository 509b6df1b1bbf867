package bunstore_test

import (
	"context"
	"database/sql"
	"errors"
	"testing"

	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect/pgdialect"
	"github.com/uptrace/bun/driver/pgdriver"

	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/store/bunstore"
)

// inPostgresTransaction runs fn in a mutation's transaction on a new PostgreSQL database.
func inPostgresTransaction(t *testing.T, fn func(ctx context.Context, tx bun.IDB) error) error {
	connector := pgdriver.NewConnector(pgdriver.WithDSN(testdb.Postgres(t).Database(t)))
	db := bun.NewDB(sql.OpenDB(connector), pgdialect.New())
	defer db.Close()
	s, err := bunstore.New(db, bunstore.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	return s.RunInTransaction(t.Context(), func(ctx context.Context) error { return fn(ctx, bunstore.DB(ctx, nil)) })
}

// The store tells the pool's statements from the transaction's by a private field of bun's query
// builders, or else by the call stack. If that fails, they are rejected along with the transaction.
func TestPoolStatementsAreNotPartOfTransaction(t *testing.T) {
	t.Parallel()
	inPostgresTransaction(t, func(ctx context.Context, tx bun.IDB) error {
		pool := tx.NewSelect().DB() // what a model's hook gets
		_, failure := tx.ExecContext(ctx, "SELECT 1/0")
		if _, err := pool.NewRaw("SELECT 1").Exec(t.Context()); err != nil {
			t.Errorf("NewRaw().Exec() on the pool failed: %v", err)
		}
		if _, err := pool.ExecContext(t.Context(), "SELECT 1"); err != nil {
			t.Errorf("ExecContext() on the pool failed: %v", err)
		}
		return failure
	})
}

// The store recognizes bun's savepoints by their names. If that fails, the rollback reaches
// PostgreSQL and aborts the whole transaction.
func TestRollbackAfterNestedCommitIsHarmless(t *testing.T) {
	t.Parallel()
	err := inPostgresTransaction(t, func(ctx context.Context, tx bun.IDB) error {
		nested, err := tx.BeginTx(ctx, nil)
		if err != nil {
			return err
		}
		errCommit := nested.Commit()
		nested.Rollback()
		_, err = tx.ExecContext(ctx, "SELECT 1")
		return errors.Join(errCommit, err)
	})
	if err != nil {
		t.Error(err)
	}
}
