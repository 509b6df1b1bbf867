package bunstore_test

import (
	"context"
	"database/sql"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/bunstore"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// The transaction begins with the first call of DB. All calls in one mutation, also
// concurrent ones, return the same transaction.
func TestTransactionBeginsWithFirstUse(t *testing.T) {
	onEach(t, func(t *testing.T, d database) {
		for _, decision := range []store.Decision{store.Commit, store.Reject} {
			s, _ := d.openMigrated(t)
			createAccounts(t, s)
			undone := 0
			rec, err := s.Transact(t.Context(), newClaim(), func(ctx context.Context) (store.Outcome, store.Decision, error) {
				sqlstore.OnRollback(ctx, func() { undone++ })
				if n := s.Base().Stats().InUse; n != 0 {
					t.Errorf("the mutation holds %d connections before calling DB, want 0", n)
				}
				mustReserve(t, s, newClaim()) // would wait forever for the only writer of SQLite
				concurrently(8, func(int) {
					if err := deposit(ctx, sqlstore.DB(ctx, nil), "a"); err != nil {
						t.Error(err)
					}
				})
				sqlstore.OnRollback(ctx, func() { undone++ })
				tx, err := sqlstore.Tx(ctx)
				if err != nil {
					return store.Outcome{}, store.Abort, err
				}
				var n int
				if err := tx.QueryRowContext(ctx, "SELECT balance FROM account WHERE name = 'a'").Scan(&n); err != nil || n != 8 {
					t.Errorf("balance seen by Tx = %d, %v; want 8", n, err)
				}
				return successOutcome(), decision, nil
			})
			if rec != nil || err != nil {
				t.Fatalf("Transact() = %v, %v; want nil, nil", rec, err)
			}
			wantBalance, wantUndone := 8, 0
			if decision == store.Reject {
				wantBalance, wantUndone = 0, 2
			}
			if n := balance(t, s, "a"); n != wantBalance || undone != wantUndone {
				t.Errorf("got balance %d and %d OnRollback calls, want %d and %d", n, undone, wantBalance, wantUndone)
			}
		}
	})
}

func TestOnCommit(t *testing.T) {
	onEach(t, func(t *testing.T, d database) {
		s, _ := d.openMigrated(t)
		createAccounts(t, s)
		var seen []int
		var last context.Context
		committed := newClaim()
		for _, step := range []struct {
			claim    store.Claim
			decision store.Decision
		}{{newClaim(), store.Abort}, {newClaim(), store.Reject}, {committed, store.Commit}, {committed, store.Commit}} {
			step.claim.Token = store.NewToken()
			_, err := s.Transact(t.Context(), step.claim, func(ctx context.Context) (store.Outcome, store.Decision, error) {
				if last != nil {
					sqlstore.OnCommit(last, func(context.Context) { t.Error("OnCommit ran for a transaction that had rolled back") })
				}
				last = ctx
				sqlstore.OnCommit(ctx, func(context.Context) { panic("the commit must still succeed") })
				sqlstore.OnCommit(ctx, func(ctx context.Context) {
					if err := deposit(ctx, sqlstore.DB(ctx, s.Base()), "a"); err != nil {
						t.Errorf("statement in the callback: %v", err)
					}
					seen = append(seen, balance(t, s, "a"))
				})
				return successOutcome(), step.decision, deposit(ctx, sqlstore.DB(ctx, nil), "a")
			})
			if err != nil {
				t.Fatal(err)
			}
		}
		for _, ctx := range []context.Context{last, t.Context()} {
			sqlstore.OnCommit(ctx, func(context.Context) { seen = append(seen, -1) })
		}
		if want := []int{2, -1, -1}; !slices.Equal(seen, want) {
			t.Errorf("callbacks saw the balances %v, want %v", seen, want)
		}
	})
}

// On a pool, a goroutine could still commit such a transaction after the response.
func TestUnfinishedWriteOnJoinPreventsCommit(t *testing.T) {
	onEach(t, func(t *testing.T, d database) {
		s, _ := d.openMigrated(t)
		createAccounts(t, s)
		joined := bunstore.Join(s.Base().DB)
		defer joined.Close()
		for _, test := range []struct {
			statement           string
			cancels, wantsError bool
		}{
			{statement: "UPDATE account SET balance = 7", wantsError: true},
			{statement: "UPDATE account SET balance = 7", cancels: true},
			{statement: "UPDATE account SET balance = 7 WHERE balance < 0"},
			{statement: "UPDATE account SET no_such_column = 7"},
			{statement: "SELECT 1"},
		} {
			var tx *sql.Tx
			_, err := s.Transact(t.Context(), newClaim(), func(ctx context.Context) (_ store.Outcome, _ store.Decision, err error) {
				ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
				t.Cleanup(cancel)
				if test.cancels {
					defer cancel()
				}
				if tx, err = joined.BeginTx(ctx, nil); err == nil {
					_, _ = tx.ExecContext(ctx, test.statement)
				}
				return successOutcome(), store.Commit, err
			})
			_ = tx.Rollback()
			if (err != nil) != test.wantsError || balance(t, s, "a") == 7 {
				t.Errorf("%+v: Transact() = %v, and the balance is %d", test, err, balance(t, s, "a"))
			}
		}
	})
}

// If the transaction cannot begin, no outcome is stored, even if the mutation ignores the error.
func TestFailedBegin(t *testing.T) {
	onEach(t, func(t *testing.T, d database) {
		for _, decision := range []store.Decision{store.Commit, store.Reject, store.Abort} {
			s, dsn := d.openMigrated(t)
			undone := 0
			claim := newClaim()
			rec, err := s.Transact(t.Context(), claim, func(ctx context.Context) (store.Outcome, store.Decision, error) {
				sqlstore.OnRollback(ctx, func() { undone++ })
				s.Base().Close()
				_, errTx := sqlstore.Tx(ctx)
				if err := deposit(ctx, sqlstore.DB(ctx, nil), "a"); err == nil || !errors.Is(err, errTx) {
					t.Errorf("the statement returned %v, want the error from beginning the transaction: %v", err, errTx)
				}
				return successOutcome(), decision, nil
			})
			if rec != nil || err == nil || undone != 1 {
				t.Errorf("Transact() = %v, %v with %d OnRollback calls; want an error and 1 call", rec, err, undone)
			}
			if rec, err := open(t, dsn).Load(t.Context(), claim.Key); err != nil || rec.Final() {
				t.Errorf("Load() = %+v, %v; want only the reservation", rec, err)
			}
		}
	})
}

// If the first attempt to begin a transaction fails, the store tries again within the same run.
func TestTransientBeginFailure(t *testing.T) {
	onEach(t, func(t *testing.T, d database) {
		s, dsn := d.openMigrated(t)
		createAccounts(t, s)
		if d.server == nil {
			// Longer than SQLite waits for the lock.
			other, err := openDB(t, dsn, sqlstore.Options{}).BeginTx(t.Context(), nil)
			if err != nil {
				t.Fatal(err)
			}
			time.AfterFunc(1500*time.Millisecond, func() { _ = other.Rollback() })
		} else {
			proxy, proxyDSN := d.server(t).Proxy(t, dsn)
			s = open(t, proxyDSN)
			begin := map[string]string{"postgres": "BEGIN", "mysql": "START TRANSACTION"}[d.name]
			lost := proxy.LoseRequest(begin)
			defer func() { <-lost }()
		}
		runs := 0
		rec, err := s.Transact(t.Context(), newClaim(), func(ctx context.Context) (store.Outcome, store.Decision, error) {
			runs++
			return successOutcome(), store.Commit, deposit(ctx, sqlstore.DB(ctx, nil), "a")
		})
		if rec != nil || err != nil || runs != 1 {
			t.Errorf("Transact() = %v, %v after %d runs; want nil, nil after 1 run", rec, err, runs)
		}
		if n := balance(t, s, "a"); n != 1 {
			t.Errorf("the balance is %d, want 1", n)
		}
	})
}

// A goroutine that continues after the mutation cannot begin a transaction.
func TestDBAfterTheMutation(t *testing.T) {
	t.Parallel()
	s, _ := databases[2].openMigrated(t)
	createAccounts(t, s)
	for _, decision := range []store.Decision{store.Commit, store.Abort} {
		var ended context.Context
		_, err := s.Transact(t.Context(), newClaim(), func(ctx context.Context) (store.Outcome, store.Decision, error) {
			ended = ctx
			return successOutcome(), decision, nil
		})
		if err != nil {
			t.Fatal(err)
		}
		if err := deposit(ended, sqlstore.DB(ended, s.Base()), "a"); err == nil {
			t.Error("a statement succeeded after its transaction ended, want an error")
		}
	}
	if n := balance(t, s, "a"); n != 0 {
		t.Errorf("the balance is %d, want 0", n)
	}
}
