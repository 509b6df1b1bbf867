package bunstore_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/bunstore"
	"github.com/onceberg/onceberg/store/sqlstore"
)

func rowsOfStore(t *testing.T, s *sqlstore.Store) (n int) {
	t.Helper()
	if err := s.Base().NewSelect().Table("iceberg_idempotency_key_meta").ColumnExpr("count(*)").Scan(t.Context(), &n); err != nil {
		t.Fatal(err)
	}
	return n
}

func depositMutation(ctx context.Context) (store.Outcome, store.Decision, error) {
	return successOutcome(), store.Commit, deposit(ctx, sqlstore.DB(ctx, nil), "a")
}

// A slow attempt keeps its key, also if its transaction uses the only connection of its pool.
func TestSlowAttemptKeepsKey(t *testing.T) {
	t.Parallel()
	pooler := database{name: "pgbouncer", newDSN: func(tb testing.TB) string { return testdb.PgBouncer(tb, databases[0].newDSN(tb)) }}
	for _, d := range append([]database{pooler}, databases...) {
		for name, begins := range map[string]bool{"heartbeats": false, "full pool": true} {
			t.Run(d.name+"/"+name, func(t *testing.T) {
				t.Parallel()
				s, dsn := d.openMigrated(t)
				s.Base().SetMaxOpenConns(1)
				other, claim := open(t, dsn), newClaim()
				rec, err := s.Transact(t.Context(), claim, func(ctx context.Context) (store.Outcome, store.Decision, error) {
					if begins {
						sqlstore.DB(ctx, nil)
					}
					if begins && d.name == "sqlite" { // the transaction blocks all heartbeats
						other.SetSkew(2 * longTimeout) // the heartbeat is overdue
					} else {
						testkit.Wait(t, "a heartbeat", func() bool { return rowsOfStore(t, other) == 2 })
						mustExec(t, other.Base(), "UPDATE iceberg_idempotency_key_meta SET created_at = 0")
					}
					if rec, err := other.Transact(t.Context(), newAttempt(claim), emptyMutation); err != nil || rec == nil || rec.LeaseExpired {
						t.Errorf("duplicate Transact() = %+v, %v; want a held reservation", rec, err)
					}
					return successOutcome(), store.Commit, nil
				})
				if rec != nil || err != nil {
					t.Errorf("Transact() = %v, %v; want nil, nil", rec, err)
				}
			})
		}
	}
}

// A retry takes the key from a silent node and runs like a first request. If the node continues,
// it is rolled back.
func TestUnresponsiveNodeLosesKey(t *testing.T) {
	onEach(t, func(t *testing.T, d database) {
		for _, killed := range []bool{true, false} {
			s, dsn := d.openMigrated(t)
			createAccounts(t, s)
			other, claim, undone := open(t, dsn), newClaim(), 0
			s.SetHeartbeatTimeout(bunstore.DefaultHeartbeatTimeout)
			other.SetHeartbeatTimeout(bunstore.DefaultHeartbeatTimeout)
			_, err := s.Transact(t.Context(), claim, func(ctx context.Context) (store.Outcome, store.Decision, error) {
				sqlstore.OnRollback(ctx, func() { undone++ })
				s.StopHeartbeats()
				other.SetSkew(4 * time.Second)
				if killed {
					s.Base().Close()
				}
				retry := newAttempt(claim)
				retry.NoTakeover = true
				// The lease lasts an hour, so a retry that waits for its end fails the test.
				testkit.Wait(t, "the retry", func() bool {
					rec, err := other.Transact(t.Context(), retry, depositMutation)
					return rec == nil && err == nil
				})
				return depositMutation(ctx)
			})
			if err == nil || !killed && !errors.Is(err, store.ErrLeaseLost) || undone != 1 || balance(t, other, "a") != 1 {
				t.Errorf("killed: %t: got error %v, %d rollbacks, balance %d; want an error (ErrLeaseLost unless killed), 1 rollback, balance 1",
					killed, err, undone, balance(t, other, "a"))
			}
		}
	})
}

