// Package deployments runs the conformance suite against cmd/server in each supported deployment.
//
// Deployments differ in database, idempotency mode and number of servers. In each one, all requests
// and responses must also conform to the Iceberg spec.
package deployments

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(800) // the heap is small, so the collector would run very often
	os.Unsetenv("GOGC")     // let the servers pick their own value, higher than the Makefile's
	goleak.VerifyTestMain(testproc.Main(testdb.Main(m)))
}

// deployment is a way to run cmd/server.
type deployment struct {
	database func(*testing.T) string
	mode     mode
	servers  int
}

// mode says where the server stores the idempotency records.
type mode string

const (
	inMemory      mode = "in memory"
	transactional mode = "transactional" // in the catalog's database
	twoPhase      mode = "two-phase"     // in another database
)

func sqlite(t *testing.T) string   { return "sqlite:" + filepath.Join(t.TempDir(), "catalog.db") }
func postgres(t *testing.T) string { return testdb.Postgres(t).Database(t) }
func mysql(t *testing.T) string    { return testdb.MySQL(t).Database(t) }
func mariadb(t *testing.T) string  { return testdb.MariaDB(t).Database(t) }

// TestDeployments runs the suite against each deployment. All cases must pass, except those
// that the suite cannot run against any server.
func TestDeployments(t *testing.T) {
	t.Parallel()
	testkit.SkipIfShort(t, "runs whole conformance suites")
	for name, d := range map[string]deployment{
		"sqlite, in memory":                      {sqlite, inMemory, 1},
		"sqlite, transactional":                  {sqlite, transactional, 1},
		"sqlite, two-phase":                      {sqlite, twoPhase, 1},
		"postgres, in memory":                    {postgres, inMemory, 1},
		"postgres, transactional":                {postgres, transactional, 1},
		"postgres, two-phase":                    {postgres, twoPhase, 1},
		"mysql, transactional":                   {mysql, transactional, 1},
		"mariadb, transactional":                 {mariadb, transactional, 1},
		"mariadb, two-phase":                     {mariadb, twoPhase, 1},
		"postgres, transactional, three servers": {postgres, transactional, 3},
		"postgres, two-phase, three servers":     {postgres, twoPhase, 3},
		"mysql, two-phase, three servers":        {mysql, twoPhase, 3},
		"mariadb, transactional, three servers":  {mariadb, transactional, 3},
		"mariadb, two-phase, three servers":      {mariadb, twoPhase, 3},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			report := run(t, d.start(t), conformance.Options{Strict: true, Only: selectCases(name)})
			t.Logf("%+v in %v", report.Summary(), report.Duration)
			for _, r := range report.Results {
				canSkip := r.Operation == "fetchScanTasks" || slices.Contains(skipped[r.Case], r.Operation)
				if operations, isLimited := tested[r.Case]; isLimited {
					canSkip = !slices.Contains(operations, r.Operation)
				}
				if r.Status != conformance.Pass && (r.Status != conformance.Skipped || !canSkip) {
					t.Errorf("case did not pass: %s", describe(r))
				}
				if strings.Contains(r.Finding, "not tested with") {
					t.Errorf("case was only partly tested: %s", describe(r))
				}
			}
			if len(report.Leftovers) > 0 || report.Interrupted {
				t.Errorf("got leftovers %q and interrupted = %v, want neither", report.Leftovers, report.Interrupted)
			}
		})
	}
}

// selectCases returns the cases to run for a deployment. Cases with an event before the retry need
// many requests, so only one deployment per mode runs them for all operations. The others run them
// only for commits.
func selectCases(deployment string) []string {
	if slices.Contains([]string{"sqlite, in memory", "sqlite, transactional", "postgres, two-phase, three servers"}, deployment) {
		return nil // all cases
	}
	only := []string{"updateTable"}
	for _, c := range conformance.Cases() {
		if !slices.Contains([]string{"many-commits", "later-commit", "renamed", "dropped", "recreated", "new-token", "late-retry"}, c.ID) {
			only = append(only, "*/"+c.ID)
		}
	}
	return only
}

// TestCatalog runs the catalog suite on each database. With three servers, concurrent requests
// reach different ones.
func TestCatalog(t *testing.T) {
	t.Parallel()
	testkit.SkipIfShort(t, "runs whole conformance suites")
	for name, d := range map[string]deployment{
		"sqlite": {sqlite, transactional, 1}, "postgres": {postgres, transactional, 3},
		"mysql": {mysql, transactional, 3}, "mariadb": {mariadb, twoPhase, 3},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			report, err := conformance.RunCatalog(t.Context(), conformance.Target{URL: d.start(t), Token: token}, conformance.Options{Strict: true})
			if err != nil {
				t.Fatal(err)
			}
			t.Logf("%+v in %v: %v", report.Summary(), report.Duration, report.Grades())
			for _, r := range report.Results {
				// The server has no functions.
				excused := strings.Contains(r.Operation, "Function")
				if r.Status != conformance.Pass && !excused {
					t.Errorf("case did not pass: %s", describe(r))
				}
			}
			if len(report.Leftovers) > 0 {
				t.Errorf("leftovers = %q, want none", report.Leftovers)
			}
		})
	}
}

