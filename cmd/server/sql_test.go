package main

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// databases maps each database type to a function that creates a database and returns its DSN.
var databases = map[string]func(*testing.T) string{
	"sqlite":   func(t *testing.T) string { return "sqlite:" + filepath.Join(t.TempDir(), "records.db") },
	"postgres": func(t *testing.T) string { return testdb.Postgres(t).Database(t) },
	"mysql":    func(t *testing.T) string { return testdb.MySQL(t).Database(t) },
}

// sqlArgs returns the arguments for a server with records in a separate database.
func sqlArgs(dsn string) []string {
	return []string{"--idempotency.enabled", sqlStore, "--idempotency.sql.dsn=" + dsn}
}

// TestSQLStore checks that a restarted server replays stored responses.
func TestSQLStore(t *testing.T) {
	t.Parallel()
	for name, database := range databases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			args := sqlArgs(database(t))
			if name != "sqlite" {
				migrateDatabase(t, args)
			}
			key := newKey(t)
			p := start(t, args...)
			first := p.createNamespace("a", key)
			p.expectReady()
			if code := p.stop(); code != exitOK {
				t.Fatalf("exit code %d, want 0\n%s", code, p.stderr)
			}
			p = start(t, args...)
			second := p.createNamespace("a", key)
			if first.status != 200 || second.status != 200 || second.text != first.text || second.header.Get("Idempotency-Replayed") != "true" {
				t.Errorf("request returned %d %s and its retry %d %v %s, want a replayed 200",
					first.status, first.text, second.status, second.header, second.text)
			}
		})
	}
}

// migrateDatabase checks that the server won't start on an empty database, then migrates it.
func migrateDatabase(t *testing.T, args []string) {
	t.Helper()
	if code, _, stderr := run(t, append(args, "--listen=127.0.0.1:0")...); code != exitFailure || !strings.Contains(stderr, "server migrate with the same --config") {
		t.Fatalf("start without tables: exit code %d, want a failure that suggests server migrate\n%s", code, stderr)
	}
	for range 2 {
		if code, stdout, stderr := run(t, append([]string{"migrate"}, args...)...); code != exitOK || stdout != "the tables are up to date\n" {
			t.Fatalf("migrate: exit code %d, want 0 and \"the tables are up to date\"\n%s%s", code, stdout, stderr)
		}
	}
}

// TestSharedDatabase checks that a restarted server has the tables and the stored responses if
// both are in one database.
func TestSharedDatabase(t *testing.T) {
	t.Parallel()
	for name, database := range databases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			args := []string{
				"--idempotency.enabled", "--idempotency.store-type=sql", "--catalog.dsn=" + database(t),
				"--catalog.warehouse=" + t.TempDir(),
			}
			if name != "sqlite" {
				migrateDatabase(t, args)
			}
			p, key := start(t, args...), newKey(t)
			p.createNamespace("a", newKey(t))
			create := func() httpResponse {
				return p.do(http.MethodPost, "/v1/namespaces/a/tables",
					`{"name":"t","schema":{"type":"struct","fields":[]}}`, "Idempotency-Key", key)
			}
			first := create()
			p.expectReady()
			if code := p.stop(); code != exitOK {
				t.Fatalf("exit code %d, want 0\n%s", code, p.stderr)
			}
			p = start(t, args...)
			second := create()
			if first.status != 200 || second.text != first.text || second.header.Get("Idempotency-Replayed") != "true" ||
				second.header.Get("ETag") == "" || second.header.Get("ETag") != first.header.Get("ETag") {
				t.Errorf("request returned %d %s and its retry %d %v %s, want a replayed 200 with the same ETag",
					first.status, first.text, second.status, second.header, second.text)
			}
			if a := p.do(http.MethodGet, "/v1/namespaces/a/tables/t", ""); a.status != 200 || a.text != first.text {
				t.Errorf("load returned %d %s, want 200 with the created table", a.status, a.text)
			}
		})
	}
}

