//go:build interop

package interop_test

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"testing"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/internal/faultproxy"
	"github.com/onceberg/onceberg/internal/testkit/interop"
	"github.com/onceberg/onceberg/internal/testkit/interop/report"
)

// setups are the columns of the outcome tables. Apache's server doesn't advertise keys.
var setups = [...]struct {
	subject  interop.Subject
	hasProxy bool
}{
	withoutKeys: {interop.Subject{Name: "apache", Start: startApacheWithDirs}, false},
	withKeys:    {interop.Subject{Name: "sqlite", Start: startOnSQLite}, false},
	withProxy:   {interop.Subject{Name: "proxy-sqlite", Start: startOnSQLite}, true},
}

const (
	withoutKeys = iota
	withKeys
	withProxy
)

// restartSetups are the setups in which the catalog also dies and restarts.
var restartSetups = []int{withKeys, withProxy}

// lostResponses are the faults that replace the response to an applied change.
var lostResponses = [...]struct {
	name  string
	fault faultproxy.Fault
}{
	disconnect: {"disconnect", faultproxy.DropRequest},
	retryAfter: {"503-retry-after", faultproxy.Respond(faultproxy.Response{
		Status: http.StatusServiceUnavailable, Header: http.Header{"Retry-After": {"1"}}, Body: []byte("The gateway has lost the catalog"),
	})},
}

const (
	disconnect = iota
	retryAfter
)

// expectation maps a kind of statement or sink to its outcome. Missing kinds fall back to the entry
// for others, and then to WrittenOnce.
type expectation map[string]conformance.Outcome

const others = "others"

func (e expectation) of(kind string) conformance.Outcome {
	return cmp.Or(e[kind], e[others], conformance.WrittenOnce)
}

const (
	succeeds     = conformance.WrittenOnce
	falseFailure = conformance.FailedAlthoughWritten
	unreadable   = conformance.Unreadable
)

type (
	outcomesBySetup [len(setups)]expectation
	outcomesByFault [len(lostResponses)]outcomesBySetup
)

// engineRow holds an engine's expected outcomes. docs_test.go checks the manual against them.
type engineRow struct {
	interop.Engine
	title string
	lacks []string // the kinds of statement that the engine doesn't support
	want  outcomesByFault
	// afterRestart holds the outcomes if the catalog dies before responding. Only restartSetups are
	// tested.
	afterRestart outcomesBySetup
}

func (e engineRow) statements() []statement {
	return slices.DeleteFunc(slices.Clone(statements), func(s statement) bool { return slices.Contains(e.lacks, s.kind) })
}

var (
	allFail = expectation{others: falseFailure}
	// The Java client retries DELETE requests even without a key.
	allButDropFail = expectation{others: falseFailure, "DROP TABLE": succeeds}
	// These are the outcomes if DuckDB resends a request without a key, as 1.5 does after every fault
	// and 2.0 after a broken connection. The server recognizes a retry only if it is a commit that
	// adds a snapshot or a table.
	duckDBOutcomes = outcomesBySetup{
		withoutKeys: {others: falseFailure, "INSERT": unreadable, "UPDATE": unreadable, "DELETE": unreadable, "CREATE TABLE AS": unreadable},
		withKeys:    {"CREATE SCHEMA": falseFailure, "ADD COLUMN": falseFailure, "RENAME": falseFailure, "DROP TABLE": falseFailure},
	}
)

var engineRows = []engineRow{
	{Engine: interop.Spark, title: "Spark with Iceberg 1.12", want: outcomesByFault{
		disconnect: {withoutKeys: allButDropFail},
		retryAfter: {withoutKeys: {
			others: falseFailure, "INSERT": succeeds, "DELETE": succeeds, "DROP TABLE": succeeds, "UPDATE": unreadable, "CREATE OR REPLACE": unreadable,
		}},
	}, afterRestart: outcomesBySetup{withKeys: allFail}},
	{Engine: interop.Trino, title: "Trino 483 with Iceberg 1.11", want: outcomesByFault{
		disconnect: {withoutKeys: allFail, withKeys: allButDropFail},
		retryAfter: {withoutKeys: {
			others: falseFailure, "INSERT": succeeds, "UPDATE": unreadable, "DELETE": unreadable, "CREATE OR REPLACE": unreadable,
		}},
	}, afterRestart: outcomesBySetup{withKeys: allFail}},
	{Engine: interop.DuckDB, title: "DuckDB 2.0", lacks: []string{"CREATE OR REPLACE"}, want: outcomesByFault{
		disconnect: duckDBOutcomes,
		retryAfter: {withoutKeys: allFail, withKeys: allFail},
	}, afterRestart: outcomesBySetup{withKeys: allFail}},
	{Engine: interop.OldDuckDB, title: "DuckDB 1.5", lacks: []string{"CREATE OR REPLACE"}, want: outcomesByFault{
		disconnect: duckDBOutcomes,
		retryAfter: duckDBOutcomes,
	}, afterRestart: outcomesBySetup{withKeys: duckDBOutcomes[withoutKeys]}},
	{Engine: interop.PyIceberg, title: "PyIceberg 0.12", want: outcomesByFault{
		disconnect: {withoutKeys: allFail, withKeys: allFail},
		retryAfter: {withoutKeys: allFail, withKeys: allFail},
	}, afterRestart: outcomesBySetup{withKeys: allFail}},
}

