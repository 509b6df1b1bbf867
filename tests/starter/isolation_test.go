package starter

import (
	"fmt"
	"net/url"
	"os/exec"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
	"github.com/onceberg/onceberg/store/sqlstore"
)

func TestHeavyStarterRejectsRepeatableRead(t *testing.T) {
	t.Parallel()
	binary := testproc.Build(t, root, "./examples/catalog")
	postgres := testdb.NewPostgres(t)
	const (
		forDatabase = "ALTER DATABASE %s"
		forRole     = "ALTER ROLE CURRENT_USER IN DATABASE %s"
		inDSN       = "&default_transaction_isolation="
	)
	for name, test := range map[string]struct {
		alter, parameters string // alter is set to repeatable read
		starts            bool
	}{
		"database":                 {alter: forDatabase},
		"role":                     {alter: forRole},
		"DSN":                      {parameters: inDSN + "repeatable%20read"},
		"options in the DSN":       {parameters: "&options=-c%20default_transaction_isolation%3DREPEATABLE%5C%20READ"},
		"DSN overrides the others": {alter: forRole, parameters: inDSN + "read%20committed", starts: true},
		"serializable":             {parameters: inDSN + "serializable", starts: true},
	} {
		t.Run(name, func(t *testing.T) {
			dsn := postgres.Database(t)
			if test.alter != "" {
				alterDatabase(t, dsn, test.alter+" SET default_transaction_isolation = 'repeatable read'")
			}
			process, err := testproc.Start(exec.Command(binary, "-listen", "127.0.0.1:0", "-folder", t.TempDir(), "-dsn", dsn+test.parameters))
			if err != nil {
				t.Fatal(err)
			}
			defer process.Kill()

			address, err := process.WaitForURL(t.Context())
			switch logged := process.Log.String(); {
			case test.starts != (err == nil):
				t.Errorf("started: %t, want %t; log:\n%s", err == nil, test.starts, logged)
			case test.starts:
				checkRetries(t, address)
			case !strings.Contains(logged, "repeatable read") || !strings.Contains(logged, "default_transaction_isolation=read%20committed"):
				t.Errorf("the error doesn't name the level and the fix:\n%s", logged)
			}
		})
	}
}

func TestHeavyStarterChecksEncoding(t *testing.T) {
	t.Parallel()
	binary := testproc.Build(t, root, "./examples/catalog")
	postgres := testdb.NewPostgres(t)
	for name, test := range map[string]struct {
		encoding           string
		hasCatalog, starts bool
	}{
		"new LATIN1":      {encoding: "LATIN1"},
		"existing LATIN1": {encoding: "LATIN1", hasCatalog: true, starts: true},
		"new SQL_ASCII":   {encoding: "SQL_ASCII", starts: true},
	} {
		t.Run(name, func(t *testing.T) {
			dsn := postgres.EncodedDatabase(t, test.encoding)
			if test.hasCatalog {
				alterDatabase(t, dsn, "CREATE TABLE %s.public.namespaces (name VARCHAR PRIMARY KEY, properties JSONB)")
			}
			process, err := testproc.Start(exec.Command(binary, "-listen", "127.0.0.1:0", "-folder", t.TempDir(), "-dsn", dsn))
			if err != nil {
				t.Fatal(err)
			}
			defer process.Kill()

			address, err := process.WaitForURL(t.Context())
			switch logged := process.Log.String(); {
			case test.starts != (err == nil):
				t.Errorf("started: %t, want %t; log:\n%s", err == nil, test.starts, logged)
			case test.starts:
				checkRetries(t, address)
			case !strings.Contains(logged, "encoding is "+test.encoding):
				t.Errorf("the error doesn't name the encoding:\n%s", logged)
			}
		})
	}
}

// alterDatabase runs a statement in which %s stands for the name of dsn's database.
func alterDatabase(t *testing.T, dsn, statement string) {
	t.Helper()
	parsed, err := url.Parse(dsn)
	if err != nil {
		t.Fatal(err)
	}
	db, err := sqlstore.OpenDB(t.Context(), dsn, sqlstore.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if _, err := db.ExecContext(t.Context(), fmt.Sprintf(statement, strings.TrimPrefix(parsed.Path, "/"))); err != nil {
		t.Fatal(err)
	}
}