// TestDamagedRecord checks that retrying against a corrupt record returns 500 and logs one line.
func TestDamagedRecord(t *testing.T) {
	t.Parallel()
	for name, response := range map[string]string{
		"NULL": "NULL", "empty": "x''", "cut": "substr(response_summary, 1, 20)", "not JSON": "x'3c68746d6c3e'",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dsn, key := databases["sqlite"](t), newKey(t)
			p := start(t, "--idempotency.enabled", "--catalog.dsn", dsn)
			if a := p.createNamespace("a", key); a.status != 200 {
				t.Fatalf("first create returned %d %s, want 200", a.status, a.text)
			}
			db, err := sqlstore.OpenDB(t.Context(), dsn, sqlstore.Options{})
			if err != nil {
				t.Fatal(err)
			}
			defer db.Close()
			if _, err := db.ExecContext(t.Context(), "UPDATE iceberg_idempotency_key_meta SET response_summary = "+response); err != nil {
				t.Fatal(err)
			}
			if a := p.createNamespace("a", key); !a.isServerError("InternalServerException", "its record cannot be replayed") || a.header.Get("Idempotency-Replayed") != "" {
				t.Errorf("retry returned %d %v %s, want InternalServerException and no replay", a.status, a.header, a.text)
			}
			if log := p.stderr.String(); strings.Count(log, "level=ERROR") != 1 || !strings.Contains(log, "key "+key[:8]) {
				t.Errorf("want one ERROR line that names the key; log:\n%s", log)
			}
		})
	}
}

// TestNewerTables checks that an older server works with the tables of a newer release, unless
// the migration's number excludes it.
func TestNewerTables(t *testing.T) {
	t.Parallel()
	for name, database := range databases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dsn := database(t)
			if code, _, stderr := run(t, "migrate", "--catalog.dsn="+dsn); code != exitOK {
				t.Fatalf("migrate: exit code %d, want 0\n%s", code, stderr)
			}
			db, err := sqlstore.OpenDB(t.Context(), dsn, sqlstore.Options{})
			if err != nil {
				t.Fatal(err)
			}
			defer db.Close()
			addMigration := func(number string) {
				_, err := db.ExecContext(t.Context(), "INSERT INTO iceberg_catalog_migrations (name, group_id) VALUES (?, 2)", number)
				if err != nil {
					t.Fatal(err)
				}
			}
			addMigration("0099")
			p := start(t, "--catalog.dsn="+dsn)
			p.expectReady()
			addMigration("0100")
			if a := p.do(http.MethodGet, "/readyz", ""); a.status != 503 {
				t.Errorf("GET /readyz returned %d %s, want 503", a.status, a.text)
			}
			for _, command := range []string{"serve", "migrate"} {
				code, _, stderr := run(t, command, "--listen=127.0.0.1:0", "--catalog.dsn="+dsn)
				if code != exitFailure || !strings.Contains(stderr, "a newer release has migrated the tables (migration 0100)") ||
					strings.Contains(stderr, "server migrate") {
					t.Errorf("%s: exit code %d, want a failure that blames a newer release and does not suggest migrating\n%s", command, code, stderr)
				}
			}
		})
	}
}

// TestPrintedMigrations checks that --print prints the SQL for the database without a
// connection.
func TestPrintedMigrations(t *testing.T) {
	t.Parallel()
	for dsn, columnType := range map[string]string{
		"postgres://u:s3cr3t@nowhere/x": "BYTEA", "mysql://u:s3cr3t@nowhere/x": "BLOB", "u:s3cr3t@tcp(nowhere)/x": "BLOB",
		"sqlite:none.db": "BLOB", ":memory:": "BLOB",
	} {
		code, stdout, stderr := run(t, "migrate", "--print", sqlStore, "--idempotency.sql.dsn", dsn)
		if code != exitOK || !strings.Contains(stdout, "iceberg_idempotency_key_meta") || !strings.Contains(strings.ToUpper(stdout), columnType) ||
			strings.Contains(stdout, "s3cr3t") {
			t.Errorf("%s: exit code %d, want 0 and the SQL without the secret\n%s%s", dsn, code, stderr, stdout)
		}
	}
}

// TestDatabaseOutage checks the probes and requests while the database of the records is down,
// and afterwards.
func TestDatabaseOutage(t *testing.T) {
	t.Parallel()
	database := testdb.NewPostgres(t)
	args := sqlArgs(database.Database(t))
	if code, _, stderr := run(t, append([]string{"migrate"}, args...)...); code != exitOK {
		t.Fatal(stderr)
	}
	p := start(t, args...)
	database.Stop(t)
	if a := p.do(http.MethodGet, "/readyz", ""); a.status != 503 || !strings.Contains(a.text, "store") {
		t.Errorf("GET /readyz returned %d %s, want 503 naming the store", a.status, a.text)
	}
	if a := p.do(http.MethodGet, "/healthz", ""); a.status != 200 || a.text != `{"status":"ok"}` {
		t.Errorf("GET /healthz returned %d %s, want 200 ok", a.status, a.text)
	}
	if a := p.createNamespace("a", newKey(t)); a.status != 503 || a.header.Get("Retry-After") == "" {
		t.Errorf("keyed create returned %d %v %s, want 503 with Retry-After", a.status, a.header, a.text)
	}
	if a := p.do(http.MethodGet, "/v1/namespaces", ""); a.status != 200 || a.text != `{"namespaces":[],"next-page-token":null}` {
		t.Errorf("list namespaces returned %d %s, want 200 and an empty list", a.status, a.text)
	}
	database.Start(t)
	p.expectReady()
	if a := p.createNamespace("a", newKey(t)); a.status != 200 {
		t.Errorf("create after the outage returned %d %s, want 200", a.status, a.text)
	}
	if log := p.stderr.String(); strings.Contains(log, "password") {
		t.Errorf("a DSN is in the log:\n%s", log)
	}
}

