package bunstore_test

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// createAccounts creates a table with two accounts.
func createAccounts(tb testing.TB, s *sqlstore.Store) {
	tb.Helper()
	mustExec(tb, s.Base(), "CREATE TABLE account (name VARCHAR(10) PRIMARY KEY, balance INT NOT NULL)")
	mustExec(tb, s.Base(), "INSERT INTO account VALUES ('a', 0), ('b', 0)")
}

func deposit(ctx context.Context, db bun.IDB, account string) error {
	_, err := db.ExecContext(ctx, "UPDATE account SET balance = balance + 1 WHERE name = ?", account)
	return err
}

func balance(tb testing.TB, s *sqlstore.Store, account string) (n int) {
	tb.Helper()
	err := s.Base().NewRaw("SELECT balance FROM account WHERE name = ?", account).Scan(context.Background(), &n)
	if err != nil {
		tb.Fatal(err)
	}
	return n
}

func TestDBWithoutTransaction(t *testing.T) {
	t.Parallel()
	s, _ := databases[2].openMigrated(t)
	if db := sqlstore.DB(t.Context(), s.Base()); db != bun.IDB(s.Base()) {
		t.Errorf("DB() = %v, want the fallback", db)
	}
	if sqlstore.OnRollback(t.Context(), func() { t.Error("OnRollback ran its callback without a transaction") }) {
		t.Error("OnRollback() = true without a transaction, want false")
	}
}

// Registered functions run in reverse order, and only if the transaction rolls back.
func TestOnRollback(t *testing.T) {
	conflict := successOutcome()
	conflict.Status = http.StatusConflict
	failure := errors.New("the backend failed")
	onEach(t, func(t *testing.T, d database) {
		s, _ := d.openMigrated(t)
		taken := newClaim()
		if rec, err := s.Transact(t.Context(), taken, emptyMutation); rec != nil || err != nil {
			t.Fatalf("Transact() = %v, %v; want nil, nil", rec, err)
		}
		for name, c := range map[string]struct {
			claim    store.Claim
			decision store.Decision
			err      error
			panics   bool
			undone   bool
		}{
			"commit": {claim: newClaim(), decision: store.Commit},
			"retry":  {claim: newAttempt(taken), decision: store.Commit},
			"reject": {claim: newClaim(), decision: store.Reject, undone: true},
			"abort":  {claim: newClaim(), decision: store.Abort, undone: true},
			"error":  {claim: newClaim(), decision: store.Commit, err: failure, undone: true},
			"panic":  {claim: newClaim(), panics: true, undone: true},
		} {
			var undone []string
			func() {
				defer func() { _ = recover() }()
				_, err := s.Transact(t.Context(), c.claim, func(ctx context.Context) (store.Outcome, store.Decision, error) {
					for _, step := range []string{"first", "second"} {
						if !sqlstore.OnRollback(ctx, func() { undone = append(undone, step) }) {
							t.Errorf("%s: OnRollback() = false in a transaction, want true", name)
						}
					}
					if c.panics {
						panic(failure)
					}
					return conflict, c.decision, c.err
				})
				if !errors.Is(err, c.err) {
					t.Errorf("%s: Transact() error = %v, want %v", name, err, c.err)
				}
			}()
			var want []string
			if c.undone {
				want = []string{"second", "first"}
			}
			if !slices.Equal(undone, want) {
				t.Errorf("%s: OnRollback callbacks ran as %v, want %v", name, undone, want)
			}
		}
	})
}

