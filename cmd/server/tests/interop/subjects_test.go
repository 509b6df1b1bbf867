//go:build interop

package interop

import (
	"path/filepath"
	"testing"
	"time"

	apacheserver "github.com/onceberg/onceberg/internal/testkit/apache"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// server is a running server.
type server struct {
	url string
	// hold locks the server's database, so that changes of the catalog wait. Nil if that is impossible.
	hold locker
}

// subject is a kind of server to test.
type subject struct {
	name string
	// start starts a new server. It ends with the test.
	start func(*testing.T, run) server
	// dots is true if names may contain dots.
	dots bool
	// advertise is the lifetime of keys that the tests add to the configuration of the server. Empty if the
	// server advertises a lifetime itself.
	advertise string
	// inProgress is the status of a retry while the first attempt runs, or "wait" if the response
	// comes after the attempt. It is empty if the tests cannot hold an attempt.
	inProgress string
	// logins is true if the server supports authentication.
	logins bool
	// knownFailures contains the reason for each known failure, by suite and test.
	knownFailures map[string]map[string]string
}

// warehouse is the name that clients send.
const warehouse = "warehouse"

func subjects() []subject {
	if *given != "" {
		return []subject{{name: "given", dots: true, start: func(*testing.T, run) server { return server{url: *given} }}}
	}
	return []subject{
		{name: "sqlite", dots: true, inProgress: "503", logins: true, start: startOnSQLite},
		{name: "postgres", dots: true, inProgress: "503", logins: true, start: startOnPostgres},
		apache,
	}
}

func startOnSQLite(t *testing.T, r run) server {
	file := filepath.Join(t.TempDir(), "catalog.db")
	return server{url: startOnceberg(t, r, "sqlite:"+file), hold: sqliteLocker(file)}
}

func startOnPostgres(t *testing.T, r run) server {
	dsn := testdb.Postgres(t).Database(t)
	return server{url: startOnceberg(t, r, dsn), hold: postgresLocker(dsn)}
}

var buildServer = testproc.Program("server")

// startOnceberg starts our server with one database for the catalog and the records. It returns the
// URL of a proxy that checks requests and responses against Iceberg's spec.
func startOnceberg(t *testing.T, r run, dsn string) string {
	t.Helper()
	binary := buildServer(t)
	settings := []string{
		"--listen", "127.0.0.1:0",
		"--catalog.dsn", dsn,
		"--catalog.warehouse", "file://" + t.TempDir(),
		"--catalog.warehouses", warehouse,
		"--catalog.locations", "*", // some tests choose the location of a table
		"--idempotency.enabled",
		"--idempotency.store-type", "sql",
		// Shorter than by default, to save time.
		"--idempotency.wait-timeout", "PT0.5S",
	}
	settings = append(settings, r.settings...)
	migrate := command(t.Context(), r.dir, binary, append([]string{"migrate"}, settings...)...)
	if err := runToFile(migrate, filepath.Join(r.dir, "migrate.log")); err != nil {
		t.Fatal(err)
	}
	return r.serve(t, binary, append([]string{"serve"}, settings...)...)
}

// apache is the server with which Apache tests its own clients. It uses the JDBC catalog of the Java
// library.
var apache = subject{
	name:  "apache",
	start: startApache,
	// It accepts keys without advertising a lifetime, and retries wait.
	advertise:  "PT30M",
	inProgress: "wait",
	knownFailures: map[string]map[string]string{
		"kit-catalog": {
			"tableCreationWithoutNamespace": "the message of its JDBC catalog differs",
			"testNamespaceWithDot":          "its JDBC catalog separates levels by dots",
			"testTableNameWithDot":          "its JDBC catalog separates levels by dots",
		},
		"kit-more": {
			"testNamespaceWithSlash": "its servlet container refuses encoded slashes",
			"testTableNameWithSlash": "its servlet container refuses encoded slashes",
		},
		"java-lost": {
			"mutationWithLostResponseSucceeds: registerView": "it executes it again",
		},
		"java-plans": {
			"invalidFilterIsRefused":     "it responds 500 to an invalid literal",
			"snapshotRangeHasEqualTasks": "it includes the start of a range",
		},
		"pyiceberg": {
			"test_names_with_percent_signs": "its servlet container refuses encoded percent signs and slashes",
			"test_invalid_filter":           "it responds 500 to an invalid literal",
		},
	},
}

func startApache(t *testing.T, r run) server {
	t.Helper()
	java, err := prepareJava()
	if err != nil {
		t.Fatal(err)
	}
	s := apacheserver.Start(t, java, 30*time.Second)
	r.keepLog(t, s.Process)
	return server{url: s.URL, hold: sqliteLocker(s.Database)}
}