// TestReadOnlyDatabase checks requests and the readiness while the database refuses changes, as it does after a
// failover. Afterwards only new connections can write.
func TestReadOnlyDatabase(t *testing.T) {
	t.Parallel()
	dsn := testdb.Postgres(t).Database(t)
	args := []string{"--idempotency.enabled", "--catalog.dsn", dsn}
	if code, _, stderr := run(t, append([]string{"migrate"}, args...)...); code != exitOK {
		t.Fatal(stderr)
	}
	p := start(t, args...)
	db, err := sqlstore.OpenDB(t.Context(), dsn, sqlstore.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	setReadOnly := func(value string) {
		const statement = "DO $$ BEGIN EXECUTE format('ALTER DATABASE %I SET default_transaction_read_only = "
		if _, err := db.ExecContext(t.Context(), statement+value+"', current_database()); END $$"); err != nil {
			t.Fatal(err)
		}
	}
	setReadOnly("on")
	_, err = db.ExecContext(t.Context(), "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity "+
		"WHERE datname = current_database() AND pid <> pg_backend_pid()")
	if err != nil {
		t.Fatal(err)
	}
	for _, header := range [][]string{nil, {"Idempotency-Key", newKey(t)}} {
		a := p.do(http.MethodPost, "/v1/namespaces", `{"namespace":["a"]}`, header...)
		if a.status != 503 || a.header.Get("Retry-After") == "" {
			t.Errorf("request with header %v returned %d %v %s, want 503 with Retry-After", header, a.status, a.header, a.text)
		}
	}
	if a := p.do(http.MethodGet, "/readyz", ""); a.status != 503 {
		t.Errorf("GET /readyz returned %d %s, want 503", a.status, a.text)
	}
	if a := p.do(http.MethodGet, "/v1/namespaces", ""); a.status != 200 {
		t.Errorf("list namespaces returned %d %s, want 200", a.status, a.text)
	}
	setReadOnly("off")
	p.expectReady() // it must not use an old connection
	if a := p.createNamespace("a", newKey(t)); a.status != 200 {
		t.Errorf("create after the failover returned %d %s, want 200", a.status, a.text)
	}
}

// A node stays ready while requests wait for a lock and use all connections of its pool.
func TestReadyWithSaturatedPool(t *testing.T) {
	t.Parallel()
	const poolSize = 4                                        // for requests; heartbeats and probes have two more
	dsn := testdb.Postgres(t).Database(t) + "&lock_timeout=0" // the requests must wait until the test ends its lock
	args := []string{"--idempotency.enabled", "--catalog.dsn", dsn, "--catalog.max-pool-size", fmt.Sprint(poolSize + 2)}
	if code, _, stderr := run(t, append([]string{"migrate"}, args...)...); code != exitOK {
		t.Fatal(stderr)
	}
	p := start(t, args...)
	db, err := sqlstore.OpenDB(t.Context(), dsn, sqlstore.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	var writers sync.WaitGroup
	defer writers.Wait()
	lock, err := db.BeginTx(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Rollback()
	if _, err := lock.Exec("LOCK iceberg_namespaces IN SHARE MODE"); err != nil {
		t.Fatal(err)
	}
	for i := range 2 * poolSize {
		writers.Go(func() {
			// If the probe waited for the pool, the first requests would end with a statement timeout.
			if a := p.do(http.MethodPost, "/v1/namespaces", fmt.Sprintf(`{"namespace":["n%d"]}`, i)); a.status != 200 {
				t.Errorf("queued create returned %d %s, want 200", a.status, a.text)
			}
		})
	}
	testkit.Wait(t, "the saturation of the pool", func() bool {
		waiting, _ := db.NewSelect().Table("pg_stat_activity").Where("datname = current_database() AND wait_event_type = 'Lock'").Count(t.Context())
		return waiting >= poolSize
	})
	p.expectReady()
}
