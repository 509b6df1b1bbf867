package bunstore_test

import (
	"context"
	"database/sql"
	"errors"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/sqlstore"
	"github.com/onceberg/onceberg/store/storetest"
)

// hostilePostgres gives an unusual value to each setting that the store tolerates; see the package
// documentation.
var hostilePostgres = []string{
	"default_transaction_isolation = 'serializable'", "synchronous_commit = off", "client_min_messages = error",
	"standard_conforming_strings = off", "backslash_quote = off", "bytea_output = escape", "datestyle = German",
	"timezone = 'Pacific/Chatham'", "extra_float_digits = -15", "enable_indexscan = off", "enable_bitmapscan = off",
	"plan_cache_mode = force_generic_plan", "row_security = off", "track_activities = off",
}

// hostileMySQL is the MySQL equivalent. Only OpenDB accepts all of these as defaults.
func hostileMySQL(tb testing.TB) []string {
	return []string{
		"sql_mode='NO_BACKSLASH_ESCAPES,ANSI_QUOTES,HIGH_NOT_PRECEDENCE" + mysqlOrMariaDB(tb, "'", ",EMPTY_STRING_IS_NULL,SIMULTANEOUS_ASSIGNMENT'"),
		"autocommit=0", "completion_type=1", "sql_select_limit=0", "sql_safe_updates=1", "time_zone='+12:45'",
		isolationVariable(tb) + "='SERIALIZABLE'", "character_set_results=ascii",
	}
}

func driverNamed(name string) database {
	drivers := postgresDrivers()
	return drivers[slices.IndexFunc(drivers, func(d database) bool { return d.name == name })]
}

// withDefaults returns the DSN of a new PostgreSQL database with the given default settings.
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

// checkRoundTrip uses each kind of statement to store a response containing characters that session
// settings could corrupt.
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
			t.Fatalf("retried Transact() = %+v, %v; want the original audit and outcome", replay, err)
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
			for _, setting := range hostileMySQL(tb) {
				name, value, _ := strings.Cut(setting, "=")
				params.Set(name, value)
			}
			params.Del(isolationVariable(tb)) // reads of the suite would wait for its own transactions
			return databases[1].newDSN(tb) + "?" + params.Encode()
		}
		runSuite(t, d)
	})
	for _, name := range []string{"pgdriver", "pq", "pgx", "OpenDB-pgx", "pgbouncer"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := driverNamed(name)
			d.newDSN = func(tb testing.TB) string {
				// pgdriver rejects the first setting itself, and names it. For the second, see TestHexOutputBehindPgBouncer.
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
				d.newDSN = d.cheapDSNs(t)
				runSuite(t, d)
			}
		})
	}
}

func runSuite(t *testing.T, d database) {
	testkit.SkipIfShort(t, "repeats the store suite with other settings")
	storetest.Run(t, d.instance)
	storetest.RunTransactional(t, d.instance)
}

func TestHexOutputBehindPgBouncer(t *testing.T) {
	t.Parallel()
	_, err := sqlstore.OpenDB(t.Context(), testdb.PgBouncer(t, withDefaults(t, "bytea_output = escape")), sqlstore.Options{})
	if err == nil || !strings.Contains(err.Error(), "bytea_output") {
		t.Errorf("got error %v, want one that names bytea_output", err)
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
				"SET LOCAL statement_timeout = '1h'; SET LOCAL lock_timeout = 1; SET LOCAL idle_in_transaction_session_timeout = '1h'; " +
					"SET LOCAL idle_session_timeout = '1h'; SET LOCAL lc_messages = 'POSIX'",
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
			// The deferred trigger also checks the settings at the commit of a transaction that has become read-only.
			becomeReadOnly := execute("SET LOCAL ROLE "+tenant,
				"INSERT INTO "+tenant+".events VALUES (concat(session_user, current_user, current_schema))", "SET TRANSACTION READ ONLY")
			if d.name == "pq" || d.name == "pgx" { // an application's pool of one connection has none for the reservation
				err := transact(t.Context(), s, true, becomeReadOnly)
				if !errors.Is(err, store.ErrRefused) || !strings.Contains(err.Error(), "transaction_read_only") {
					t.Errorf("transact() = %v, want ErrRefused naming transaction_read_only", err)
				}
				s.Base().SetMaxOpenConns(2)
			}
			checkRoundTrip(t, s, becomeReadOnly)
		})
	}
}