// Two transactions wait for the row of the other. The backend returns the error, hides it, or turns
// it into an outcome. In all cases the store runs the mutation again.
func TestDeadlock(t *testing.T) {
	t.Parallel()
	for _, d := range databases[:2] {
		for name, decide := range map[string]func(error) (store.Outcome, store.Decision, error){
			"returned": func(err error) (store.Outcome, store.Decision, error) { return successOutcome(), store.Commit, err },
			"hidden":   func(error) (store.Outcome, store.Decision, error) { return successOutcome(), store.Commit, nil },
			"rejected": func(err error) (store.Outcome, store.Decision, error) {
				if err != nil {
					return successOutcome(), store.Reject, nil
				}
				return successOutcome(), store.Commit, nil
			},
			"aborted": func(err error) (store.Outcome, store.Decision, error) {
				if err != nil {
					return successOutcome(), store.Abort, nil
				}
				return successOutcome(), store.Commit, nil
			},
		} {
			t.Run(d.name+"/"+name, func(t *testing.T) {
				t.Parallel()
				s, _ := d.openMigrated(t)
				createAccounts(t, s)
				var runs, undone atomic.Int64
				both := make(chan struct{})
				concurrently(2, func(i int) {
					order := [2]string{"a", "b"}
					if i == 1 {
						order = [2]string{"b", "a"}
					}
					rec, err := s.Transact(t.Context(), newClaim(), func(ctx context.Context) (store.Outcome, store.Decision, error) {
						sqlstore.OnRollback(ctx, func() { undone.Add(1) })
						err := deposit(ctx, sqlstore.DB(ctx, s.Base()), order[0])
						switch n := runs.Add(1); n {
						case 1:
							<-both
						case 2:
							close(both) // each holds one row now
						}
						if err == nil {
							err = deposit(ctx, sqlstore.DB(ctx, s.Base()), order[1])
						}
						return decide(err)
					})
					if rec != nil || err != nil {
						t.Errorf("Transact() = %v, %v; want nil, nil", rec, err)
					}
				})
				if a, b := balance(t, s, "a"), balance(t, s, "b"); a != 2 || b != 2 {
					t.Errorf("balances %d and %d, want 2 and 2", a, b)
				}
				if runs.Load() < 3 {
					t.Errorf("got %d runs, want at least 3: no deadlock occurred", runs.Load())
				}
				if undone.Load() != runs.Load()-2 {
					t.Errorf("%d of %d runs were undone, want all but 2", undone.Load(), runs.Load())
				}
			})
		}
	}
}

func TestPermanentConflict(t *testing.T) {
	t.Parallel()
	s, _ := databases[0].openMigrated(t)
	runs := 0
	rec, err := s.Transact(t.Context(), newClaim(), func(ctx context.Context) (store.Outcome, store.Decision, error) {
		runs++
		_, err := sqlstore.DB(ctx, s.Base()).ExecContext(ctx,
			`DO $$ BEGIN RAISE EXCEPTION 'no luck' USING ERRCODE = 'serialization_failure'; END $$`)
		return successOutcome(), store.Commit, err
	})
	if rec != nil || err == nil || !strings.Contains(err.Error(), "no luck") {
		t.Errorf("Transact() = %v, %v; want the serialization failure", rec, err)
	}
	if !errors.Is(err, store.ErrBusy) {
		t.Errorf("Transact() error = %v, want ErrBusy", err)
	}
	if runs != 10 {
		t.Errorf("the mutation ran %d times, want 10", runs)
	}
}

// At this isolation level, a transaction cannot change a row that was changed after it began.
// Heartbeats must not prevent its commit.
func TestRepeatableRead(t *testing.T) {
	onServers(t, func(t *testing.T, d database) {
		dsn := d.newDSN(t)
		if d.name == "mysql" {
			dsn += "?" + isolationVariable(t) + "='REPEATABLE-READ'"
		} else {
			dsn += "&default_transaction_isolation=repeatable%20read"
		}
		s := open(t, dsn)
		mustMigrate(t, s)
		createAccounts(t, s)
		first := newClaim()
		rec, err := s.Transact(t.Context(), first, func(ctx context.Context) (store.Outcome, store.Decision, error) {
			sqlstore.OnRollback(ctx, func() { t.Error("the transaction was rolled back, want it committed") })
			if err := deposit(ctx, sqlstore.DB(ctx, s.Base()), "a"); err != nil {
				return store.Outcome{}, store.Abort, err
			}
			testkit.Wait(t, "a heartbeat", func() bool { return rowsOfStore(t, s) == 2 })
			return successOutcome(), store.Commit, nil
		})
		if err != nil || rec != nil || balance(t, s, "a") != 1 {
			t.Errorf("Transact() = %+v, %v; want nil, nil and one deposit", rec, err)
		}

		concurrently(16, func(i int) {
			claim := newAttempt(first)
			got, err := s.Reserve(t.Context(), claim)
			if err != nil || got.Existing == nil || got.Existing.Token != first.Token {
				t.Errorf("Reserve() = %+v, %v; want the first attempt's record", got, err)
			}
		})
	})
}

