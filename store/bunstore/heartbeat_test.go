package bunstore_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/internal/database/sqlpool"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/store"
)

// exhaust holds all of a pool's connections until release is called.
func exhaust(t *testing.T, db *bun.DB) (release func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var holders sync.WaitGroup
	for range 12 {
		holders.Go(func() {
			if conn, err := db.Conn(ctx); err == nil {
				<-ctx.Done()
				conn.Close()
			}
		})
	}
	return func() {
		cancel()
		holders.Wait()
	}
}

// ownPool returns PostgreSQL accessed through an application's pgxpool of the given size.
func ownPool(size int) database {
	d := databases[0]
	d.name = fmt.Sprint("pgxpool-", size)
	d.connect = func(tb testing.TB, dsn string) *sql.DB {
		pool, err := pgxpool.New(context.Background(), fmt.Sprint(dsn, "&pool_max_conns=", size, "&pool_min_conns=", size))
		if err != nil {
			tb.Fatal(err)
		}
		tb.Cleanup(pool.Close)
		testkit.Wait(tb, "the connections", func() bool { return int(pool.Stat().IdleConns()) == size })
		return stdlib.OpenDBFromPool(pool)
	}
	return d
}

// While other work has all connections, attempts keep their keys with one heartbeat, and the node is ready.
func TestExhaustedPool(t *testing.T) {
	t.Parallel()
	for _, d := range append([]database{ownPool(1), ownPool(4)}, databases...) {
		t.Run(d.name, func(t *testing.T) {
			t.Parallel()
			other, dsn := d.openMigrated(t)
			s, claims, leased := d.open(t, dsn), []store.Claim{newClaim(), newClaim(), newClaim()}, newClaim()
			if d.name == "pgxpool-4" {
				s.SetSizeTestTimeout(longTimeout) // a busy machine must not make the pool look small
			}
			mustReserve(t, s, leased)
			var started, attempts sync.WaitGroup
			finish := make(chan struct{})
			for _, claim := range claims {
				started.Add(1)
				attempts.Go(func() {
					rec, err := s.Transact(t.Context(), claim, func(ctx context.Context) (store.Outcome, store.Decision, error) {
						started.Done()
						<-finish
						return emptyMutation(ctx)
					})
					if rec != nil || err != nil {
						t.Errorf("Transact() = %v, %v; want nil, nil", rec, err)
					}
				})
			}
			started.Wait()
			defer attempts.Wait()
			defer close(finish)
			defer exhaust(t, s.Base())()
			if d.name != "pgxpool-1" {
				testkit.Wait(t, "one heartbeat", func() bool { return rowsOfStore(t, other) == len(claims)+2 })
			}
			mustExec(t, other.Base(), "UPDATE iceberg_idempotency_key_meta SET created_at = 0")
			for _, claim := range claims {
				if rec, err := other.Transact(t.Context(), newAttempt(claim), emptyMutation); err != nil || rec == nil || rec.LeaseExpired {
					t.Errorf("duplicate Transact() = %+v, %v; want a held reservation", rec, err)
				}
			}
			if d.connect == nil {
				ctx, cancel := context.WithTimeout(t.Context(), longTimeout)
				defer cancel()
				if err := errors.Join(s.CheckMigrations(ctx), s.Renew(ctx, leased.Key, leased.Token, leased.Lease)); err != nil {
					t.Error(err)
				}
			}
		})
	}
}

// The heartbeat of a node does not protect a key that its attempt has failed to release.
func TestHeartbeatCoversOnlyRunningAttempts(t *testing.T) {
	t.Parallel()
	s, dsn := databases[2].openMigrated(t)
	other, ended := open(t, dsn), newClaim()
	mustExec(t, s.Base(), "CREATE TRIGGER keep BEFORE DELETE ON iceberg_idempotency_key_meta BEGIN SELECT RAISE(ABORT, 'no'); END")
	s.Transact(t.Context(), ended, func(context.Context) (store.Outcome, store.Decision, error) { return store.Outcome{}, store.Abort, nil })
	mustExec(t, s.Base(), "DROP TRIGGER keep; UPDATE iceberg_idempotency_key_meta SET created_at = 0")
	_, err := s.Transact(t.Context(), newClaim(), func(ctx context.Context) (store.Outcome, store.Decision, error) {
		testkit.Wait(t, "a heartbeat", func() bool { return rowsOfStore(t, other) == 3 })
		testkit.Wait(t, "the retry", func() bool {
			rec, err := other.Transact(t.Context(), newAttempt(ended), emptyMutation)
			return rec == nil && err == nil
		})
		return emptyMutation(ctx)
	})
	if err != nil {
		t.Error(err)
	}
}

