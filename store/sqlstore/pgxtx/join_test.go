package pgxtx_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/sqlstore"
	"github.com/onceberg/onceberg/store/sqlstore/pgxtx"
)

var errPlanned = errors.New("planned failure")

func wantError(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("got error %v, want %v", err, want)
	}
}

// habits lists the ways in which pgx code uses transactions. Each keeps the rows of one useAll
// call.
var habits = map[string]func(ctx context.Context, t *testing.T, db pgxtx.Pool) error{
	"rollback after commit": func(ctx context.Context, t *testing.T, db pgxtx.Pool) error {
		tx := must(db.Begin(ctx))
		useAll(ctx, tx)
		must(tx.Prepare(ctx, "one", "SELECT 1"))
		objects := tx.LargeObjects()
		must(objects.Create(ctx, 0))
		err := tx.Commit(ctx)
		wantError(t, tx.Rollback(ctx), pgx.ErrTxClosed)
		useAll(ctx, tx)
		return err
	},
	"rollback after an error": func(ctx context.Context, _ *testing.T, db pgxtx.Pool) error {
		useAll(ctx, db)
		tx := must(db.BeginTx(ctx, pgx.TxOptions{}))
		useAll(ctx, tx)
		tx.Exec(ctx, "SELECT 1/0")
		return tx.Rollback(ctx)
	},
	"commit after an error": func(ctx context.Context, t *testing.T, db pgxtx.Pool) error {
		tx := must(db.Begin(ctx))
		useAll(ctx, tx)
		tx.Exec(ctx, "SELECT 1/0")
		wantError(t, tx.Commit(ctx), pgx.ErrTxCommitRollback)
		useAll(ctx, db)
		return nil
	},
	"commit after cancel": func(ctx context.Context, t *testing.T, db pgxtx.Pool) error {
		limited, cancel := context.WithCancel(ctx)
		tx := must(db.Begin(limited))
		useAll(limited, tx)
		cancel()
		wantError(t, tx.Commit(limited), context.Canceled)
		useAll(ctx, db)
		return nil
	},
	"nested BeginFunc": func(ctx context.Context, t *testing.T, db pgxtx.Pool) error {
		return pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error {
			for _, result := range []error{errPlanned, nil} {
				wantError(t, pgx.BeginFunc(ctx, tx, func(inner pgx.Tx) error {
					useAll(ctx, inner)
					return result
				}), result)
			}
			return nil
		})
	},
	"serializable BeginTxFunc": func(ctx context.Context, t *testing.T, db pgxtx.Pool) error {
		useAll(ctx, db)
		return pgx.BeginTxFunc(ctx, db, pgx.TxOptions{IsoLevel: pgx.Serializable}, func(tx pgx.Tx) error {
			var level string
			err := tx.QueryRow(ctx, "SHOW transaction_isolation").Scan(&level)
			if level != "serializable" {
				t.Errorf("transaction_isolation = %q, want serializable", level)
			}
			return err
		})
	},
}

func TestHandlerTransactionJoins(t *testing.T) {
	pool := newPool(t)
	records, db := must(openRecords(t.Context(), pool)), pgxtx.Join(pool)
	for name, habit := range habits {
		t.Run(name, func(t *testing.T) {
			must(pool.Exec(t.Context(), "DELETE FROM namespaces"))
			wantError(t, habit(t.Context(), t, db), nil) // outside of a mutation
			for _, result := range []error{errPlanned, nil} {
				wantRows(t.Context(), t, pool, 5)
				wantError(t, records.RunInTransaction(t.Context(), func(ctx context.Context) error {
					return errors.Join(habit(ctx, t, db), result)
				}), result)
			}
			wantRows(t.Context(), t, pool, 10)
		})
	}
}

// indirectWrites insert a row without a query that starts with INSERT.
var indirectWrites = map[string]func(context.Context, pgx.Tx) error{
	"batch": func(ctx context.Context, tx pgx.Tx) error {
		var batch pgx.Batch
		batch.Queue("SELECT 1")
		batch.Queue("INSERT INTO namespaces VALUES ('a')")
		return tx.SendBatch(ctx, &batch).Close()
	},
	"CopyFrom": func(ctx context.Context, tx pgx.Tx) error {
		_, err := tx.CopyFrom(ctx, pgx.Identifier{"namespaces"}, []string{"name"}, pgx.CopyFromRows([][]any{{"a"}}))
		return err
	},
}