// The connection is lost before the server gets the commit, or before the response arrives. In both
// cases the mutation is applied once.
func TestLostCommit(t *testing.T) {
	t.Parallel()
	drivers := postgresDrivers()
	withPgx := drivers[slices.IndexFunc(drivers, func(d database) bool { return d.name == "OpenDB-pgx" })]
	for _, d := range []database{databases[0], databases[1], withPgx} {
		for name, lose := range map[string]func(*testkit.TCPProxy) <-chan struct{}{
			"answer":  func(p *testkit.TCPProxy) <-chan struct{} { return p.LoseResponse("COMMIT") },
			"request": func(p *testkit.TCPProxy) <-chan struct{} { return p.LoseRequest("COMMIT") },
		} {
			t.Run(d.name+"/"+name, func(t *testing.T) {
				t.Parallel()
				s, dsn := d.openMigrated(t)
				createAccounts(t, s)
				proxy, proxyDSN := d.server(t).Proxy(t, dsn)
				remote := d.open(t, proxyDSN)
				lost := lose(proxy)
				claim := newClaim()
				runs, undone := 0, 0
				var callbackErrors []error
				rec, err := remote.Transact(t.Context(), claim, func(ctx context.Context) (store.Outcome, store.Decision, error) {
					runs++
					sqlstore.OnRollback(ctx, func() { undone++ })
					return successOutcome(), store.Commit, sqlstore.DB(ctx, remote.Base()).RunInTx(ctx, nil, func(ctx context.Context, tx bun.Tx) error {
						sqlstore.OnCommit(ctx, func(context.Context) { callbackErrors = append(callbackErrors, ctx.Err()) })
						return deposit(ctx, tx, "a")
					})
				})
				<-lost
				if rec != nil || err != nil {
					t.Fatalf("Transact() = %v, %v; want nil, nil", rec, err)
				}
				if n := balance(t, s, "a"); n != 1 {
					t.Errorf("the mutation was applied %d times, want 1", n)
				}
				if !slices.Equal(callbackErrors, []error{nil}) {
					t.Errorf("the OnCommit callbacks' contexts had the errors %v, want one live context", callbackErrors)
				}
				if undone != runs-1 {
					t.Errorf("%d of %d runs were undone, want all but 1", undone, runs)
				}
				if got, err := s.Load(t.Context(), claim.Key); err != nil || got.Token != claim.Token || !got.Final() {
					t.Errorf("Load() = %+v, %v; want this attempt's final record", got, err)
				}
			})
		}
	}
}

// If the database stays unavailable after a commit, nothing is undone, and the caller gets
// ErrUnknownOutcome.
func TestUnknownCommit(t *testing.T) {
	onServers(t, func(t *testing.T, d database) {
		s, dsn := d.openMigrated(t)
		createAccounts(t, s)
		proxy, proxyDSN := d.server(t).Proxy(t, dsn)
		remote := open(t, proxyDSN)
		remote.SetResolveTimeout(500 * time.Millisecond)
		proxy.CutAtResponse("COMMIT")
		rec, err := remote.Transact(t.Context(), newClaim(), func(ctx context.Context) (store.Outcome, store.Decision, error) {
			sqlstore.OnRollback(ctx, func() { t.Error("OnRollback ran although the transaction may have committed") })
			return successOutcome(), store.Commit, deposit(ctx, sqlstore.DB(ctx, remote.Base()), "a")
		})
		if rec != nil || !errors.Is(err, store.ErrUnknownOutcome) {
			t.Errorf("Transact() = %v, %v; want %v", rec, err, store.ErrUnknownOutcome)
		}
	})
}

func TestRunInTransactionCannotBeNested(t *testing.T) {
	t.Parallel()
	s, _ := databases[2].openMigrated(t)
	nested := func(ctx context.Context) error { return s.RunInTransaction(ctx, execute()) }
	if err := transact(t.Context(), s, true, nested); err == nil {
		t.Error("nested RunInTransaction() = nil, want an error, because it would commit without the record")
	}
}

func TestFailedReadOnlyCommitIsRefused(t *testing.T) {
	t.Parallel()
	s, _ := databases[0].openMigrated(t)
	mustExec(t, s.Base(), "CREATE TABLE deferred (n INT UNIQUE DEFERRABLE INITIALLY DEFERRED)")
	handler := execute("INSERT INTO deferred VALUES (1), (1)", "SET TRANSACTION READ ONLY")
	for _, keyed := range []bool{false, true} {
		if err := transact(t.Context(), s, keyed, handler); !errors.Is(err, store.ErrRefused) {
			t.Errorf("transact(keyed=%t) = %v, want ErrRefused", keyed, err)
		}
	}
}

func TestSessionSettingsDoNotBlockLaterKeys(t *testing.T) {
	t.Parallel()
	_, dsn := databases[0].openMigrated(t)
	s := driverNamed("pgx").open(t, dsn)
	s.Base().SetMaxOpenConns(1)
	handler := execute("SET default_transaction_read_only = on", "SET search_path = tenant")
	if err := transact(t.Context(), s, true, handler); err != nil {
		t.Fatal(err)
	}
	mustReserve(t, s, newClaim())
}