// TestLostResponses runs each kind of statement with each engine, and loses the response after the catalog has applied the change.
// In the subtests restart-*, the response is lost because the catalog dies. In two-nodes, DuckDB
// resends its commit to a node that didn't run it.
func TestLostResponses(t *testing.T) {
	for _, e := range engineRows {
		t.Run(e.Name, func(t *testing.T) {
			if e.Name == interop.Spark.Name || e.Name == interop.Trino.Name {
				interop.SkipIfShort(t)
			}
			if e.Name == interop.Trino.Name {
				t.Setenv("TRINO_URL", startTrino(t, ""))
			}
			engine := startSession(t, e.Engine)
			for i, setup := range setups {
				t.Run(setup.subject.Name, func(t *testing.T) { e.testLosses(t, engine, i) })
			}
			for _, i := range restartSetups {
				t.Run("restart-"+setups[i].subject.Name, func(t *testing.T) { e.testRestarts(t, engine, i) })
			}
			if e.Script() == interop.DuckDB.Script() {
				t.Run("two-nodes", func(t *testing.T) { testFailovers(t, engine) })
			}
		})
	}
}

// statementCase is a statement with a disturbance, and its expected outcome.
type statementCase struct {
	faultName   string
	statement   statement
	disturbance disturbance
	want        conformance.Outcome
}

// testLosses runs each statement with each fault of lostResponses.
func (e engineRow) testLosses(t *testing.T, engine *session, setup int) {
	var cases []statementCase
	for i, lost := range lostResponses {
		for _, s := range e.statements() {
			cases = append(cases, statementCase{lost.name, s, disturbance{fault: lost.fault}, e.want[i][setup].of(s.kind)})
		}
	}
	interop.RunSuite(t, setups[setup].subject, engine.suite(e.Name+"-statements", setup, cases))
}

// testRestarts kills the catalog after it has applied each statement.
func (e engineRow) testRestarts(t *testing.T, engine *session, setup int) {
	var catalog restartableCatalog
	var cases []statementCase
	for _, s := range e.statements() {
		cases = append(cases, statementCase{"restart", s, catalog.outage(setups[setup].hasProxy), e.afterRestart[setup].of(s.kind)})
	}
	interop.RunSuite(t, catalog.subject(setups[setup].subject.Name), engine.suite(e.Name+"-restarts", setup, cases))
}

// suite returns a suite with a test for each case.
func (s *session) suite(name string, setup int, cases []statementCase) interop.Suite {
	run := func(ctx context.Context, t *testing.T, r interop.Run) (tests []report.Test, err error) {
		path := newLossyPath(t, r.Server.URL, setups[setup].hasProxy)
		for i, c := range cases {
			got, detail, err := s.outcomeOf(ctx, c.statement, path, fmt.Sprint("case", i), c.disturbance)
			if err != nil {
				return tests, err
			}
			tests = append(tests, compareOutcome(t, c.faultName+": "+c.statement.kind, got, c.want, detail))
		}
		return tests, nil
	}
	return interop.Suite{Name: name, AtLeast: len(cases), Run: run}
}

// compareOutcome logs an outcome and returns a test result that passes if it is the expected one.
func compareOutcome(t *testing.T, name string, got, want conformance.Outcome, detail string) report.Test {
	t.Logf("%s: %s %.200q", name, got, detail)
	if got != want {
		return report.Test{Name: name, Outcome: report.Failed, Detail: fmt.Sprintf("%s, want %s: %s", got, want, detail)}
	}
	return report.Test{Name: name, Outcome: report.Passed}
}
