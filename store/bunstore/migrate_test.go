package bunstore_test

import (
	"context"
	"crypto/rand"
	"database/sql/driver"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/uptrace/bun"
	"github.com/uptrace/bun/migrate"
	"modernc.org/sqlite"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/bunguard"
	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/sqlstore"
)

func openDB(tb testing.TB, dsn string, options sqlstore.Options) *bun.DB {
	tb.Helper()
	options.Logger = slog.New(slog.DiscardHandler)
	db, err := sqlstore.OpenDB(context.Background(), withLongLimits(dsn), options)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { db.Close() })
	return db
}

func TestCheckMigrations(t *testing.T) {
	onEach(t, func(t *testing.T, d database) {
		s := open(t, d.newDSN(t))
		if err := s.CheckMigrations(t.Context()); !errors.Is(err, sqlstore.ErrNotMigrated) {
			t.Errorf("CheckMigrations() on an empty database = %v, want ErrNotMigrated", err)
		}
		if _, err := s.Reserve(t.Context(), newClaim()); !errors.Is(err, sqlstore.ErrNotMigrated) {
			t.Errorf("Reserve() on an empty database: got error %v, want ErrNotMigrated", err)
		}
		mustMigrate(t, s)
		mustExec(t, s.Base(), "DELETE FROM iceberg_idempotency_migrations")
		err := s.CheckMigrations(t.Context())
		if !errors.Is(err, sqlstore.ErrNotMigrated) || !strings.Contains(err.Error(), "0001_records") {
			t.Errorf("CheckMigrations() without the first migration = %v, want ErrNotMigrated naming 0001_records", err)
		}
	})
}

func TestPrintMigrations(t *testing.T) {
	onEach(t, func(t *testing.T, d database) {
		var script strings.Builder
		if err := sqlstore.PrintMigrations(&script, d.name); err != nil {
			t.Fatal(err)
		}
		s := open(t, d.newDSN(t))
		for range 2 { // a script can be run again
			for statement := range strings.SplitSeq(script.String(), ";\n") {
				if strings.TrimSpace(statement) != "" {
					mustExec(t, s.Base(), statement)
				}
			}
		}
		if err := s.CheckMigrations(t.Context()); err != nil {
			t.Error(err)
		}
		mustMigrate(t, s)
		if got, err := s.Reserve(t.Context(), newClaim()); err != nil || !got.Acquired {
			t.Errorf("Reserve() = %+v, %v; want the key acquired", got, err)
		}
	})
	if err := sqlstore.PrintMigrations(&strings.Builder{}, "oracle"); err == nil {
		t.Error(`PrintMigrations("oracle") succeeded, want an error`)
	}
}

