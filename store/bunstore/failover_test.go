package bunstore_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// startWithStandby starts a PostgreSQL server and its synchronous standby.
func startWithStandby(t *testing.T) (primary, standby *testdb.Server) {
	t.Helper()
	testkit.SkipIfShort(t, "needs two dedicated servers")
	primary, standby = testdb.NewPostgres(t), testdb.NewPostgres(t)
	standby.Follow(t, primary)
	return primary, standby
}

// Connections go to the host that accepts changes, also after a failover.
func TestFailover(t *testing.T) {
	t.Parallel()
	primary, standby := startWithStandby(t)
	dsn := primary.Database(t)
	before, parameters, _ := strings.Cut(dsn, "/t_")
	start := strings.Index(before, "@") + 1
	hosts := strings.Split(before[start:], ",")
	// The standby is the first host.
	db := openDB(t, before[:start]+hosts[1]+","+hosts[0]+"/t_"+parameters, sqlstore.Options{})
	if _, err := db.ExecContext(t.Context(), "CREATE TABLE t (i int)"); err != nil {
		t.Fatal(err)
	}
	primary.Kill(t)
	testkit.Wait(t, "the end of the connection to the primary", func() bool { return db.PingContext(t.Context()) != nil })
	if err := db.PingContext(t.Context()); err == nil {
		t.Error("PingContext() connected to the standby, want an error")
	}
	standby.Promote(t)
	if _, err := db.ExecContext(t.Context(), "INSERT INTO t VALUES (1)"); err != nil {
		t.Error(err)
	}
}

// The primary dies before the standby receives a commit. The client should have seen that commit
// succeed only if the standby is asynchronous.
func TestLaggingStandby(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		standbys  string
		confirmed bool
	}{
		"synchronous":  {"*", false},
		"asynchronous": {"", true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			primary, standby := startWithStandby(t)
			db := openDB(t, primary.Database(t), sqlstore.Options{})
			for _, statement := range []string{
				"CREATE TABLE t (i int)",
				"ALTER SYSTEM SET synchronous_standby_names = '" + test.standbys + "'",
				"SELECT pg_reload_conf()",
			} {
				if _, err := db.ExecContext(t.Context(), statement); err != nil {
					t.Fatal(err)
				}
			}
			standby.Stop(t)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			result := make(chan error, 1)
			go func() {
				_, err := db.ExecContext(ctx, "INSERT INTO t VALUES (1)")
				result <- err
			}()
			if !test.confirmed {
				testkit.Wait(t, "the wait for the standby", func() bool {
					waits, _ := db.NewSelect().Table("pg_stat_activity").Where("wait_event = 'SyncRep'").Exists(t.Context())
					return waits || len(result) > 0
				})
				cancel()
			}
			err := <-result
			if confirmed := err == nil; confirmed != test.confirmed {
				t.Errorf("commit returned %v, want confirmed: %t", err, test.confirmed)
			}
			primary.Kill(t)
			standby.Start(t)
			standby.Promote(t)
			if n, err := db.NewSelect().Table("t").Count(t.Context()); n != 0 || err != nil {
				t.Errorf("Count() after the failover = %d, %v; want 0", n, err)
			}
		})
	}
}

// After a restart, the primary shows a commit that its synchronous standby does not have.
func TestSuccessWaitsForReplication(t *testing.T) {
	t.Parallel()
	primary, standby := startWithStandby(t)
	dsn := primary.Database(t)
	s, claim, result := open(t, dsn), newClaim(), make(chan error, 1)
	withPgx, _ := sqlstore.New(openDB(t, dsn, sqlstore.Options{Pgx: true}), sqlstore.Options{})
	withLongTimeouts(withPgx)
	mustMigrate(t, s)
	createAccounts(t, s)
	// While the standby is stopped, only these limits can end a wait for it.
	s.SetResolveTimeout(4 * time.Second)
	s.SetDurableTimeout(time.Second)
	withPgx.SetDurableTimeout(time.Second)
	standby.Stop(t)
	awaitCommit := func(expression string) {
		testkit.Wait(t, "the wait for the standby", func() bool {
			return s.Base().NewRaw("SELECT "+expression+" FROM pg_stat_activity WHERE wait_event = 'SyncRep'").Scan(t.Context(), new(bool)) == nil
		})
	}
	go func() {
		result <- withPgx.RunInTransaction(t.Context(), func(ctx context.Context) error { return deposit(ctx, sqlstore.DB(ctx, nil), "b") })
	}()
	awaitCommit("pg_cancel_backend(pid)")
	if err := <-result; !errors.Is(err, store.ErrUnknownOutcome) {
		t.Errorf("RunInTransaction() with a canceled replication wait = %v, want ErrUnknownOutcome", err)
	}
	go func() {
		_, err := s.Transact(t.Context(), claim, depositMutation)
		result <- err
	}()
	awaitCommit("true")
	primary.Stop(t)
	primary.Start(t)
	if n := balance(t, s, "a"); n != 1 {
		t.Fatalf("balance on the primary = %d, want 1", n)
	}
	reads := []func() (*store.Record, error){
		func() (*store.Record, error) { return s.Load(t.Context(), claim.Key) },
		func() (*store.Record, error) { return withPgx.Transact(t.Context(), retryOf(claim), depositMutation) },
		func() (*store.Record, error) {
			got, err := s.Reserve(t.Context(), retryOf(claim))
			return got.Existing, err
		},
	}
	check := func(durable bool) {
		concurrently(len(reads)+1, func(i int) {
			if i == len(reads) {
				if err := withPgx.AwaitDurable(t.Context()); (err == nil) != durable {
					t.Errorf("AwaitDurable() = %v, want success: %t", err, durable)
				}
			} else if rec, err := reads[i](); rec == nil || rec.Final() != durable || rec.LeaseExpired {
				t.Errorf("read %d = %+v, %v; want an unexpired record with Final() = %t", i, rec, err, durable)
			}
		})
	}
	check(false)
	if err := <-result; !errors.Is(err, store.ErrUnknownOutcome) {
		t.Errorf("the first attempt returned %v, want ErrUnknownOutcome", err)
	}
	standby.Start(t)
	withLongTimeouts(s)
	withLongTimeouts(withPgx)
	if err := s.AwaitDurable(t.Context()); err != nil {
		t.Fatalf("AwaitDurable() failed with the standby running: %v", err)
	}
	check(true)
}

func retryOf(claim store.Claim) store.Claim {
	claim.Retry = true
	return newAttempt(claim)
}
