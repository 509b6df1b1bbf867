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

// setups are the columns of the README's table. Apache's server advertises no keys.
var setups = [...]struct {
	subject  interop.Subject
	hasProxy bool
}{
	withoutKeys: {interop.Subject{Name: "apache", Start: startApacheWithFolders}, false},
	withKeys:    {interop.Subject{Name: "sqlite", Start: startOnSQLite}, false},
	withProxy:   {interop.Subject{Name: "proxy-sqlite", Start: startOnSQLite}, true},
}

const (
	withoutKeys = iota
	withKeys
	withProxy
)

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

// expectation has the outcomes by the kind of statement. The default is the entry for others, and then WrittenOnce.
type expectation map[string]conformance.Outcome

const others = "others"

func (e expectation) of(s statement) conformance.Outcome {
	return cmp.Or(e[s.kind], e[others], conformance.WrittenOnce)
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

// engineRow has the expected outcomes of an engine. TestDocumentedOutcomes compares the README and the manual with them.
type engineRow struct {
	interop.Engine
	title string
	lacks []string // the kinds of statement that the engine does not have
	want  outcomesByFault
}

func (e engineRow) statements() []statement {
	return slices.DeleteFunc(slices.Clone(statements), func(s statement) bool { return slices.Contains(e.lacks, s.kind) })
}

var (
	allFail = expectation{others: falseFailure}
	// Java's client repeats a DELETE request without a key too.
	allButDropFail = expectation{others: falseFailure, "DROP TABLE": succeeds}
	// DuckDB repeats each request without a key, whatever the fault. The server recognises only a commit that adds a snapshot or a table.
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
	}},
	{Engine: interop.Trino, title: "Trino 483 with Iceberg 1.11", want: outcomesByFault{
		disconnect: {withoutKeys: allFail, withKeys: allButDropFail},
		retryAfter: {withoutKeys: {
			others: falseFailure, "INSERT": succeeds, "UPDATE": unreadable, "DELETE": unreadable, "CREATE OR REPLACE": unreadable,
		}},
	}},
	{Engine: interop.DuckDB, title: "DuckDB 1.5", lacks: []string{"CREATE OR REPLACE"}, want: outcomesByFault{
		disconnect: duckDBOutcomes,
		retryAfter: duckDBOutcomes,
	}},
	{Engine: interop.PyIceberg, title: "PyIceberg 0.12", want: outcomesByFault{
		disconnect: {withoutKeys: allFail, withKeys: allFail},
		retryAfter: {withoutKeys: allFail, withKeys: allFail},
	}},
}

// TestLostResponses runs each kind of statement with each engine, and loses the response after the catalog has applied the change.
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
				t.Run(setup.subject.Name, func(t *testing.T) { interop.RunSuite(t, setup.subject, e.suite(engine, i)) })
			}
		})
	}
}

// suite returns a suite with a test for each fault and each statement.
func (e engineRow) suite(engine *session, setup int) interop.Suite {
	run := func(ctx context.Context, t *testing.T, r interop.Run) (tests []report.Test, err error) {
		path := newLossyPath(t, r.Server.URL, setups[setup].hasProxy)
		for i, lost := range lostResponses {
			for _, s := range e.statements() {
				got, detail, err := engine.outcomeOf(ctx, s, path, fmt.Sprint("case", len(tests)), lost.fault)
				if err != nil {
					return tests, err
				}
				test := report.Test{Name: lost.name + ": " + s.kind, Outcome: report.Passed}
				t.Logf("%s: %s %.200q", test.Name, got, detail)
				if want := e.want[i][setup].of(s); got != want {
					test.Outcome, test.Detail = report.Failed, fmt.Sprintf("%s, want %s: %s", got, want, detail)
				}
				tests = append(tests, test)
			}
		}
		return tests, nil
	}
	return interop.Suite{Name: e.Name + "-statements", AtLeast: len(lostResponses) * len(e.statements()), Run: run}
}
