package bunstore_test

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"flag"
	"log/slog"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	_ "github.com/lib/pq"
	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect/mysqldialect"
	"github.com/uptrace/bun/dialect/pgdialect"
	"github.com/uptrace/bun/schema"

	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/sqlstore"
	"github.com/onceberg/onceberg/store/storetest"
)

var allDriverTests = flag.Bool("drivers", false, "also run package storetest on each PostgreSQL driver")

// postgresDrivers returns the ways in which applications connect to PostgreSQL.
func postgresDrivers() (drivers []database) {
	add := func(name string, connect func(testing.TB, string) *sql.DB) {
		d := databases[0]
		d.name, d.connect = name, connect
		drivers = append(drivers, d)
	}
	for name, driver := range map[string]string{"pgdriver": "pg", "pq": "postgres", "pgx": "pgx"} {
		add(name, func(tb testing.TB, dsn string) *sql.DB {
			if name == "pgdriver" && isInGroup(tb, "Stall") {
				dsn += "&read_timeout=5s" // a blocked call notices a cancelled context only then
			} else if name == "pgdriver" {
				dsn += "&timeout=2m"
			}
			db, err := sql.Open(driver, dsn)
			if err != nil {
				tb.Fatal(err)
			}
			db.SetMaxOpenConns(4)
			db.SetMaxIdleConns(4)
			return db
		})
	}
	for _, mode := range []string{"cache_statement", "cache_describe", "describe_exec", "exec", "simple_protocol"} {
		add("pgxpool-"+mode, func(tb testing.TB, dsn string) *sql.DB {
			pool, err := pgxpool.New(context.Background(), dsn+"&default_query_exec_mode="+mode)
			if err != nil {
				tb.Fatal(err)
			}
			tb.Cleanup(pool.Close)
			return stdlib.OpenDBFromPool(pool)
		})
	}
	own := func(tb testing.TB, dsn string) *sql.DB {
		options := sqlstore.Options{Pgx: true, MaxPoolSize: 2}
		if isInGroup(tb, "Stall") {
			// Each abandoned statement keeps its connection. An exhausted pool would reject the
			// next call instead of letting it block in the database.
			options.MaxPoolSize = 20
		}
		db, err := sqlstore.OpenDB(context.Background(), withLongLimits(dsn), options)
		if err != nil {
			tb.Fatal(err)
		}
		return db.DB
	}
	add("OpenDB-pgx", own)
	add("pgbouncer", own)
	drivers[len(drivers)-1].newDSN = func(tb testing.TB) string { return testdb.PgBouncer(tb, databases[0].newDSN(tb)) }
	return drivers
}

// open opens a store with d's driver, and closes it when the test ends.
func (d database) open(tb testing.TB, dsn string) *sqlstore.Store {
	tb.Helper()
	if d.connect == nil {
		return open(tb, dsn)
	}
	var dialect schema.Dialect = pgdialect.New()
	if !strings.HasPrefix(dsn, "postgres") {
		dialect = mysqldialect.New()
	}
	db := bun.NewDB(d.connect(tb, dsn), dialect)
	tb.Cleanup(func() { db.Close() })
	s, err := sqlstore.New(db, sqlstore.Options{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { s.Close() })
	return withLongTimeouts(s)
}

func TestDrivers(t *testing.T) {
	t.Parallel()
	for _, d := range postgresDrivers() {
		t.Run(d.name, func(t *testing.T) {
			t.Parallel()
			s := d.open(t, d.newDSN(t))
			if err := s.CheckMigrations(t.Context()); !errors.Is(err, sqlstore.ErrNotMigrated) {
				t.Errorf("CheckMigrations() = %v, want ErrNotMigrated", err)
			}
			mustMigrate(t, s)
			runStatements(t, s)
			checkFailedStatements(t, s)
			if *allDriverTests {
				d.newDSN = d.cheapDSNs(t)
				storetest.Run(t, d.instance)
				storetest.RunTransactional(t, d.instance)
			}
		})
	}
}

// cheapDSNs returns a replacement for newDSN that avoids creating a database for every test.
func (d database) cheapDSNs(t *testing.T) func(testing.TB) string {
	if d.name != "pgbouncer" {
		return newSchemas(t, d.newDSN(t))
	}
	// PgBouncer does not pass search_path on. So a test gets the emptied database of an earlier test, if one has ended.
	free := make(chan string, 100)
	return func(tb testing.TB) (dsn string) {
		select {
		case dsn = <-free:
			admin := open(tb, dsn)
			defer admin.Close()
			mustExec(tb, admin.Base(), "DROP SCHEMA public CASCADE; CREATE SCHEMA public")
		default:
			dsn = d.newDSN(t)
		}
		tb.Cleanup(func() { free <- dsn })
		return dsn
	}
}

// newSchemas returns a function that creates a schema and returns its DSN, which is faster than
// creating a database.
func newSchemas(t *testing.T, dsn string) func(testing.TB) string {
	db := open(t, dsn).Base()
	return func(tb testing.TB) string {
		name := "s" + strings.ToLower(rand.Text())
		mustExec(tb, db, "CREATE SCHEMA "+name)
		return dsn + "&search_path=" + name
	}
}

// checkFailedStatements checks that the store classifies a driver's errors correctly.
func checkFailedStatements(t *testing.T, s *sqlstore.Store) {
	mustExec(t, s.Base(), "CREATE TABLE deferred (n INT UNIQUE DEFERRABLE INITIALLY DEFERRED)")
	for name, test := range map[string]struct {
		statement         string
		ignored, repeated bool
	}{
		"deadlock":      {statement: `DO $$ BEGIN RAISE EXCEPTION USING ERRCODE = '40P01'; END $$`, repeated: true},
		"ignored error": {statement: "SELECT 1/0", ignored: true},
		"failed commit": {statement: "INSERT INTO deferred VALUES (1), (1)"},
	} {
		undone := 0
		err := s.RunInTransaction(t.Context(), func(ctx context.Context) error {
			sqlstore.OnRollback(ctx, func() { undone++ })
			tx, err := sqlstore.Tx(ctx)
			if err == nil && undone == 0 {
				_, err = tx.ExecContext(ctx, test.statement)
			}
			if test.ignored {
				return nil
			}
			return err
		})
		if (err == nil) != test.repeated || errors.Is(err, store.ErrUnknownOutcome) || undone != 1 {
			t.Errorf("%s: got error %v after %d rollbacks; want 1 rollback, a known outcome and success: %t",
				name, err, undone, test.repeated)
		}
	}
}