// tested maps each case that applies to few operations to those operations.
var tested = map[string][]string{
	"large-table":        {"updateTable"},
	"later-etag":         {"createTable", "registerTable", "updateTable"},
	"vended-credentials": nil, // a local warehouse needs none; package storage tests them
}

// skipped maps each case to the operations for which the suite skips it. All cases are skipped for
// fetchScanTasks.
var skipped = map[string][]string{
	"lifetime-end":    {conformance.ServerWide}, // see TestLifetime
	"without-key":     {"planTableScan", "cancelPlanning"},
	"undone":          {"planTableScan", "cancelPlanning"},
	"other-principal": {"planTableScan", "cancelPlanning"},
	"refusal":         {"cancelPlanning"},
	"partial-effect":  {"cancelPlanning"},
	"other-resource":  {"createNamespace", "renameTable", "commitTransaction", "renameView"},
	"other-body":      {"dropNamespace", "unregisterTable", "dropView", "cancelPlanning"},
	"forms":           {"planTableScan", "cancelPlanning", "unregisterTable", "createView", "dropView", "registerView"},
	"renamed":         {"createNamespace", "dropNamespace", "updateProperties"},
	"no-change": {
		"createNamespace", "dropNamespace", "createTable", "planTableScan", "cancelPlanning", "dropTable", "unregisterTable", "renameTable",
		"createView", "dropView", "renameView", "registerView",
	},
	"other-refusal": {
		"createNamespace", "updateProperties", "planTableScan", "cancelPlanning", "registerTable", "dropTable", "unregisterTable",
		"replaceView", "dropView", "registerView",
	},
	"etag": {
		"createNamespace", "dropNamespace", "updateProperties", "planTableScan", "cancelPlanning", "dropTable",
		"unregisterTable", "renameTable", "commitTransaction", "createView", "replaceView", "dropView", "renameView",
		"registerView",
	},
}

func run(t *testing.T, url string, options conformance.Options) *conformance.Report {
	t.Helper()
	target := conformance.Target{URL: url, Token: token, SecondToken: otherToken}
	target.OAuth = &conformance.OAuth{ClientID: clientID, ClientSecret: clientSecret}
	options.Pause = time.Millisecond
	report, err := conformance.Run(t.Context(), target, options)
	if err != nil {
		t.Fatal(err)
	}
	return report
}

// describe formats a result with its requests.
func describe(r conformance.Result) string {
	var text strings.Builder
	fmt.Fprintf(&text, "%s/%s (%s): %s: %s", r.Operation, r.Case, r.Level, r.Status, r.Finding)
	for _, e := range r.Exchanges {
		text.WriteString("\n    " + e.String())
	}
	return text.String()
}

// Keys are valid until the end of their lifetime.
func TestLifetime(t *testing.T) {
	t.Parallel()
	for _, m := range []mode{inMemory, transactional} {
		t.Run(string(m), func(t *testing.T) {
			t.Parallel()
			// The server replays a retry until the end of the grace. So a stall that delays the retry beyond the lifetime does
			// not change the result. All other limits are as long as the time limit of make conform.
			url := deployment{sqlite, m, 1}.start(t, "--idempotency.key-lifetime", "PT8S", "--idempotency.cleanup-interval", "PT1S",
				"--idempotency.grace", "PT1H", "--idempotency.lease", "PT1H", "--idempotency.execution-timeout", "PT1H")
			report := run(t, url, conformance.Options{
				Only: []string{"server/lifetime*"}, LifetimeWait: 8 * time.Second, Timeout: time.Hour, RetryTimeout: time.Hour,
			})
			if report.Summary().Pass != 3 || report.Lifetime != "PT8S" {
				t.Errorf("got lifetime %s and results %+v, want PT8S and 3 passed cases", report.Lifetime, report.Results)
			}
		})
	}
}

// Several servers that keep their records in memory fail. This shows that the suite reaches
// all servers of a deployment.
func TestServersWithSeparateRecords(t *testing.T) {
	t.Parallel()
	url := deployment{postgres, inMemory, 3}.start(t)
	report := run(t, url, conformance.Options{Only: []string{"createTable/replay", "updateTable/concurrent"}, Parallel: 1})
	for _, r := range report.Results {
		if !r.FailsRun() {
			t.Errorf("case %s/%s has status %s, want it to fail the run", r.Operation, r.Case, r.Status)
		}
	}
}
