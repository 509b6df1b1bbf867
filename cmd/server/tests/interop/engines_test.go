//go:build interop

package interop_test

import (
	"bytes"
	"net/http"
	"sync"
	"testing"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/internal/faultproxy"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/interop"
)

// TestEngines runs SQL statements with each engine, and then conform engine.
func TestEngines(t *testing.T) {
	t.Parallel()
	sqlite := interop.Subject{Name: "sqlite", Start: startOnSQLite}
	for _, e := range []interop.Engine{interop.PyIceberg, interop.DuckDB, interop.OldDuckDB, interop.Spark} {
		t.Run(e.Name, func(t *testing.T) {
			t.Parallel()
			if e.Script() != interop.DuckDB.Script() {
				interop.SkipIfShort(t)
			}
			if e.Tests > 0 {
				interop.RunSuite(t, sqlite, interop.Suite{Name: e.Name, AtLeast: e.Tests, Run: interop.Pytest("engines", e.Requirements, "test_"+e.Script()+".py")})
			}
			e.RunConform(t, sqlite)
		})
	}
}

// TestProxy runs conform engine with cmd/proxy in front of our server.
func TestProxy(t *testing.T) {
	t.Parallel()
	sqlite := interop.Subject{Name: "sqlite", Start: startOnSQLite}
	interop.DuckDB.RunThroughProxy(t, sqlite)
	interop.OldDuckDB.RunThroughProxy(t, sqlite)
	t.Run("other engines", func(t *testing.T) {
		interop.SkipIfShort(t)
		interop.PyIceberg.RunThroughProxy(t, sqlite)
		interop.Spark.RunThroughProxy(t, sqlite)
	})
}

// TestConflict runs conform engine with a catalog that responds 409 to a repeated commit, as many
// catalogs do. DuckDB 1.5 then deletes the data files of the commit, and conform engine must report it.
func TestConflict(t *testing.T) {
	interop.SkipIfShort(t)
	t.Parallel()
	e := interop.OldDuckDB
	e.SecondAppend = false
	e.Outcomes = interop.Outcomes{
		"disconnect": conformance.Unreadable, "500": conformance.Unreadable, "502": conformance.Unreadable,
		"503": conformance.Unreadable, "503-retry-after": conformance.Unreadable, "delay": conformance.Unreadable,
		"unapplied-502": conformance.FailedNotWritten,
	}
	e.RunConform(t, interop.Subject{Name: "conflict", Start: startOnSQLiteWithConflicts})
}

func startOnSQLiteWithConflicts(t *testing.T, r interop.Run) interop.Server {
	var commits sync.Map // by body
	isRepeated := func(q *http.Request) bool {
		body := faultproxy.ReadBody(q)
		_, repeated := commits.LoadOrStore(string(body), true)
		return repeated && bytes.Contains(body, []byte("add-snapshot"))
	}
	const conflict = `{"error":{"message":"Requirement failed","type":"CommitFailedException","code":409}}`
	proxy := testkit.StartHTTPProxy(t, startOnSQLite(t, r).URL)
	proxy.SetFaultFor(isRepeated, faultproxy.Respond(faultproxy.Response{Status: http.StatusConflict, Body: []byte(conflict)}))
	return interop.Server{URL: proxy.URL}
}