// execute returns a handler that runs statements in its transaction.
func execute(statements ...string) func(context.Context) error {
	return func(ctx context.Context) error {
		for _, statement := range statements {
			if _, err := sqlstore.DB(ctx, nil).ExecContext(ctx, statement); err != nil {
				return err
			}
		}
		return nil
	}
}

// applicationMySQL returns MySQL accessed through an application's own pool.
func applicationMySQL() database {
	d := databases[1]
	d.name = "team-mysql"
	d.connect = func(tb testing.TB, dsn string) *sql.DB {
		db, err := sql.Open("mysql", dsn)
		if err != nil {
			tb.Fatal(err)
		}
		return db
	}
	return d
}

// On MySQL, each change stays in the session. The user has its permissions on the records only through a role.
func TestHandlerChangesSettingsOnMySQL(t *testing.T) {
	onEachOf(t, []database{databases[1], applicationMySQL()}, func(t *testing.T, d database) {
		admin, dsn := d.openMigrated(t)
		config, _ := mysql.ParseDSN(dsn)
		config.User, config.Passwd = "u"+config.DBName, "p"
		for _, statement := range []string{
			"CREATE ROLE %[1]s_role", "GRANT ALL ON %[2]s.* TO %[1]s_role", "CREATE USER %[1]s@'127.0.0.1' IDENTIFIED BY 'p'",
			"GRANT %[1]s_role TO %[1]s@'127.0.0.1'", "SET DEFAULT ROLE %[1]s_role " + mysqlOrMariaDB(t, "TO", "FOR") + " %[1]s@'127.0.0.1'",
		} {
			mustExec(t, admin.Base(), strings.NewReplacer("%[1]s", config.User, "%[2]s", config.DBName).Replace(statement))
		}
		changes := []string{
			"USE information_schema", "SET NAMES gbk", "SET ROLE NONE", "SET timestamp = 1", "SET timestamp = 2100000000",
			"SET innodb_lock_wait_timeout = " + mysqlOrMariaDB(t, "1", "0"), "SET SESSION TRANSACTION READ ONLY",
		}
		for _, setting := range hostileMySQL(t) {
			changes = append(changes, "SET "+setting)
		}
		for i, change := range changes {
			s := d.open(t, config.FormatDSN())
			s.Base().SetMaxOpenConns(1)
			checkRoundTrip(t, s, func(ctx context.Context) error {
				tx, err := sqlstore.Tx(ctx)
				if err == nil {
					_, err = tx.ExecContext(ctx, change)
				}
				return err
			})
			s.Base().Close()
			const isRecent = "http_status = 200 AND finalized_at BETWEEN created_at - 1000 AND created_at + 3600000"
			if n := countOf(t, admin, "iceberg_idempotency_key_meta WHERE "+isRecent); n != 4*(i+1) {
				t.Fatalf("%s: %d records were committed with the correct time, want %d", change, n, 4*(i+1))
			}
		}
	})
}

// A handler that makes its transaction read-only runs once and succeeds, with and without a key.
func TestReadOnlyHandler(t *testing.T) {
	const read, write = "SELECT * FROM account", "UPDATE account SET balance = balance + 1 WHERE name = 'a'"
	onPostgres := [][]string{
		{"SET TRANSACTION READ ONLY", read},
		{read, "SET LOCAL transaction_read_only = on"},
		{write, "SET TRANSACTION READ ONLY"},
		{"SET TRANSACTION ISOLATION LEVEL SERIALIZABLE, READ ONLY, DEFERRABLE", read},
		{"SET default_transaction_read_only = on", read},
	}
	onMySQL := [][]string{{"START TRANSACTION READ ONLY", read}, {"SET SESSION TRANSACTION READ ONLY", read}}
	drivers := []database{databases[0], driverNamed("pq"), driverNamed("pgx"), driverNamed("OpenDB-pgx"), driverNamed("pgbouncer"), databases[1], applicationMySQL()}
	onEachOf(t, drivers, func(t *testing.T, d database) {
		admin, dsn := d.openMigrated(t)
		createAccounts(t, admin)
		s, handlers, deposits := d.open(t, dsn), onPostgres, 2
		switch d.name {
		case "mysql", "team-mysql":
			handlers, deposits = onMySQL, 0
			s.Base().SetMaxOpenConns(1) // so each request gets the session that the last handler has changed
		case "pgbouncer": // a setting of the session would reach its other clients
			handlers = handlers[:len(handlers)-1]
		}
		for _, statements := range handlers {
			runs := 0
			handler := func(ctx context.Context) error {
				runs++
				return execute(statements...)(ctx)
			}
			if err := transact(t.Context(), s, false, handler); err != nil {
				t.Errorf("transact(%q) without a key failed: %v", statements, err)
			}
			checkRoundTrip(t, s, handler) // one commit and one rejection
			if runs != 3 {
				t.Errorf("%q: %d runs, want 3", statements, runs)
			}
		}
		if n := balance(t, admin, "a"); n != deposits {
			t.Errorf("balance = %d, want %d", n, deposits)
		}
	})
}

