package bunstore_test

import (
	"context"
	"database/sql"
	"errors"
	"testing"

	"github.com/onceberg/onceberg/internal/database/sqlpool"
	"github.com/onceberg/onceberg/internal/database/sqltx"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// deferDeposit defers a compare-and-swap deposit, so that it is sent with the commit.
func deferDeposit(ctx context.Context, t *testing.T, old int) {
	if !sqltx.From(ctx).Defer(sqlpool.Change{
		ErrNoRow: sqltx.ErrStale,
		Text:     "UPDATE account SET balance = balance + 1 WHERE name = 'a' AND balance = ?old", Args: sqlpool.Args{"old": int64(old)},
	}) {
		t.Error("Defer() = false, want true")
	}
}

// Two stores commit at the same time. A conflict or a lost key undoes only its own request, also
// where SQLite commits several requests together.
func TestDeferredChanges(t *testing.T) {
	t.Parallel()
	for _, d := range []database{databases[0], ownPool(4), databases[2]} {
		t.Run(d.name, func(t *testing.T) {
			t.Parallel()
			first, dsn := d.openMigrated(t)
			createAccounts(t, first)
			stores := []*sqlstore.Store{first, d.open(t, dsn)}
			concurrently(12, func(i int) {
				s, claim, losesKey := stores[i%2], newClaim(), i%3 == 0
				_, err := s.Transact(t.Context(), claim, func(ctx context.Context) (store.Outcome, store.Decision, error) {
					if losesKey {
						s.Release(ctx, claim.Key, claim.Token)
					}
					deferDeposit(ctx, t, balance(t, s, "a"))
					return emptyMutation(ctx)
				})
				rec, _ := s.Load(t.Context(), claim.Key)
				if losesKey && !errors.Is(err, store.ErrLeaseLost) || !losesKey && (err != nil || rec == nil || !rec.Final()) {
					t.Errorf("key lost: %t: got record %+v, error %v; want ErrLeaseLost if the key was lost, else a final record",
						losesKey, rec, err)
				}
			})
			if n := balance(t, first, "a"); n != 8 {
				t.Errorf("balance = %d, want 8", n)
			}
		})
	}
}

// A statement that waits for a lock outlives its connection. After the store has reported a rollback,
// it must not commit.
func TestLateStatementDoesNotCommit(t *testing.T) {
	t.Parallel()
	s, dsn := databases[0].openMigrated(t)
	createAccounts(t, s)
	proxy, dsn := testdb.Postgres(t).Proxy(t, dsn)
	lock, err := s.Base().BeginTx(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	mustExec(t, lock, "SELECT * FROM account FOR UPDATE")
	isRunning := func() bool {
		found, _ := s.Base().NewSelect().Table("pg_stat_activity").Where("datname = current_database() AND query LIKE 'WITH one%'").Exists(t.Context())
		return found
	}
	go func() {
		testkit.Wait(t, "the statement", isRunning)
		proxy.Cut()
		proxy.Restore()
	}()
	runs := 0
	_, err = open(t, dsn).Transact(t.Context(), newClaim(), func(ctx context.Context) (store.Outcome, store.Decision, error) {
		if runs++; runs == 1 {
			deferDeposit(ctx, t, 0)
		} else {
			lock.Rollback()
			testkit.Wait(t, "the end of the statement", func() bool { return !isRunning() })
		}
		return emptyMutation(ctx)
	})
	if n := balance(t, s, "a"); err != nil || runs != 2 || n != 0 {
		t.Errorf("got %d deposits after %d runs, error %v; want 0 deposits after 2 runs and no error", n, runs, err)
	}
}

// After an I/O error in the first statement, SQLite has rolled back, so that ROLLBACK fails too.
func TestRollbackAtStart(t *testing.T) {
	t.Parallel()
	pool, _ := sqlpool.Of(open(t, ":memory:").Base())
	result, err := sqltx.Run(t.Context(), pool, sqltx.Work{
		Start: func(ctx context.Context, tx *sql.Tx) error {
			_, err := tx.ExecContext(ctx, "ROLLBACK; SELECT missing")
			return err
		},
		Do: func(ctx context.Context) error {
			_, err := sqltx.From(ctx).Begin()
			return err
		},
	})
	if result != sqltx.RolledBack || !errors.Is(err, sqltx.ErrUnavailable) {
		t.Errorf("Run() = %v, %v; want RolledBack, ErrUnavailable", result, err)
	}
}