// SQLite has no queue for its write lock, so the writes of two-phase mode must let a renewal pass.
func TestWritesYieldToHeartbeats(t *testing.T) {
	t.Parallel()
	s, _ := databases[2].openMigrated(t)
	pool, _ := sqlpool.Of(s.Base())
	reserved := make(chan error, 1)
	err := pool.WithPriority(func() error {
		go func() {
			_, err := s.Reserve(t.Context(), newClaim())
			reserved <- err
		}()
		if <-time.After(100 * time.Millisecond); len(reserved) > 0 {
			return errors.New("a write has overtaken the heartbeat")
		}
		return nil
	})
	if err := errors.Join(err, <-reserved); err != nil {
		t.Error(err)
	}
}

// An application's pool lends a connection to renewals, and gets it back however the lease ends.
func TestRenewalOnExhaustedPool(t *testing.T) {
	t.Parallel()
	d := ownPool(3)
	_, dsn := d.openMigrated(t)
	s := d.open(t, dsn)
	db := s.Base()
	db.SetMaxOpenConns(3)
	ctx, cancel := context.WithTimeout(t.Context(), longTimeout)
	defer cancel()
	for i, end := range []func(store.Claim) error{
		func(c store.Claim) error { return s.Finalize(ctx, c.Key, c.Token, successOutcome(), c.Retain) },
		func(c store.Claim) error { return s.Release(ctx, c.Key, c.Token) },
		func(c store.Claim) error { return s.Renew(ctx, c.Key, c.Token, 0) },
		func(c store.Claim) error { return s.Renew(ctx, c.Key, c.Token, time.Millisecond) },
		func(store.Claim) error { return s.Close() },
	} {
		claim := newClaim()
		claim.Lease = 5 * time.Minute
		mustReserve(t, s, claim)
		mustReserve(t, s, claim)
		_, errDuplicate := s.Reserve(ctx, newAttempt(claim))
		release := exhaust(t, db)
		testkit.Wait(t, "a full pool", func() bool { return db.Stats().InUse == 3 })
		err := s.Renew(ctx, claim.Key, claim.Token, claim.Lease)
		release()
		if err := errors.Join(errDuplicate, err, end(claim)); err != nil {
			t.Fatalf("ending attempt %d failed: %v", i, err)
		}
		testkit.Wait(t, "the lent connection", func() bool { return db.Stats().InUse == 0 })
	}
}

// A firewall drops all packets of the connection on which heartbeats were sent. They continue on another connection.
func TestUnresponsiveHeartbeatConnection(t *testing.T) {
	onEachOf(t, []database{databases[0], databases[1], driverNamed("pgdriver"), driverNamed("pgx")}, func(t *testing.T, d database) {
		other, dsn := d.openMigrated(t)
		proxy, dsn := d.server(t).Proxy(t, dsn)
		s := d.open(t, dsn)
		lastBeat := func() (end int64) {
			other.Base().QueryRow("SELECT lease_expires_at FROM iceberg_idempotency_key_meta WHERE owner = 'none'").Scan(&end)
			return end
		}
		s.SetSendTimeout(time.Hour) // so the test fails if a heartbeat waits for this timeout
		err := transact(t.Context(), s, true, func(context.Context) error {
			testkit.Wait(t, "a heartbeat", func() bool { return lastBeat() > 0 })
			<-proxy.ForgetConnection("none") // the owner in the statement of a heartbeat
			for range 2 {
				before := lastBeat()
				testkit.Wait(t, "the next heartbeat", func() bool { return lastBeat() > before })
			}
			return nil
		})
		if err != nil {
			t.Error(err)
		}
	})
}