// A transaction that becomes read-only after a change is committed before its record. If the record is then lost, the
// retry learns of the attempt, and nothing is undone.
func TestReadOnlyAfterChangeLosesRecord(t *testing.T) {
	t.Parallel()
	s, _ := databases[0].openMigrated(t)
	createAccounts(t, s)
	mustExec(t, s.Base(), "ALTER TABLE iceberg_idempotency_key_meta ADD CHECK (http_status IS NULL)")
	claim := newClaim()
	claim.NoTakeover = true
	_, err := s.Transact(t.Context(), claim, func(ctx context.Context) (store.Outcome, store.Decision, error) {
		sqlstore.OnRollback(ctx, func() { t.Error("OnRollback ran for a committed change") })
		return successOutcome(), store.Commit, errors.Join(deposit(ctx, sqlstore.DB(ctx, nil), "a"), execute("SET TRANSACTION READ ONLY")(ctx))
	})
	if !errors.Is(err, store.ErrUnknownOutcome) {
		t.Errorf("the first Transact() returned %v, want ErrUnknownOutcome", err)
	}
	s.SetSkew(2 * longTimeout)
	if rec, err := s.Transact(t.Context(), newAttempt(claim), depositMutation); err != nil || rec == nil || !rec.LeaseExpired || balance(t, s, "a") != 1 {
		t.Errorf("retried Transact() = %+v, %v with balance %d; want an expired lease and balance 1", rec, err, balance(t, s, "a"))
	}
}

// The store does not override a read-only default that an administrator has set.
func TestReadOnlyDatabaseErrorNamesSetting(t *testing.T) {
	t.Parallel()
	admin, dsn := databases[0].openMigrated(t)
	address, _ := url.Parse(dsn)
	mustExec(t, admin.Base(), "ALTER DATABASE "+address.Path[1:]+" SET default_transaction_read_only = on")
	_, err := open(t, dsn).Transact(t.Context(), newClaim(), emptyMutation)
	if err == nil || !strings.Contains(err.Error(), "transaction_read_only") || rowsOfStore(t, admin) != 0 {
		t.Errorf("Transact() error = %v with %d records, want an error naming transaction_read_only and no records",
			err, rowsOfStore(t, admin))
	}
}

// The store finds its table in a schema whose name looks like the arguments of a statement.
func TestQuestionMarkInSchema(t *testing.T) {
	onEachOf(t, []database{databases[0], driverNamed("pgx"), databases[1]}, func(t *testing.T, d database) {
		const suffix = `?key?now\?0?`
		dsn, leave := d.newDSN(t), "SET LOCAL search_path = public"
		admin := open(t, dsn).Base().DB
		if d.name == "mysql" {
			config, _ := mysql.ParseDSN(dsn)
			config.DBName += suffix
			dsn, leave = config.FormatDSN(), "USE information_schema"
			mustExec(t, admin, "CREATE DATABASE `"+config.DBName+"`")
		} else {
			dsn += "&search_path=" + url.QueryEscape(`"`+suffix+`"`)
			mustExec(t, admin, `CREATE SCHEMA "`+suffix+`"`)
		}
		s := d.open(t, dsn)
		mustMigrate(t, s)
		checkRoundTrip(t, s, execute(leave))
		s.SetSkew(3 * time.Hour)
		if n, err := s.PurgeExpired(t.Context(), 10); n != 4 || err != nil {
			t.Errorf("PurgeExpired() = %d, %v; want 4", n, err)
		}
	})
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
		t.Errorf("scanned %d rows, want fewer than %d", scanned, filler)
	}
}

