package bunstore_test

import (
	"context"
	"database/sql"
	"errors"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/sqlstore"
	"github.com/onceberg/onceberg/store/storetest"
)

// hostilePostgres has an unusual value for each setting that the store works with; see docs/library/stores.md.
var hostilePostgres = []string{
	"default_transaction_isolation = 'serializable'", "synchronous_commit = off", "client_min_messages = error",
	"standard_conforming_strings = off", "backslash_quote = off", "bytea_output = escape", "datestyle = German",
	"timezone = 'Pacific/Chatham'", "extra_float_digits = -15", "enable_indexscan = off", "enable_bitmapscan = off",
	"plan_cache_mode = force_generic_plan", "row_security = off", "track_activities = off",
}

// hostileMySQL is the same for MySQL. Only OpenDB accepts all of them as defaults.
var hostileMySQL = []string{
	"sql_mode='NO_BACKSLASH_ESCAPES,EMPTY_STRING_IS_NULL,SIMULTANEOUS_ASSIGNMENT,ANSI_QUOTES,HIGH_NOT_PRECEDENCE'",
	"autocommit=0", "completion_type=1", "sql_select_limit=0", "sql_safe_updates=1", "time_zone='+12:45'",
	"tx_isolation='SERIALIZABLE'", "character_set_results=ascii",
}

func driverNamed(name string) database {
	drivers := postgresDrivers()
	return drivers[slices.IndexFunc(drivers, func(d database) bool { return d.name == name })]
}

// withDefaults returns the DSN of a new PostgreSQL database with other defaults.
func withDefaults(tb testing.TB, settings ...string) string {
	dsn := databases[0].newDSN(tb)
	address, _ := url.Parse(dsn)
	admin := open(tb, dsn)
	defer admin.Close()
	for _, setting := range settings {
		mustExec(tb, admin.Base(), "ALTER DATABASE "+address.Path[1:]+" SET "+setting)
	}
	return dsn
}

// checkRoundTrip stores a response with characters that settings could change, with each kind of statement.
func checkRoundTrip(t *testing.T, s *sqlstore.Store, handler func(context.Context) error) {
	t.Helper()
	outcome := successOutcome()
	outcome.Header.Set("X-Bytes", "\xe9\\'")
	outcome.Payload = []byte("\\'\x00\xff")
	leased, committed, rejected, untouched := newClaim(), newClaim(), newClaim(), newClaim()
	for _, claim := range []*store.Claim{&committed, &rejected, &untouched, &leased} {
		var err error
		switch claim.Audit = `\'`; claim {
		case &leased:
			mustReserve(t, s, *claim)
			err = errors.Join(s.Renew(t.Context(), claim.Key, claim.Token, claim.Lease), s.Finalize(t.Context(), claim.Key, claim.Token, outcome, claim.Retain))
		default:
			_, err = s.Transact(t.Context(), *claim, func(ctx context.Context) (store.Outcome, store.Decision, error) {
				switch claim {
				case &rejected:
					return outcome, store.Reject, handler(ctx)
				case &untouched:
					return outcome, store.Commit, nil
				}
				return outcome, store.Commit, handler(ctx)
			})
		}
		if err != nil {
			t.Fatal(err)
		}
		replay, err := s.Transact(t.Context(), newAttempt(*claim), emptyMutation)
		if err != nil || replay == nil || replay.Audit != claim.Audit || !reflect.DeepEqual(replay.Outcome, &outcome) {
			t.Fatalf("the replay: %+v, %v", replay, err)
		}
	}
	if _, err := s.PurgeExpired(t.Context(), 10); err != nil {
		t.Error(err)
	}
}

