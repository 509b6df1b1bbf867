package bunstore_test

import (
	"context"
	"database/sql"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect/mysqldialect"
	"github.com/uptrace/bun/dialect/pgdialect"
	"github.com/uptrace/bun/dialect/sqlitedialect"
	"github.com/uptrace/bun/driver/pgdriver"

	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// runStatements runs every statement of the store.
func runStatements(t *testing.T, s *sqlstore.Store) {
	t.Helper()
	one, two := newClaim(), newClaim()
	if err := errors.Join(s.AwaitDurable(t.Context()), s.AwaitDurable(t.Context())); err != nil {
		t.Errorf("AwaitDurable: %v", err)
	}
	mustReserve(t, s, one)
	for range 3 { // within a millisecond, perhaps
		if err := s.Renew(t.Context(), one.Key, one.Token, one.Lease); err != nil {
			t.Errorf("Renew: %v", err)
		}
	}
	if err := s.Finalize(t.Context(), one.Key, one.Token, successOutcome(), one.Retain); err != nil {
		t.Errorf("Finalize: %v", err)
	}
	if rec, err := s.Load(t.Context(), one.Key); err != nil || !rec.Final() {
		t.Errorf("Load() = %+v, %v; want a final record", rec, err)
	}
	if got, err := s.Reserve(t.Context(), newAttempt(one)); err != nil || got.Existing == nil || got.Existing.Token != one.Token {
		t.Errorf("second Reserve() = %+v, %v; want the first attempt's record", got, err)
	}
	if rec, err := s.Transact(t.Context(), two, emptyMutation); rec != nil || err != nil {
		t.Errorf("Transact() = %v, %v; want nil, nil", rec, err)
	}
	if rec, err := s.Transact(t.Context(), newAttempt(two), emptyMutation); err != nil || rec == nil || rec.Token != two.Token {
		t.Errorf("second Transact() = %+v, %v; want the first attempt's record", rec, err)
	}
}

// The store also works with the default options of the drivers.
func TestCallerDatabaseWithDriverDefaults(t *testing.T) {
	onEach(t, func(t *testing.T, d database) {
		var db *bun.DB
		switch dsn := d.newDSN(t); d.name {
		case "postgres":
			db = bun.NewDB(sql.OpenDB(pgdriver.NewConnector(pgdriver.WithDSN(dsn), pgdriver.WithTimeout(longTimeout))), pgdialect.New())
		case "mysql":
			sqldb, err := sql.Open("mysql", dsn)
			if err != nil {
				t.Fatal(err)
			}
			db = bun.NewDB(sqldb, mysqldialect.New())
		case "sqlite":
			sqldb, err := sql.Open("sqlite", strings.Replace(dsn, "sqlite:", "file:", 1))
			if err != nil {
				t.Fatal(err)
			}
			sqldb.SetMaxOpenConns(1)
			db = bun.NewDB(sqldb, sqlitedialect.New())
		}
		defer db.Close()
		s, err := sqlstore.New(db, sqlstore.Options{Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		mustMigrate(t, s)
		runStatements(t, withLongTimeouts(s))
	})
}

// A key adds only the round trip of its reservation, and a session may lose its prepared statements.
func TestRoundTrips(t *testing.T) {
	t.Parallel()
	direct, dsn := databases[0].openMigrated(t)
	createAccounts(t, direct)
	proxy, dsn := testdb.Postgres(t).Proxy(t, dsn)
	count := func(t *testing.T, call func() error) int64 {
		err := call() // prepares the statements
		before := proxy.RoundTrips()
		if err := errors.Join(err, call()); err != nil {
			t.Fatal(err)
		}
		return proxy.RoundTrips() - before
	}
	for _, isPgx := range []bool{true, false} {
		// The fake clock stands still during a call, so a slow call adds no heartbeat and no ping.
		synctest.Test(t, func(t *testing.T) {
			s, _ := sqlstore.New(openDB(t, dsn, sqlstore.Options{Pgx: isPgx, MaxPoolSize: 1}), sqlstore.Options{})
			without := count(t, func() error {
				return s.RunInTransaction(t.Context(), func(ctx context.Context) error { return deposit(ctx, sqlstore.DB(ctx, nil), "a") })
			})
			with := count(t, func() error {
				_, err := s.Transact(t.Context(), newClaim(), depositMutation)
				return err
			})
			if with != without+1 {
				t.Errorf("pgx: %t: got %d round trips with a key and %d without, want exactly one extra", isPgx, with, without)
			}
			runStatements(t, s)
			mustExec(t, s.Base(), "DEALLOCATE ALL")
			runStatements(t, s)
		})
	}
	if n := balance(t, direct, "a"); n != 8 {
		t.Errorf("balance = %d, want 8", n)
	}
}

func TestPurgeSkipsLiveRecordsOnPostgres(t *testing.T) {
	t.Parallel()
	s, _ := databases[0].openMigrated(t)
	mustExec(t, s.Base(), `INSERT INTO iceberg_idempotency_key_meta (idempotency_key, operation_binding, principal_hash,
		request_hash, owner, attempt, http_status, audit_info, created_at, expires_at)
		SELECT n, '', '', '', '', 1, 200, '', 0, 1e15 + n FROM generate_series(1, 5000) AS n; ANALYZE iceberg_idempotency_key_meta`)
	var lines []string
	err := s.Base().NewRaw("EXPLAIN ANALYZE "+s.PurgeableKeysSQL(), 500).Scan(t.Context(), &lines)
	if plan := strings.Join(lines, "\n"); !strings.Contains(plan, "Index Cond") || strings.Contains(plan, "Rows Removed") {
		t.Errorf("EXPLAIN ANALYZE (error %v): want an index condition and no filtered rows, got:\n%s", err, plan)
	}
}