func TestRollbackOfIndirectWriteDropsOnCommit(t *testing.T) {
	pool := newPool(t)
	records := must(openRecords(t.Context(), pool))
	for name, write := range indirectWrites {
		wantError(t, records.RunInTransaction(t.Context(), func(ctx context.Context) error {
			tx := must(pgxtx.Join(pool).Begin(ctx))
			sqlstore.OnCommit(ctx, func(context.Context) { t.Errorf("%s: the callback ran for a row that was rolled back", name) })
			return errors.Join(write(ctx, tx), tx.Rollback(ctx))
		}), nil)
	}
}

func TestUnfinishedIndirectWritePreventsCommit(t *testing.T) {
	pool := newPool(t)
	records := must(openRecords(t.Context(), pool))
	for name, write := range indirectWrites {
		err := records.RunInTransaction(t.Context(), func(ctx context.Context) error {
			return write(ctx, must(pgxtx.Join(pool).Begin(ctx)))
		})
		if err == nil || !strings.Contains(err.Error(), "unfinished") {
			t.Errorf("%s: RunInTransaction() = %v, want an error about the unfinished transaction", name, err)
		}
	}
}

// A savepoint keeps the snapshot of the transaction, so the handler's own retries would all meet the conflict again.
func TestHandlerRetriesStopAfterConflict(t *testing.T) {
	pool, tries := newPool(t), 0
	must(pool.Exec(t.Context(), "INSERT INTO namespaces VALUES ('a')"))
	err := must(openRecords(t.Context(), pool)).RunInTransaction(t.Context(), func(ctx context.Context) error {
		for range 5 {
			err := pgx.BeginTxFunc(ctx, pgxtx.Join(pool), pgx.TxOptions{IsoLevel: pgx.RepeatableRead}, func(tx pgx.Tx) error {
				must(tx.Exec(ctx, "SELECT * FROM namespaces"))
				tries++
				if tries == 1 {
					must(pool.Exec(ctx, "UPDATE namespaces SET name = 'rival'"))
				}
				return tx.QueryRow(ctx, "DELETE FROM namespaces RETURNING name").Scan(nil)
			})
			if err == nil {
				return nil
			}
		}
		return errors.New("too many conflicts")
	})
	if err != nil || tries != 2 {
		t.Errorf("got %d tries, error %v; want 2 tries and no error", tries, err)
	}
	wantRows(t.Context(), t, pool, 0)
}

func TestTransactionsThatCannotJoin(t *testing.T) {
	pool := newPool(t)
	db := pgxtx.Join(pool)
	err := must(openRecords(t.Context(), pool)).RunInTransaction(t.Context(), func(ctx context.Context) error {
		var batch pgx.Batch
		batch.BeginTx(pgx.TxOptions{})
		if db.SendBatch(ctx, &batch).Close() == nil {
			t.Error("SendBatch() of a batch that begins a transaction succeeded, want an error")
		}
		if _, err := db.BeginTx(ctx, pgx.TxOptions{CommitQuery: "COMMIT"}); err == nil {
			t.Error("BeginTx() with a CommitQuery succeeded, want an error")
		}
		tx := must(db.Begin(ctx))
		useAll(ctx, db) // on a pool, these rows would survive the rollback
		return tx.Rollback(ctx)
	})
	wantError(t, err, store.ErrRefused)
	wantRows(t.Context(), t, pool, 0)
}

// Goroutines that share a transaction can interleave their nested ones like this.
func TestCommitLeavesOverlappingNestedTransactionOpen(t *testing.T) {
	pool := newPool(t)
	must(pool.Exec(t.Context(), "CREATE TABLE entries (name text)"))
	records, _ := recordsWithLog(t, pool)
	for name, test := range map[string]struct {
		end  func(pgx.Tx, context.Context) error
		want string
	}{
		"commit":   {pgx.Tx.Commit, "first,second"},
		"rollback": {pgx.Tx.Rollback, "first"},
	} {
		err := records.RunInTransaction(t.Context(), func(ctx context.Context) error {
			return pgx.BeginFunc(ctx, pgxtx.Join(pool), func(shared pgx.Tx) error {
				first := must(shared.Begin(ctx))
				must(first.Exec(ctx, "INSERT INTO entries VALUES ('first')"))
				second := must(shared.Begin(ctx))
				must(second.Exec(ctx, "INSERT INTO entries VALUES ('second')"))
				wantError(t, first.Commit(ctx), nil)
				wantError(t, test.end(second, ctx), nil)
				return nil
			})
		})
		wantError(t, err, nil)

		const takeAll = "WITH taken AS (DELETE FROM entries RETURNING name) SELECT string_agg(name, ',' ORDER BY name) FROM taken"
		var got string
		wantError(t, pool.QueryRow(t.Context(), takeAll).Scan(&got), nil)
		if got != test.want {
			t.Errorf("%s: stored %q, want %q", name, got, test.want)
		}
	}
}
