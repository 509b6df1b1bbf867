//go:build interop

package interop_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/interop"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

func subjects() []interop.Subject {
	if *given != "" {
		return []interop.Subject{{Name: "given", Dots: true, Start: func(*testing.T, interop.Run) interop.Server { return interop.Server{URL: *given} }}}
	}
	return []interop.Subject{
		{Name: "sqlite", Dots: true, InProgress: "503", Logins: true, Start: startOnSQLite},
		{Name: "postgres", Dots: true, InProgress: "503", Logins: true, Start: startOnPostgres},
		apache,
	}
}

func startOnSQLite(t *testing.T, r interop.Run) interop.Server {
	file := filepath.Join(t.TempDir(), "catalog.db")
	return interop.Server{URL: startOnceberg(t, r, "sqlite:"+file), Hold: interop.SQLiteLocker(file)}
}

func startOnPostgres(t *testing.T, r interop.Run) interop.Server {
	dsn := testdb.Postgres(t).Database(t)
	// Requests must wait for as long as a test holds its lock.
	return interop.Server{URL: startOnceberg(t, r, dsn+"&lock_timeout=0"), Hold: interop.PostgresLocker(dsn)}
}

var buildServer = testproc.Program("server")

// startOnceberg starts our server with one database for the catalog and the records. It returns the
// URL of a proxy that validates traffic against the Iceberg spec.
func startOnceberg(t *testing.T, r interop.Run, dsn string) string {
	t.Helper()
	return r.Serve(t, buildServer(t), prepareOnceberg(t, r, dsn)...)
}

// prepareOnceberg migrates the database and returns the arguments that start our server on it.
func prepareOnceberg(t *testing.T, r interop.Run, dsn string) []string {
	t.Helper()
	binary := buildServer(t)
	waitTimeout := "PT1M"
	if r.Subject.InProgress == "503" {
		waitTimeout = "PT0.5S"
	}
	settings := []string{
		"--listen", "127.0.0.1:0",
		"--catalog.dsn", dsn,
		"--catalog.warehouse", "file://" + t.TempDir(),
		"--catalog.warehouses", interop.Warehouse,
		"--catalog.locations", "*", // some tests choose the location of a table
		"--idempotency.enabled",
		"--idempotency.store-type", "sql",
		"--idempotency.wait-timeout", waitTimeout,
	}
	settings = append(settings, r.Settings...)
	migrate := interop.Command(t.Context(), r.Dir, binary, append([]string{"migrate"}, settings...)...)
	migrate.Env = append(os.Environ(), r.Env...)
	if err := interop.RunToFile(migrate, filepath.Join(r.Dir, "migrate.log")); err != nil {
		t.Fatal(err)
	}
	return append([]string{"serve"}, settings...)
}

// apache is the server that Apache tests its own clients against. It uses the Java library's JDBC
// catalog.
var apache = interop.Subject{
	Name:  "apache",
	Start: interop.StartApache,
	// It accepts keys without advertising a lifetime, and retries wait.
	Advertise:  "PT30M",
	InProgress: "wait",
	KnownFailures: map[string]map[string]string{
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
