package bunstore_test

import (
	"context"
	"database/sql"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect/sqlitedialect"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// openOnSQLitePool opens a store on an application's pool of three connections, the smallest that
// can lend one.
func openOnSQLitePool(t *testing.T) *sqlstore.Store {
	t.Helper()
	pool, err := sql.Open("sqlite", strings.Replace(databases[2].newDSN(t), "sqlite:", "file:", 1))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { pool.Close() })
	pool.SetMaxOpenConns(3)
	s := newStoreOn(t, bun.NewDB(pool, sqlitedialect.New()))
	mustMigrate(t, s)
	return s
}

func newStoreOn(t *testing.T, db *bun.DB) *sqlstore.Store {
	t.Helper()
	s, err := sqlstore.New(db, sqlstore.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

// reserveFor reserves a new key with the given lease.
func reserveFor(t *testing.T, s store.Store, lease time.Duration) store.Claim {
	t.Helper()
	claim := newClaim()
	claim.Lease = lease
	mustReserve(t, s, claim)
	return claim
}

func TestPoolLendsOneConnectionWhileNeeded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := openOnSQLitePool(t)
		wantLent := func(after string, want int) {
			t.Helper()
			if got := s.Base().Stats().InUse; got != want {
				t.Fatalf("%d connections are in use after %s, want %d", got, after, want)
			}
		}

		commitNewKey(t, s)
		wantLent("a transaction", 0)
		reserveFor(t, s, 6*time.Minute)
		wantLent("a reservation for over 5 minutes", 0)
		reserveFor(t, s, time.Minute)
		wantLent("a short reservation", 1)
		reserveFor(t, newStoreOn(t, s.Base()), time.Minute)
		wantLent("another store's reservation", 1)
		reserveFor(t, s, 3*time.Minute)
		<-time.After(2 * time.Minute)
		wantLent("the end of all leases but one", 1)
	})
}

// A lease that gave up its connection would expire while waiting for the exhausted pool.
func TestRenewalsKeepConnectionAfterLockConflict(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := openOnSQLitePool(t)
		claim := reserveFor(t, s, time.Minute)
		writer, err := s.Base().Conn(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer writer.Close()
		mustExec(t, writer, "BEGIN IMMEDIATE")
		time.AfterFunc(time.Millisecond, func() { writer.ExecContext(t.Context(), "ROLLBACK") })
		release := exhaust(t, s.Base())
		defer release()
		synctest.Wait()

		ctx, cancel := context.WithTimeout(t.Context(), claim.Lease/2)
		defer cancel()
		for i := range 2 {
			if err := s.Renew(ctx, claim.Key, claim.Token, claim.Lease); err != nil {
				t.Errorf("renewal %d: Renew() = %v, want nil", i, err)
			}
		}
	})
}

// While an abandoned statement is running, each write first checks for a missing standby. If that
// check waited for the exhausted pool, the lease of a running handler would expire.
func TestRenewalBypassesPoolAfterAbandonedStatement(t *testing.T) {
	t.Parallel()
	admin, dsn := databases[1].openMigrated(t)
	s := applicationMySQL().open(t, dsn)
	s.Base().SetMaxOpenConns(3)
	running := reserveFor(t, s, time.Minute)
	blocked := reserveFor(t, s, time.Minute)
	lock, err := admin.Base().BeginTx(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Rollback()
	mustExec(t, lock, "DELETE FROM iceberg_idempotency_key_meta WHERE idempotency_key = ?", blocked.Key)

	releaseCtx, abandon := context.WithCancel(t.Context())
	defer abandon()
	released := make(chan error, 1)
	go func() { released <- s.Release(releaseCtx, blocked.Key, blocked.Token) }()
	testkit.Wait(t, "the blocked statement", func() bool {
		return countOf(t, admin, "information_schema.processlist WHERE db = DATABASE() AND info LIKE 'DELETE%'") > 0
	})
	abandon()
	<-released
	release := exhaust(t, s.Base())
	defer release()
	testkit.Wait(t, "a full pool", func() bool { return s.Base().Stats().InUse == 3 })

	ctx, cancel := context.WithTimeout(t.Context(), longTimeout)
	defer cancel()
	if err := s.Renew(ctx, running.Key, running.Token, running.Lease); err != nil {
		t.Errorf("Renew() = %v, want nil", err)
	}
}

func TestCloseDuringReserveReturnsConnection(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := openOnSQLitePool(t)
		release := exhaust(t, s.Base())
		synctest.Wait()
		claim := newClaim()
		claim.Lease = time.Minute
		go s.Reserve(t.Context(), claim)
		synctest.Wait()

		s.Close()
		release()
		synctest.Wait()
		if got := s.Base().Stats().InUse; got != 0 {
			t.Errorf("%d connections are in use, want 0", got)
		}
	})
}
