package bunstore_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/store/bunstore"
	"github.com/onceberg/onceberg/store/sqlstore"
)

type afterQueryHook func(context.Context, *bun.QueryEvent)

func (afterQueryHook) BeforeQuery(ctx context.Context, _ *bun.QueryEvent) context.Context { return ctx }

func (h afterQueryHook) AfterQuery(ctx context.Context, event *bun.QueryEvent) { h(ctx, event) }

func TestQueryHookCanUseItsContext(t *testing.T) {
	onEachNotebookOf(t, databases[:1], func(t *testing.T, n notebook) {
		hook := afterQueryHook(func(ctx context.Context, event *bun.QueryEvent) {
			switch {
			case event.Query == "BEGIN":
				addNote(ctx, bunstore.DB(ctx, n.Base()), "a")
			case strings.Contains(event.Query, "refused") && event.Err != nil:
				addNote(ctx, event.DB, "b")
			case event.Query == "ROLLBACK":
				addNote(ctx, event.DB, "c")
			}
		})
		s, _ := bunstore.New(n.Base().WithQueryHook(hook), bunstore.Options{})
		defer s.Close()
		s.RunInTransaction(t.Context(), func(ctx context.Context) error {
			db := bunstore.DB(ctx, nil)
			db.ExecContext(ctx, "SELECT 1/0")
			addNote(ctx, db, "refused")
			return nil
		})
		n.wantNotes(t, "abc")
	})
}

// A model's hook gets this DB from its query. The test fails if a new version of bun changes the
// details by which the store tells the pool from the transaction.
func TestQueryDBOutlivesTransaction(t *testing.T) {
	onEachNotebookOf(t, databases, func(t *testing.T, plain notebook) {
		n := plain.withLog(t)
		var pool *bun.DB
		n.checkJoins(t, "", func(ctx context.Context) error {
			pool = bunstore.DB(ctx, nil).NewInsert().DB()
			return nil
		})
		use := func(ctx context.Context, db bun.IDB, note string) error {
			_, errCount := db.NewSelect().Table("notes").Count(ctx)
			_, errExists := db.NewSelect().Table("notes").Exists(ctx)
			errRow := db.QueryRowContext(ctx, "SELECT 1").Scan(new(int))
			return errors.Join(errCount, errExists, errRow, addNote(ctx, db, note))
		}
		ctx := t.Context()
		errPool := use(ctx, pool, "a")
		errRunInTx := pool.RunInTx(ctx, nil, func(ctx context.Context, tx bun.Tx) error { return use(ctx, tx, "b") })
		tx, _ := pool.BeginTx(ctx, nil)
		if err := errors.Join(errPool, errRunInTx, use(ctx, tx, "c"), tx.Commit()); err != nil {
			t.Error(err)
		}
		n.wantNotes(t, "abc")
		n.wantLog(t)
	})
}

// SQLite's pool has a single connection.
func TestCommitAndRollbackHooksGetConnection(t *testing.T) {
	onEachNotebookOf(t, databases[2:], func(t *testing.T, n notebook) {
		hook := afterQueryHook(func(_ context.Context, event *bun.QueryEvent) {
			ctx, cancel := context.WithTimeout(t.Context(), longTimeout)
			defer cancel()
			if event.Query == "COMMIT" || event.Query == "ROLLBACK" {
				addNote(ctx, event.DB, event.Query[:1])
			}
		})
		s, _ := bunstore.New(n.Base().WithQueryHook(hook), bunstore.Options{})
		defer s.Close()
		for want, result := range map[string]error{"Ca": nil, "R": errors.New("planned failure")} {
			s.RunInTransaction(t.Context(), func(ctx context.Context) error {
				return errors.Join(addNote(ctx, bunstore.DB(ctx, nil), "a"), result)
			})
			n.wantNotes(t, want)
		}
	})
}

// On pgx, a keyed request's COMMIT is sent together with its record.
func TestQueryHookSeesEveryCommit(t *testing.T) {
	t.Parallel()
	admin, dsn := databases[0].openMigrated(t)
	createAccounts(t, admin)
	for _, keyed := range []bool{false, true} {
		var seen string
		hook := afterQueryHook(func(_ context.Context, event *bun.QueryEvent) {
			isEnd := event.Query == "COMMIT" || event.Query == "ROLLBACK"
			if isEnd && event.Err == nil {
				seen += event.Query
			}
		})
		s, _ := sqlstore.New(openDB(t, dsn, sqlstore.Options{Pgx: true}).WithQueryHook(hook), sqlstore.Options{})
		err := transact(t.Context(), withLongTimeouts(s), keyed, func(ctx context.Context) error {
			return deposit(ctx, bunstore.DB(ctx, nil), "a")
		})
		s.Close()
		if err != nil || seen != "COMMIT" {
			t.Errorf("keyed = %t: the hook saw %q and the error is %v, want one COMMIT", keyed, seen, err)
		}
	}
}

// bun calls the hooks twice for a query on a *bun.Tx, the second time during the first.
func TestNestedStatementHookDoesNotBlock(t *testing.T) {
	onNotebooksInBubble(t, func(t *testing.T, n notebook) {
		hook := afterQueryHook(func(ctx context.Context, event *bun.QueryEvent) {
			if event.Query == "DELETE FROM notes" {
				bunstore.DB(ctx, nil).ExecContext(ctx, "SELECT 1")
			}
		})
		s, _ := bunstore.New(n.Base().WithQueryHook(hook), bunstore.Options{})
		defer s.Close()
		start := time.Now()
		err := s.RunInTransaction(t.Context(), func(ctx context.Context) error {
			tx := bunstore.DB(ctx, nil).(bun.Tx)
			_, err := tx.NewRaw("DELETE FROM notes").Conn(&tx).Exec(ctx)
			return err
		})
		if waited := time.Since(start); err != nil || waited > 0 {
			t.Errorf("RunInTransaction() = %v after %s on the fake clock, want success without waiting", err, waited)
		}
	})
}