func TestHostileDefaults(t *testing.T) {
	t.Parallel()
	t.Run("postgres", func(t *testing.T) {
		t.Parallel()
		d := databases[0]
		d.newDSN = func(tb testing.TB) string { return withDefaults(tb, hostilePostgres...) }
		runSuite(t, d.withSchemas(t))
	})
	t.Run("mysql", func(t *testing.T) {
		t.Parallel()
		d := databases[1]
		d.newDSN = func(tb testing.TB) string {
			params := url.Values{}
			for _, setting := range hostileMySQL {
				name, value, _ := strings.Cut(setting, "=")
				params.Set(name, value)
			}
			params.Del("tx_isolation") // reads of the suite would wait for its own transactions
			return databases[1].newDSN(tb) + "?" + params.Encode()
		}
		runSuite(t, d)
	})
	for _, name := range []string{"pgdriver", "pq", "pgx", "OpenDB-pgx", "pgbouncer"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := driverNamed(name)
			d.newDSN = func(tb testing.TB) string {
				// pgdriver refuses the first setting itself, and names it. For the second, see TestHexOutputBehindPgBouncer.
				usual := []string{"standard_conforming_strings = on", "bytea_output = hex"}
				switch name {
				case "pgdriver":
					return withDefaults(tb, slices.Concat(hostilePostgres, usual[:1])...)
				case "pgbouncer": // testdb waits for it with pgdriver
					return testdb.PgBouncer(tb, withDefaults(tb, slices.Concat(hostilePostgres, usual)...))
				}
				return withDefaults(tb, hostilePostgres...)
			}
			s := d.open(t, d.newDSN(t))
			mustMigrate(t, s)
			mustMigrate(t, s)
			createAccounts(t, s)
			runStatements(t, s)
			checkRoundTrip(t, s, func(ctx context.Context) error { return deposit(ctx, sqlstore.DB(ctx, nil), "a") })
			if *allDriverTests {
				if name != "pgbouncer" {
					d.newDSN = newSchemas(t, d.newDSN(t))
				}
				runSuite(t, d)
			}
		})
	}
}

func runSuite(t *testing.T, d database) {
	if testing.Short() {
		t.Skip("-short: the suite has run with the usual defaults")
	}
	storetest.Run(t, d.instance)
	storetest.RunTransactional(t, d.instance)
}

func TestHexOutputBehindPgBouncer(t *testing.T) {
	t.Parallel()
	_, err := sqlstore.OpenDB(t.Context(), testdb.PgBouncer(t, withDefaults(t, "bytea_output = escape")), sqlstore.Options{})
	if err == nil || !strings.Contains(err.Error(), "bytea_output") {
		t.Errorf("the error does not name the setting: %v", err)
	}
}

// A handler changes each setting, for its transaction or for the rest of the session.
func TestHandlerChangesSettingsOnPostgres(t *testing.T) {
	t.Parallel()
	for _, d := range []database{databases[0], driverNamed("pq"), driverNamed("pgx"), driverNamed("OpenDB-pgx"), driverNamed("pgbouncer")} {
		t.Run(d.name, func(t *testing.T) {
			t.Parallel()
			admin, dsn := d.openMigrated(t)
			tenant := "tenant_" + strings.ReplaceAll(d.name, "-", "_")
			// The tenant has records of its own, and a deferred trigger that notes the settings at the commit.
			mustExec(t, admin.Base(), strings.ReplaceAll(`CREATE ROLE tenant; CREATE SCHEMA tenant AUTHORIZATION tenant;
				CREATE TABLE tenant.iceberg_idempotency_key_meta (); CREATE TABLE tenant.events (settings TEXT);
				GRANT ALL ON tenant.events TO tenant;
				CREATE FUNCTION tenant.check() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
					ASSERT NEW.settings = concat(session_user, current_user, current_schema); RETURN NULL; END $$;
				CREATE CONSTRAINT TRIGGER same AFTER INSERT ON tenant.events INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION tenant.check()`,
				"tenant", tenant))
			defer mustExec(t, admin.Base(), "DROP OWNED BY "+tenant+" CASCADE; DROP ROLE "+tenant)
			changes := []string{
				"SET LOCAL ROLE " + tenant, "SET LOCAL search_path = " + tenant, "SET LOCAL SESSION AUTHORIZATION " + tenant,
				"SET LOCAL client_encoding = SJIS", "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ",
				"SET LOCAL " + strings.Join(hostilePostgres, "; SET LOCAL "),
			}
			if d.name != "pgbouncer" {
				changes = append(changes, "SET ROLE "+tenant+"; SET search_path = "+tenant)
			}
			s := d.open(t, dsn)
			s.Base().SetMaxOpenConns(1)
			for _, change := range changes {
				checkRoundTrip(t, s, func(ctx context.Context) error {
					_, err := sqlstore.DB(ctx, nil).ExecContext(ctx,
						change+"; INSERT INTO "+tenant+".events VALUES (concat(session_user, current_user, current_schema))")
					return err
				})
			}
			if n, err := admin.Base().NewSelect().TableExpr(tenant + ".events").Count(t.Context()); int(n) != len(changes) {
				t.Errorf("%d events, want %d; error %v", n, len(changes), err)
			}
			err := transact(t.Context(), s, true, func(ctx context.Context) error {
				_, err := sqlstore.DB(ctx, nil).ExecContext(ctx, "SET TRANSACTION READ ONLY")
				return err
			})
			if !errors.Is(err, store.ErrRefused) || !strings.Contains(err.Error(), "transaction_read_only") {
				t.Errorf("the error is not permanent, or does not name the setting: %v", err)
			}
		})
	}
}