// A handler that has lost its key is cancelled. Otherwise its row locks would block the retry until its deadline.
func TestLostAttemptIsCancelled(t *testing.T) {
	t.Parallel()
	s, dsn := databases[0].openMigrated(t)
	createAccounts(t, s)
	other, claim := open(t, dsn), newClaim()
	other.SetSkew(2 * longTimeout) // the heartbeat is overdue
	s.StopHeartbeats()
	_, err := s.Transact(t.Context(), claim, func(ctx context.Context) (store.Outcome, store.Decision, error) {
		if err := deposit(ctx, sqlstore.DB(ctx, nil), "a"); err != nil {
			t.Error(err)
		}
		if rec, err := other.Transact(t.Context(), newAttempt(claim), depositMutation); rec != nil || err != nil {
			t.Errorf("retried Transact() = %+v, %v; want nil, nil", rec, err)
		}
		return store.Outcome{}, store.Abort, ctx.Err()
	})
	if !errors.Is(err, store.ErrLeaseLost) || balance(t, other, "a") != 1 {
		t.Errorf("Transact() error = %v with balance %d, want ErrLeaseLost and balance 1", err, balance(t, other, "a"))
	}
}

// If the context ends during COMMIT, nothing is undone.
func TestCancelDuringCommit(t *testing.T) {
	onEachOf(t, postgresDrivers()[:3], func(t *testing.T, d database) {
		dsn := d.newDSN(t)
		s, watcher := d.open(t, dsn), open(t, dsn)
		mustExec(t, s.Base(), `CREATE TABLE slow (n INT);
			CREATE FUNCTION wait() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_advisory_xact_lock(21); RETURN NULL; END';
			CREATE CONSTRAINT TRIGGER wait AFTER INSERT ON slow INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION wait()`)
		lock, err := watcher.Base().BeginTx(t.Context(), nil)
		if err != nil {
			t.Fatal(err)
		}
		mustExec(t, lock, "SELECT pg_advisory_xact_lock(21)")
		ctx, cancel := context.WithCancel(t.Context())
		result := make(chan error)
		go func() {
			result <- s.RunInTransaction(ctx, func(ctx context.Context) error {
				sqlstore.OnRollback(ctx, func() { t.Errorf("%s: OnRollback ran without proof of a rollback", d.name) })
				_, err := sqlstore.DB(ctx, nil).ExecContext(ctx, "INSERT INTO slow VALUES (1)")
				return err
			})
		}()
		testkit.Wait(t, "the commit", func() bool {
			waits, _ := watcher.Base().NewSelect().Table("pg_stat_activity").
				Where("datname = current_database() AND wait_event = 'advisory'").Exists(t.Context())
			return waits
		})
		cancel()
		lock.Rollback()
		if err := <-result; err != nil && !errors.Is(err, store.ErrUnknownOutcome) {
			t.Errorf("%s: RunInTransaction() = %v, want nil or ErrUnknownOutcome", d.name, err)
		}
	})
}

func TestFinalRecordHoldsKeyAgainstItsOwnToken(t *testing.T) {
	t.Parallel()
	s, _ := databases[2].openMigrated(t)
	claim := commitNewKey(t, s)
	if rec, err := s.Transact(t.Context(), claim, emptyMutation); err != nil || rec == nil || !rec.Final() {
		t.Errorf("repeated Transact() = %+v, %v; want the final record", rec, err)
	}
}

// A node stalls after its commit until the record has been purged. ErrLeaseLost would imply a
// rollback.
func TestCommitSucceedsIfKeyIsLostAfterward(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		admin, _ := databases[2].openMigrated(t)
		createAccounts(t, admin)
		stall := afterQueryHook(func(_ context.Context, event *bun.QueryEvent) {
			if event.Query == "COMMIT" {
				mustExec(t, admin.Base(), loseRecord)
				<-time.After(time.Second)
			}
		})
		s := newStoreOn(t, admin.Base().WithQueryHook(stall))
		if rec, err := s.Transact(t.Context(), newClaim(), depositMutation); rec != nil || err != nil {
			t.Errorf("Transact() = %+v, %v; want nil, nil", rec, err)
		}
	})
}