// A session that reads uncommitted changes must not replay a record whose transaction can still be rolled back.
func TestNoReplayOfUncommittedRecord(t *testing.T) {
	t.Parallel()
	admin, dsn := databases[1].openMigrated(t)
	committed, running := newClaim(), newClaim()
	if _, err := admin.Transact(t.Context(), committed, emptyMutation); err != nil {
		t.Fatal(err)
	}
	mustReserve(t, admin, running)
	tx, err := admin.Base().BeginTx(t.Context(), &sql.TxOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer tx.Rollback()
	mustExec(t, tx, `UPDATE iceberg_idempotency_key_meta SET http_status = 200, finalized_at = created_at, response_headers = '{}',
		response_encoding = ?, response_summary = '{}', lease_expires_at = NULL WHERE idempotency_key = ?`, store.KindBody, running.Key)
	s := applicationMySQL().open(t, dsn+"?"+isolationVariable(t)+"="+url.QueryEscape("'READ-UNCOMMITTED'"))
	s.Base().SetMaxOpenConns(1)
	for _, key := range []string{committed.Key, running.Key} { // the first confirmation also covers the neighbouring records
		if rec, err := s.Load(t.Context(), key); err != nil || rec.Final() != (key == committed.Key) {
			t.Errorf("Load() = %+v, %v; want Final() = %t", rec, err, key == committed.Key)
		}
	}
	if n := countOf(t, s, "iceberg_idempotency_key_meta WHERE http_status = 200"); n != 2 {
		t.Errorf("the session sees %d final records, want 2: the store changed its isolation level", n)
	}
}

// A replica runs each logged statement with a timestamp in the past. That must not make a statement of the store fail.
func TestStatementsCanBeReplicated(t *testing.T) {
	t.Parallel()
	admin, dsn := databases[1].openMigrated(t)
	s := applicationMySQL().open(t, dsn+"?binlog_format=STATEMENT&timestamp=1000")
	checkRoundTrip(t, s, execute("SELECT 1"))
	if n := countOf(t, admin, "iceberg_idempotency_key_meta WHERE finalized_at = 1000000"); n != 4 {
		t.Errorf("%d records were written with the session's timestamp, want 4", n)
	}
}

// An attempt can seem lost, and then note that it commits before its record. A retry that has read the reservation
// earlier must not delete it.
func TestRetryRacesWithReadOnlyAfterChange(t *testing.T) {
	t.Parallel()
	s, _ := databases[0].openMigrated(t)
	createAccounts(t, s)
	claim := newClaim()
	claim.NoTakeover = true
	mustReserve(t, s, claim)
	mustExec(t, s.Base(), "UPDATE iceberg_idempotency_key_meta SET attempt = 0, lease_expires_at = 1")
	note, err := s.Base().BeginTx(t.Context(), &sql.TxOptions{})
	if err != nil {
		t.Fatal(err)
	}
	var retry sync.WaitGroup
	defer retry.Wait()
	defer note.Rollback()
	mustExec(t, note, "UPDATE iceberg_idempotency_key_meta SET attempt = 1")
	retry.Go(func() {
		if rec, err := s.Transact(t.Context(), newAttempt(claim), depositMutation); err != nil || rec == nil || !rec.LeaseExpired {
			t.Errorf("retried Transact() = %+v, %v; want a record with an expired lease", rec, err)
		}
	})
	testkit.Wait(t, "the retry's statement", func() bool {
		return countOf(t, s, "pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'") > 0
	})
	if err := note.Commit(); err != nil {
		t.Fatal(err)
	}
	if retry.Wait(); balance(t, s, "a") != 0 {
		t.Error("the retry ran the handler again")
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
				t.Errorf("transact(keyed=%t) = %v, want ErrRefused without ErrBusy", keyed, err)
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
				t.Error("SELECT FOR UPDATE NOWAIT succeeded, want a lock error")
			}
			return successOutcome(), store.Reject, nil
		})
		if rec, _ := s.Load(t.Context(), claim.Key); err != nil || runs != 1 || rec == nil || !rec.Final() {
			t.Errorf("got %d runs, record %+v, error %v; want 1 run and a final record", runs, rec, err)
		}
	})
}
