package bunstore_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect/sqlitedialect"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// transact runs work with or without a key.
func transact(ctx context.Context, s *sqlstore.Store, keyed bool, work func(context.Context) error) error {
	if !keyed {
		return s.RunInTransaction(ctx, work)
	}
	_, err := s.Transact(ctx, newClaim(), func(ctx context.Context) (store.Outcome, store.Decision, error) {
		return successOutcome(), store.Commit, work(ctx)
	})
	return err
}

// ignoring returns a handler that runs statement between two deposits, ignoring all errors.
func ignoring(statement string, throughBun bool) func(context.Context) error {
	return func(ctx context.Context) error {
		var db bun.IConn = sqlstore.DB(ctx, nil)
		if !throughBun {
			db, _ = sqlstore.Tx(ctx)
		}
		db.ExecContext(ctx, "UPDATE account SET balance = 1 WHERE name = 'a'")
		short, cancel := context.WithCancel(ctx)
		defer cancel()
		if strings.Contains(statement, "RECURSIVE") {
			time.AfterFunc(200*time.Millisecond, cancel)
		}
		db.ExecContext(short, statement)
		db.ExecContext(ctx, "UPDATE account SET balance = 1 WHERE name = 'b'")
		return nil
	}
}

// After some errors SQLite has rolled back. A success then needs both deposits, and a rollback neither.
func TestIgnoredErrorsOnSQLite(t *testing.T) {
	t.Parallel()
	for name, statement := range map[string]string{
		"harmless": "INSERT INTO account VALUES ('a', 0)",
		"rollback": "INSERT OR ROLLBACK INTO account VALUES ('a', 0)",
		"full":     "INSERT INTO account VALUES ('" + strings.Repeat("x", 300_000) + "', 0)",
		"timeout":  "INSERT INTO account WITH RECURSIVE c(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c) SELECT 'c', max(n) FROM c",
	} {
		for variant := range 8 {
			keyed, throughBun, teamPool := variant&1 > 0, variant&2 > 0, variant&4 > 0
			t.Run(fmt.Sprintf("%s/keyed=%t,bun=%t,team=%t", name, keyed, throughBun, teamPool), func(t *testing.T) {
				t.Parallel()
				dsn := databases[2].newDSN(t) + "&_pragma=max_page_count(40)&_pragma=busy_timeout(1000)"
				s := open(t, dsn)
				if teamPool {
					pool, _ := sql.Open("sqlite", strings.Replace(dsn, "sqlite:", "file:", 1))
					defer pool.Close()
					s, _ = sqlstore.New(bun.NewDB(pool, sqlitedialect.New()), sqlstore.Options{})
					withLongTimeouts(s)
				}
				mustMigrate(t, s)
				createAccounts(t, s)
				err := transact(t.Context(), s, keyed, ignoring(statement, throughBun))
				switch deposits := balance(t, s, "a") + balance(t, s, "b"); {
				case err == nil && deposits == 2 && name != "rollback":
				case name != "harmless" && errors.Is(err, store.ErrUnknownOutcome) && teamPool && !throughBun:
				case name != "harmless" && err != nil && !errors.Is(err, store.ErrUnknownOutcome) && deposits == 0:
				default:
					t.Errorf("transact() = %v with %d deposits; want success with 2 deposits, or a definite failure with none",
						err, deposits)
				}
				if err := transact(t.Context(), s, keyed, ignoring("SELECT 1", throughBun)); err != nil {
					t.Errorf("the next request failed: %v", err)
				}
			})
		}
	}
}

// The ROLLBACK has the same effect as a deadlock that the store does not see.
func TestIgnoredRollbackOnMySQL(t *testing.T) {
	t.Parallel()
	s, _ := databases[1].openMigrated(t)
	createAccounts(t, s)
	for _, keyed := range []bool{true, false} {
		if err := transact(t.Context(), s, keyed, ignoring("ROLLBACK", false)); !errors.Is(err, store.ErrUnknownOutcome) {
			t.Errorf("transact(keyed=%t) = %v, want ErrUnknownOutcome", keyed, err)
		}
	}
}

func TestTemporaryFailuresAreBusy(t *testing.T) {
	onServers(t, func(t *testing.T, d database) {
		statements := []string{
			"SET LOCAL statement_timeout = 20; SELECT pg_sleep(100)", "SELECT pg_terminate_backend(pg_backend_pid())",
			"SET TRANSACTION READ ONLY; DELETE FROM account",
		}
		if d.name == "mysql" {
			statements = []string{"KILL CONNECTION_ID()", mysqlOrMariaDB(t, "SELECT /*+ MAX_EXECUTION_TIME(20) */ 1 FROM account WHERE SLEEP(100)",
				"SET STATEMENT max_statement_time = 0.02 FOR UPDATE account SET balance = SLEEP(100)")}
		}
		s, _ := d.openMigrated(t)
		createAccounts(t, s)
		for _, statement := range statements {
			for _, keyed := range []bool{true, false} {
				err := transact(t.Context(), s, keyed, func(ctx context.Context) error {
					tx, err := sqlstore.Tx(ctx)
					if err == nil {
						_, err = tx.ExecContext(ctx, statement)
					}
					return err
				})
				if !errors.Is(err, store.ErrBusy) {
					t.Errorf("%s: transact(keyed=%t) = %v, want ErrBusy", statement, keyed, err)
				}
			}
		}
	})
}

// With ShortTransactions, a wait for a lock ends, and so do the locks of a paused process.
func TestShortTransactions(t *testing.T) {
	t.Parallel()
	pooler := database{name: "pgbouncer", newDSN: func(tb testing.TB) string { return testdb.PgBouncer(tb, databases[0].newDSN(tb)) }}
	for _, d := range []database{databases[0], databases[1], pooler} {
		t.Run(d.name, func(t *testing.T) {
			t.Parallel()
			s, dsn := d.openMigrated(t)
			createAccounts(t, s)
			db := openDB(t, dsn, sqlstore.Options{Pgx: true, ShortTransactions: true})
			try := func(account string) error {
				return db.RunInTx(t.Context(), nil, func(ctx context.Context, tx bun.Tx) error { return deposit(ctx, tx, account) })
			}
			paused, err := db.BeginTx(t.Context(), nil)
			if err != nil {
				t.Fatal(err)
			}
			mustExec(t, paused, "UPDATE account SET balance = 100 WHERE name = 'a'")
			// This lock has no time limit, so only the limit of the waiting transaction can end the wait.
			holder, err := s.Base().BeginTx(t.Context(), nil)
			if err != nil {
				t.Fatal(err)
			}
			defer holder.Rollback()
			mustExec(t, holder, "UPDATE account SET balance = 100 WHERE name = 'b'")
			if err := try("b"); err == nil || !strings.Contains(strings.ToLower(err.Error()), "lock") {
				t.Errorf("waiting for the locked row returned %v, want a lock timeout", err)
			}
			testkit.Wait(t, "the end of the lock", func() bool { return try("a") == nil })
			if err := paused.Commit(); err == nil || balance(t, s, "a") != 1 {
				t.Errorf("Commit() of the paused transaction = %v with balance %d, want an error and balance 1",
					err, balance(t, s, "a"))
			}
		})
	}
}
