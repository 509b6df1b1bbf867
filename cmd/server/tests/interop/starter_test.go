//go:build interop

package interop

import (
	"os"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// Everyday use of the server of "gen init". It has neither scan planning nor purge.
var (
	everydayPyIceberg = suite{name: "pyiceberg", atLeast: 24, run: pyiceberg(
		"-k=not (login or planning or plans or purge)")}
	everydayDuckDB = suite{name: "duckdb", atLeast: 9, run: pytest("engines", duckDB.requirements, "test_duckdb_everyday.py")}
)

// TestStarter creates a server with "gen init", and uses it with real engines.
func TestStarter(t *testing.T) {
	project := t.TempDir()
	runShell(t, root, `go run ./cmd/gen init --dir "$1"`, project)
	program := testproc.Build(t, project, ".")
	starter := func(name string, flags ...string) subject {
		return subject{name: name, dots: true, start: func(t *testing.T, r run) server {
			return server{url: r.serve(t, program, append(flags, "-listen", "127.0.0.1:0", "-folder", t.TempDir())...)}
		}}
	}
	t.Run("postgres", func(t *testing.T) {
		dsn := testdb.Postgres(t).Database(t)
		runShell(t, project, `CATALOG_TEST_DSN="$1" go test -count=1 ./...`, dsn)
		runSuite(t, starter("starter-postgres", "-dsn", dsn), everydayPyIceberg)
	})
	t.Run("duckdb", func(t *testing.T) { runSuite(t, starter("starter"), everydayDuckDB) })
	t.Run("lost", func(t *testing.T) {
		e := duckDB // with the outcomes of cmd/server
		e.secondAppend = false
		e.runConform(t, starter("starter"))
	})
	java := starter("starter", "-locations", "/tmp:"+os.TempDir()) // the kit chooses these locations
	for _, suite := range suites(java) {
		if strings.HasPrefix(suite.name, "kit-") || suite.name == "java-lost" {
			t.Run(suite.name, func(t *testing.T) { runSuite(t, java, suite) })
		}
	}
}

// runShell runs commands in a folder, without go.work. The arguments are $1, $2 and so on.
func runShell(t *testing.T, folder, commands string, args ...string) {
	t.Helper()
	cmd := command(t.Context(), folder, "sh", append([]string{"-ec", commands, "sh"}, args...)...)
	cmd.Env = append(cmd.Environ(), "GOWORK=off")
	if text, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", commands, err, text)
	}
}
