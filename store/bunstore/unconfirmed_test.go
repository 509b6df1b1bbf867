package bunstore_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/store"
)

// These statements leave the tables as they would be after a failover to a lagging standby.
const (
	loseDeposit = `UPDATE account SET balance = 0;`
	loseRecord  = `DELETE FROM iceberg_idempotency_key_meta;`
	loseOutcome = `UPDATE iceberg_idempotency_key_meta SET
		http_status = NULL, finalized_at = NULL, lease_expires_at = expires_at,
		response_headers = NULL, response_encoding = NULL, response_summary = NULL;`
	// missNextUpdate makes one update find no reservation, as it would on the old primary.
	missNextUpdate = `CREATE SEQUENCE updates;
		CREATE FUNCTION miss() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
		CREATE TRIGGER miss BEFORE UPDATE ON iceberg_idempotency_key_meta
			FOR EACH ROW WHEN (nextval('updates') = 1) EXECUTE FUNCTION miss();`
)

// The database becomes unreachable before it confirms a commit. Whatever the store finds when the
// database returns, the deposit is applied exactly once.
func TestOutageDuringCommit(t *testing.T) {
	t.Parallel()
	d := databases[0].withSchemas(t)
	for name, test := range map[string]struct {
		expires   bool
		meanwhile string
		isRetried bool
		wantRuns  int
		wantErr   error
	}{
		"the commit survives": {wantRuns: 1},
		"the record expires and is purged": {
			expires:   true,
			meanwhile: loseRecord,
			wantRuns:  1,
			wantErr:   store.ErrUnknownOutcome,
		},
		"a failover loses the commit and the reservation": {
			meanwhile: loseDeposit + loseRecord,
			wantRuns:  2,
		},
		"a failover loses the commit while the store is checking it": {
			meanwhile: loseDeposit + loseOutcome + missNextUpdate,
			wantRuns:  2,
		},
		"another node runs the retry after a failover": {
			meanwhile: loseDeposit + loseRecord,
			isRetried: true,
			wantRuns:  1,
			wantErr:   store.ErrLeaseLost,
		},
	} {
		t.Run(name, func(t *testing.T) {
			admin, dsn := d.openMigrated(t)
			createAccounts(t, admin)
			proxy, proxyDSN := d.server(t).Proxy(t, dsn)
			cut := proxy.CutAtResponse("COMMIT")
			runs := 0
			mutation := func(ctx context.Context) (store.Outcome, store.Decision, error) {
				runs++
				return depositMutation(ctx)
			}

			synctest.Test(t, func(t *testing.T) {
				s := open(t, proxyDSN)
				other := open(t, dsn)
				claim := newClaim()
				if test.expires {
					claim.Retain = 100 * time.Millisecond
				}
				result := make(chan error, 1)
				go func() {
					_, err := s.Transact(t.Context(), claim, mutation)
					result <- err
				}()
				<-cut
				synctest.Wait()

				if test.expires {
					<-time.After(claim.Retain)
				}
				if test.meanwhile != "" {
					mustExec(t, other.Base(), test.meanwhile)
				}
				if test.isRetried {
					if _, err := other.Transact(t.Context(), newAttempt(claim), depositMutation); err != nil {
						t.Errorf("retried Transact() = %v, want nil", err)
					}
				}
				proxy.Restore()
				if err := <-result; !errors.Is(err, test.wantErr) {
					t.Errorf("Transact() = %v, want %v", err, test.wantErr)
				}
			})

			if got := balance(t, admin, "a"); got != 1 || runs != test.wantRuns {
				t.Errorf("got balance %d after %d runs, want 1 after %d", got, runs, test.wantRuns)
			}
		})
	}
}

// A failover loses a record after replays have read it. They must not confirm it, whether they make
// their own write or share another replay's.
func TestLostRecordIsNotConfirmed(t *testing.T) {
	t.Parallel()
	admin, dsn := databases[0].openMigrated(t)
	for name, failover := range map[string]string{
		"the record is gone":              loseRecord,
		"only the reservation is left":    loseOutcome,
		"a retry has stored a new record": `UPDATE iceberg_idempotency_key_meta SET owner = 'retry'`,
	} {
		t.Run(name, func(t *testing.T) {
			lost := commitNewKey(t, admin)
			mustExec(t, admin.Base(), failover)
			kept := commitNewKey(t, admin)

			synctest.Test(t, func(t *testing.T) {
				s := driverNamed("pq").open(t, dsn)
				s.Base().SetMaxOpenConns(1)
				release := exhaust(t, s.Base()) // so that the replays queue up in order
				synctest.Wait()
				var replays sync.WaitGroup
				for i, claim := range []store.Claim{lost, kept, lost} {
					replays.Go(func() {
						want := claim == kept
						if err := s.Confirm(t.Context(), claim); (err == nil) != want {
							t.Errorf("replay %d: Confirm() = %v, want success: %t", i, err, want)
						}
					})
					synctest.Wait()
				}
				release()
				replays.Wait()
			})
		})
	}
}

// MySQL can expose a record before it is durable, so a node that missed the acknowledgment of its
// own write must confirm the record like any other node.
func TestUnacknowledgedFinalizeIsConfirmedOnMySQL(t *testing.T) {
	t.Parallel()
	admin, dsn := databases[1].openMigrated(t)
	proxy, proxyDSN := testdb.MySQL(t).Proxy(t, dsn)
	s := open(t, proxyDSN)
	claim := newClaim()
	mustReserve(t, s, claim)
	if err := s.Renew(t.Context(), claim.Key, claim.Token, 2*claim.Lease); err != nil {
		t.Fatal(err)
	}

	proxy.LoseResponse("UPDATE")
	if err := s.Finalize(t.Context(), claim.Key, claim.Token, successOutcome(), claim.Retain); err != nil {
		t.Fatal(err)
	}
	if got := countOf(t, admin, "iceberg_idempotency_key_meta WHERE attempt > 1"); got != 1 {
		t.Errorf("%d records were confirmed by a write, want 1", got)
	}
}

// commitNewKey stores a response under a new key and returns its claim.
func commitNewKey(t *testing.T, s store.Transactional) store.Claim {
	t.Helper()
	claim := newClaim()
	if _, err := s.Transact(t.Context(), claim, emptyMutation); err != nil {
		t.Fatal(err)
	}
	return claim
}