// On MySQL, each change stays in the session.
func TestHandlerChangesSettingsOnMySQL(t *testing.T) {
	t.Parallel()
	other, dsn := databases[1].openMigrated(t)
	changes := []string{"USE information_schema", "SET NAMES gbk"}
	for _, setting := range hostileMySQL {
		changes = append(changes, "SET "+setting)
	}
	for i, change := range changes {
		s := open(t, dsn)
		s.Base().SetMaxOpenConns(1)
		checkRoundTrip(t, s, func(ctx context.Context) error {
			tx, err := sqlstore.Tx(ctx)
			if err == nil {
				_, err = tx.ExecContext(ctx, change)
			}
			return err
		})
		s.Close()
		if n, err := other.Base().NewSelect().Table("iceberg_idempotency_key_meta").Where("http_status = 200").Count(t.Context()); int(n) != 4*(i+1) {
			t.Fatalf("%s: %d records were committed, want %d; error %v", change, n, 4*(i+1), err)
		}
	}
}

// PostgreSQL would keep the plans that it has made for the empty table.
func TestNoScansAfterVacuumOfEmptyTable(t *testing.T) {
	t.Parallel()
	d := driverNamed("pgx")
	s := d.open(t, d.newDSN(t))
	mustMigrate(t, s)
	db := s.Base()
	db.SetMaxOpenConns(1)
	mustExec(t, db, "ALTER TABLE iceberg_idempotency_key_meta SET (autovacuum_enabled = off)")
	mustExec(t, db, "VACUUM ANALYZE iceberg_idempotency_key_meta")
	for range 8 {
		runStatements(t, s)
	}
	const filler = 5000
	mustExec(t, db, `INSERT INTO iceberg_idempotency_key_meta (idempotency_key, operation_binding, principal_hash, request_hash,
		owner, attempt, http_status, audit_info, created_at, expires_at) SELECT n, '', '', '', '', 1, 200, '', 0, 1e15 FROM generate_series(1, ?) AS n`, filler)
	runStatements(t, s)
	var inserted, scanned int
	testkit.Wait(t, "the statistics", func() bool {
		db.QueryRow("SELECT n_tup_ins, seq_tup_read FROM pg_stat_user_tables WHERE relname = 'iceberg_idempotency_key_meta'").Scan(&inserted, &scanned)
		return inserted == filler+9*2
	})
	if scanned >= filler {
		t.Errorf("%d rows were scanned", scanned)
	}
}

func TestDeferredConstraintIsPermanent(t *testing.T) {
	onEachOf(t, []database{databases[0], driverNamed("OpenDB-pgx"), databases[2]}, func(t *testing.T, d database) {
		dsn := d.newDSN(t)
		if d.name == "sqlite" {
			dsn += "&_pragma=foreign_keys(1)"
		}
		s := d.open(t, dsn)
		mustMigrate(t, s)
		mustExec(t, s.Base(), "CREATE TABLE tree (id INT PRIMARY KEY, parent INT REFERENCES tree DEFERRABLE INITIALLY DEFERRED)")
		for _, keyed := range []bool{true, false} {
			err := transact(t.Context(), s, keyed, func(ctx context.Context) error {
				_, err := sqlstore.DB(ctx, nil).ExecContext(ctx, "INSERT INTO tree VALUES (1, 2)")
				return err
			})
			if !errors.Is(err, store.ErrRefused) || errors.Is(err, store.ErrBusy) {
				t.Errorf("keyed: %t: %v", keyed, err)
			}
		}
	})
}

// A handler that does not wait for a lock decides itself what that means.
func TestRejectionAfterNoWait(t *testing.T) {
	onServers(t, func(t *testing.T, d database) {
		s, _ := d.openMigrated(t)
		createAccounts(t, s)
		lock, err := s.Base().BeginTx(t.Context(), &sql.TxOptions{})
		if err != nil {
			t.Fatal(err)
		}
		defer lock.Rollback()
		mustExec(t, lock, "UPDATE account SET balance = 1")
		claim, runs := newClaim(), 0
		_, err = s.Transact(t.Context(), claim, func(ctx context.Context) (store.Outcome, store.Decision, error) {
			runs++
			if _, err := sqlstore.DB(ctx, nil).ExecContext(ctx, "SELECT 1 FROM account FOR UPDATE NOWAIT"); err == nil {
				t.Error("the rows are not locked")
			}
			return successOutcome(), store.Reject, nil
		})
		if rec, _ := s.Load(t.Context(), claim.Key); err != nil || runs != 1 || rec == nil || !rec.Final() {
			t.Errorf("%d runs, record %+v, error %v", runs, rec, err)
		}
	})
}
