//go:build interop

// Package interop_test runs real engines against the starter server. Run it with "make interop
// INTEROP=TestStarter".
package interop_test

import (
	"os"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/interop"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

func TestMain(m *testing.M) { os.Exit(interop.Main(m, "starter")) }

// Everyday use of the starter server, which supports neither scan planning nor purging.
var (
	everydayPyIceberg = interop.Suite{Name: "pyiceberg", AtLeast: 24, Run: interop.PyIcebergTests(
		"-k=not (login or planning or plans or purge)")}
	everydayDuckDB = interop.Suite{Name: "duckdb", AtLeast: 14, Run: interop.Pytest("engines", interop.DuckDB.Requirements, "test_duckdb_everyday.py")}
)

// TestStarter creates a server with "gen init", and uses it with real engines.
func TestStarter(t *testing.T) {
	project := t.TempDir()
	runShell(t, interop.Root, `go run ./cmd/gen init --dir "$1"`, project)
	binary := testproc.Build(t, project, ".")
	starter := func(name string, flags ...string) interop.Subject {
		return interop.Subject{Name: name, Dots: true, Start: func(t *testing.T, r interop.Run) interop.Server {
			return interop.Server{URL: r.Serve(t, binary, append(flags, "-listen", "127.0.0.1:0", "-folder", t.TempDir())...)}
		}}
	}
	t.Run("postgres", func(t *testing.T) {
		dsn := testdb.Postgres(t).Database(t)
		runShell(t, project, `CATALOG_TEST_DSN="$1" go test -vet=off -count=1 ./...`, dsn) // TestStarterManual vets the code
		interop.RunSuite(t, starter("starter-postgres", "-dsn", dsn), everydayPyIceberg)
	})
	t.Run("duckdb", func(t *testing.T) { interop.RunSuite(t, starter("starter"), everydayDuckDB) })
	t.Run("lost", func(t *testing.T) {
		e := interop.OldDuckDB // it resends after the most faults, with the outcomes of cmd/server
		e.SecondAppend = false
		e.RunConform(t, starter("starter"))
	})
	java := starter("starter", "-locations", "/tmp:"+os.TempDir()) // the kit chooses these locations
	for _, suite := range interop.JavaSuites() {
		t.Run(suite.Name, func(t *testing.T) { interop.RunSuite(t, java, suite) })
	}
}

// runShell runs commands in dir with GOWORK=off, passing args as $1, $2 and so on.
func runShell(t *testing.T, dir, commands string, args ...string) {
	t.Helper()
	cmd := interop.Command(t.Context(), dir, "sh", append([]string{"-ec", commands, "sh"}, args...)...)
	cmd.Env = append(cmd.Environ(), "GOWORK=off")
	if text, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("running %q: %v\n%s", commands, err, text)
	}
}