// An application can use bun's migrations with their default tables in the same database.
func TestApplicationMigrations(t *testing.T) {
	onEach(t, func(t *testing.T, d database) {
		s := open(t, d.newDSN(t))
		own := migrate.NewMigrations()
		own.Add(migrate.Migration{
			Name: "0001",
			Up: func(ctx context.Context, m *migrate.Migrator, _ *migrate.Migration) error {
				_, err := m.DB().ExecContext(ctx, "CREATE TABLE own (i INT)")
				return err
			},
		})
		m := migrate.NewMigrator(s.Base(), own)
		if err := m.Init(t.Context()); err != nil {
			t.Fatal(err)
		}
		mustMigrate(t, s)
		if group, err := m.Migrate(t.Context()); err != nil || group.IsZero() {
			t.Fatalf("the application's Migrate() = %v, %v; want its migration applied", group, err)
		}
		if err := s.CheckMigrations(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

func TestMigrateWithOneConnection(t *testing.T) {
	onEach(t, func(t *testing.T, d database) {
		db := openDB(t, d.newDSN(t), sqlstore.Options{MaxPoolSize: 1})
		if err := sqlstore.Migrate(t.Context(), db); err != nil {
			t.Fatal(err)
		}
		if n := db.Stats().MaxOpenConnections; n != 1 {
			t.Errorf("MaxOpenConnections after migrating = %d, want 1", n)
		}
	})
}

// Migrate waits for another node until its context is done.
func TestMigrateWaits(t *testing.T) {
	onServers(t, func(t *testing.T, d database) {
		s, _ := d.openMigrated(t)
		mustExec(t, s.Base(), "DELETE FROM iceberg_idempotency_migrations")
		tx, err := s.Base().BeginTx(t.Context(), nil)
		if err != nil {
			t.Fatal(err)
		}
		var id int
		if err := tx.NewRaw("SELECT id FROM iceberg_idempotency_migration_lock FOR UPDATE").Scan(t.Context(), &id); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
		err = s.Migrate(ctx)
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%s: Migrate() = %v, want DeadlineExceeded", d.name, err)
		}
		if err := tx.Rollback(); err != nil {
			t.Fatal(err)
		}
		mustMigrate(t, s)
	})
}

// The user may neither create tables nor open a second connection.
func TestRestrictedUser(t *testing.T) {
	t.Parallel()
	admin, dsn := databases[0].openMigrated(t)
	user := "u" + strings.ToLower(rand.Text())
	mustExec(t, admin.Base(), `REVOKE CREATE ON SCHEMA public FROM PUBLIC; CREATE ROLE ?0 LOGIN PASSWORD 'p' CONNECTION LIMIT 1;
		GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO ?0`, bun.Ident(user))
	db := openDB(t, dsn, sqlstore.Options{User: user, Password: "p", MaxPoolSize: 1})
	_, closeGuard, err := bunguard.New(t.Context(), db, runtime.Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer closeGuard()
	s, _ := sqlstore.New(db, sqlstore.Options{})
	withLongTimeouts(s)
	// A slow heartbeat would be sent twice, and canceling the second copy would close the only
	// connection while its statement still occupies the session.
	s.SetResendDelay(longTimeout)
	s.SetSendTimeout(longTimeout)
	_, err = s.Transact(t.Context(), newClaim(), func(ctx context.Context) (store.Outcome, store.Decision, error) {
		testkit.Wait(t, "a heartbeat", func() bool { return rowsOfStore(t, admin) == 2 })
		return successOutcome(), store.Commit, s.CheckMigrations(ctx)
	})
	if err != nil {
		t.Error(err)
	}
	// A cancelled heartbeat closes the connection, and the database counts it a little longer.
	testkit.Wait(t, "the connection", func() bool { return db.PingContext(t.Context()) == nil })
	runStatements(t, s)

	// A readiness check that has taken the only session must give it back to the requests.
	db.SetMaxIdleConns(0)
	testkit.Wait(t, "the end of the session", func() bool { return countOf(t, admin, "pg_stat_activity WHERE usename = '"+user+"'") == 0 })
	db.SetMaxIdleConns(1)
	testkit.Wait(t, "a readiness check", func() bool { return s.CheckMigrations(t.Context()) == nil })
	testkit.Wait(t, "a connection for requests", func() bool { return db.PingContext(t.Context()) == nil })

	leased := newClaim()
	mustReserve(t, s, leased)
	release := exhaust(t, db)
	defer release()
	testkit.Wait(t, "a full pool", func() bool { return db.Stats().InUse == 1 })
	defer time.AfterFunc(100*time.Millisecond, release).Stop()
	if err := s.Renew(t.Context(), leased.Key, leased.Token, leased.Lease); err != nil {
		t.Errorf("Renew() failed with the pool exhausted: %v", err)
	}
}

// The search path of the second catalog ends with the schema of the first.
func TestMigrateInFirstSchema(t *testing.T) {
	t.Parallel()
	first, dsn := databases[0].openMigrated(t)
	mustExec(t, first.Base(), "CREATE SCHEMA second")
	second := open(t, dsn+"&search_path=second,public")
	mustMigrate(t, second)
	mustReserve(t, second, newClaim())
	if n := rowsOfStore(t, first); n != 0 {
		t.Errorf("the first catalog contains %d of the second's records, want 0", n)
	}
}

func TestReadinessChecksShareWrites(t *testing.T) {
	t.Parallel()
	s, _ := databases[2].openMigrated(t)
	mustExec(t, s.Base(), "CREATE TRIGGER counter AFTER INSERT ON iceberg_idempotency_migrations BEGIN SELECT count_probe(); END")
	before, start := probeWrites.Load(), time.Now()
	concurrently(20, func(int) {
		if err := s.CheckMigrations(t.Context()); err != nil {
			t.Error(err)
		}
	})
	if n, elapsed := probeWrites.Load()-before, time.Since(start); n == 0 || time.Duration(n-1)*100*time.Millisecond > elapsed {
		t.Errorf("CheckMigrations() made %d probe writes in %v, want at least one and at most one per 100ms", n, elapsed)
	}
}

// probeWrites counts calls to the SQL function count_probe, even in transactions that roll back.
var probeWrites atomic.Int64

func init() {
	sqlite.MustRegisterScalarFunction("count_probe", 0, func(*sqlite.FunctionContext, []driver.Value) (driver.Value, error) {
		return probeWrites.Add(1), nil
	})
}

// A check reaches the disk, so that it notices a full one. But it commits nothing that a replicator would upload.
func TestReadinessCheckCommitsNothing(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "db")
	s := open(t, "sqlite:"+file)
	mustMigrate(t, s)
	mustExec(t, s.Base(), "PRAGMA wal_checkpoint(TRUNCATE)")
	var committedPages int
	err := errors.Join(s.CheckMigrations(t.Context()), s.Base().QueryRow("PRAGMA wal_checkpoint").Scan(new(int), &committedPages, new(int)))
	wal, errStat := os.ReadFile(file + "-wal")
	if err := errors.Join(err, errStat); err != nil || committedPages != 0 || len(wal) < 16<<10 {
		t.Errorf("CheckMigrations() left %d committed pages and a %d-byte WAL, error %v; want 0 pages and at least 16 KiB",
			committedPages, len(wal), err)
	}
}

func TestFullSQLiteIsNotReady(t *testing.T) {
	t.Parallel()
	s := open(t, databases[2].newDSN(t)+"&_pragma=max_page_count(60)")
	mustMigrate(t, s)
	mustExec(t, s.Base(), "CREATE TABLE filler AS SELECT zeroblob(200000)")
	if err := s.CheckMigrations(t.Context()); err == nil || !strings.Contains(err.Error(), "full") {
		t.Errorf(`CheckMigrations() on a full database = %v, want an error containing "full"`, err)
	}
	mustExec(t, s.Base(), "DROP TABLE filler")
	if err := s.CheckMigrations(t.Context()); err != nil {
		t.Errorf("CheckMigrations() failed after freeing pages: %v", err)
	}
}

func TestReadOnlyInnoDBIsNotReady(t *testing.T) {
	t.Parallel()
	server := testdb.NewMySQL(t)
	s := open(t, server.Database(t))
	mustMigrate(t, s)
	server.Stop(t)
	server.Start(t, "--innodb-read-only")
	defer server.Kill(t) // it could not drop the database
	if err := s.CheckMigrations(t.Context()); !errors.Is(err, sqldialect.ErrReadOnly) {
		t.Errorf("CheckMigrations() = %v, want ErrReadOnly", err)
	}
}
