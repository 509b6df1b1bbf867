//go:build interop

// Package interop_test runs the test suites of several Iceberg clients against real servers and
// prints a table of results. The suites are:
//
//   - Apache's REST Compatibility Kit, for tables and views;
//   - Java client tests that lose responses, retry in-flight requests, and compare server-side with
//     client-side scan planning (java);
//   - PyIceberg (python) and iceberg-go (gocatalog) tests;
//   - logins with all three clients, through the server's token endpoint and through an identity
//     provider;
//   - Java 1.12 and DuckDB under faults, against a plain Echo server with the manual's Protect
//     snippet (TestProtect);
//   - Java 1.6 during a database outage (TestOldJava);
//   - SQL statements with DuckDB 2.0 and 1.5, Spark and Trino, and "conform engine" with those and
//     PyIceberg (engines);
//   - each kind of statement in those four engines with a lost response (TestLostResponses).
//
// The java, python and engines directories are in tests/clients.
//
// The servers are cmd/server on SQLite and on PostgreSQL, with Apache's RESTCatalogServer as the
// reference. Known failures of Apache's server are listed with their reasons. An unexpected skip is
// an error, and so is a known failure that passes.
//
// Package specwatch validates our server's requests and responses against the Iceberg spec.
//
//	go test -tags interop -v -count=1 -timeout 60m ./cmd/server/tests/interop
//	go test -tags interop -v -count=1 ./cmd/server/tests/interop -run 'TestInterop/postgres/java-lost'
//	go test -tags interop -v -count=1 ./cmd/server/tests/interop -url http://127.0.0.1:8181 -run TestInterop/given
//
// The tests need Java 25 with Maven, and Python 3.14. Spark also needs Java 17 or 21, which
// scripts/deps finds or installs. The first run downloads packages. Logs and reports go to the -out
// directory, bin/interop by default.
package interop_test

import (
	"flag"
	"os"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/interop"
)

var given = flag.String("url", "", "URL of a running server, which becomes the subject \"given\"")

func TestMain(m *testing.M) { os.Exit(interop.Main(m, "server")) }

// TestInterop runs every suite on every subject. Each suite gets a new server.
func TestInterop(t *testing.T) {
	t.Parallel()
	for _, subject := range subjects() {
		t.Run(subject.Name, func(t *testing.T) {
			t.Parallel()
			if subject.Name == apache.Name { // this subject shows the faults of Apache's kits, not ours
				interop.SkipIfShort(t)
			}
			for _, suite := range suites(subject) {
				t.Run(suite.Name, func(t *testing.T) {
					if *given == "" { // the suites would share the given server
						t.Parallel()
					}
					patient := subject
					if subject.InProgress != "" && suite.Name != runningSuite {
						patient.InProgress = "wait"
					}
					interop.RunSuite(t, patient, suite)
				})
			}
		})
	}
}

// runningSuite is the only suite in which our server gives up waiting for a first attempt. Doing so
// in the others would make the response to a concurrent duplicate depend on machine speed.
const runningSuite = "java-running"

func suites(s interop.Subject) []interop.Suite {
	all := append(interop.JavaSuites(), []interop.Suite{
		{Name: "java-plans", AtLeast: 51, Run: interop.JavaTests("PlanningTest")},
		{Name: "pyiceberg", AtLeast: 29, Run: interop.PyIcebergTests("--ignore=test_login.py")},
		{Name: "iceberg-go", AtLeast: 33, Run: icebergGo("-skip=TestLogin")},
	}...)
	if s.InProgress != "" {
		all = append(all, interop.Suite{Name: runningSuite, AtLeast: 2, Run: interop.JavaTests("InProgressTest")})
	}
	if s.Logins {
		all = append(all,
			interop.Suite{Name: "java-login", AtLeast: 17, Run: runJavaLogins},
			interop.Suite{Name: "java-rules", AtLeast: 4, Run: runJavaDocumentedRules},
			interop.Suite{Name: "pyiceberg-login", AtLeast: 9, Run: withLogins(interop.PyIcebergTests("test_login.py"))},
			interop.Suite{Name: "iceberg-go-login", AtLeast: 8, Run: withLogins(icebergGo("-run=TestLogin"))})
	}
	return all
}
