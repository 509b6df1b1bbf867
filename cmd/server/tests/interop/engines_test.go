//go:build interop

package interop

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/tests/interop/report"
	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/internal/faultproxy"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// outcomes contains the expected results of conform engine by fault. An entry also holds for the
// second append, unless that has its own entry. Default: WrittenOnce.
type outcomes map[string]conformance.Outcome

// engine is a client whose programs are in the folder engines. docs/engines/README.md lists the outcomes.
type engine struct {
	name         string
	requirements string // of its Python environment
	tests        int    // in test_NAME.py
	outcomes     outcomes
	secondAppend bool     // also disturb a second append, which doubles the time
	wrapper      []string // a command that runs the write command; optional
}

var (
	pyIceberg = engine{name: "pyiceberg", requirements: "python/requirements.txt", outcomes: outcomes{
		"disconnect": conformance.FailedAlthoughWritten, "half": conformance.FailedAlthoughWritten,
		"500": conformance.FailedAlthoughWritten, "502": conformance.FailedAlthoughWritten,
		"503": conformance.FailedAlthoughWritten, "503-retry-after": conformance.FailedAlthoughWritten,
		"unapplied-disconnect": conformance.FailedNotWritten, "unapplied-502": conformance.FailedNotWritten,
		"unapplied-503": conformance.FailedNotWritten, "unapplied-503-retry-after": conformance.FailedNotWritten,
	}}
	duckDB = engine{name: "duckdb", requirements: "engines/duckdb.txt", tests: 5, secondAppend: true, outcomes: outcomes{
		"502": conformance.Unreadable, "unapplied-502": conformance.FailedNotWritten,
	}}
	spark = engine{name: "spark", requirements: "engines/spark.txt", tests: 7, outcomes: outcomes{
		"half": conformance.FailedAlthoughWritten, "delay": conformance.FailedAlthoughWritten,
	}}
)

// TestEngines runs SQL statements with each engine, and then conform engine.
func TestEngines(t *testing.T) {
	sqlite := subject{name: "sqlite", start: startOnSQLite}
	for _, e := range []engine{pyIceberg, duckDB, spark} {
		t.Run(e.name, func(t *testing.T) {
			if e.tests > 0 {
				runSuite(t, sqlite, suite{name: e.name, atLeast: e.tests, run: pytest("engines", e.requirements, "test_"+e.name+".py")})
			}
			e.runConform(t, sqlite)
		})
	}
}

// TestConflict runs conform engine with a catalog that responds 409 to a repeated commit, as many
// catalogs do. DuckDB then deletes the data files of the commit, and conform engine must report it.
func TestConflict(t *testing.T) {
	e := duckDB
	e.secondAppend = false
	e.outcomes = outcomes{
		"disconnect": conformance.Unreadable, "500": conformance.Unreadable, "502": conformance.Unreadable,
		"503": conformance.Unreadable, "503-retry-after": conformance.Unreadable, "delay": conformance.Unreadable,
		"unapplied-502": conformance.FailedNotWritten,
	}
	e.runConform(t, subject{name: "conflict", start: startOnSQLiteWithConflicts})
}

func startOnSQLiteWithConflicts(t *testing.T, r run) server {
	var commits sync.Map // by their body
	isRepeated := func(q *http.Request) bool {
		body := faultproxy.ReadBody(q)
		_, repeated := commits.LoadOrStore(string(body), true)
		return repeated && bytes.Contains(body, []byte("add-snapshot"))
	}
	const conflict = `{"error":{"message":"Requirement failed","type":"CommitFailedException","code":409}}`
	proxy := testkit.StartHTTPProxy(t, startOnSQLite(t, r).url)
	proxy.SetFaultFor(isRepeated, faultproxy.Respond(faultproxy.Response{Status: http.StatusConflict, Body: []byte(conflict)}))
	return server{url: proxy.URL}
}

var buildConform = testproc.Program("conform")

// runConform runs conform engine as a suite, in which each fault is a test.
func (e engine) runConform(t *testing.T, s subject) {
	runSuite(t, s, suite{name: e.name + "-lost", atLeast: 12, run: func(ctx context.Context, _ *testing.T, r run) (tests []report.Test, err error) {
		conform := buildConform(t)
		python, err := preparePython(e.requirements)
		if err != nil {
			return nil, err
		}
		file, program := filepath.Join(r.dir, "report.json"), e.name+"_rows.py"
		flags := []string{
			"engine", "--catalog", r.server.url, "--json", file,
			"--delay", "40s", // DuckDB waits for 30 seconds
			fmt.Sprint("--first-append-only=", !e.secondAppend),
			"--check", python + " " + program + " count", "--",
		}
		args := slices.Concat(flags, e.wrapper, []string{python, program, "write"})
		ended := runToFile(command(ctx, "engines", conform, args...), filepath.Join(r.dir, "output.log"))
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, errors.Join(ended, err)
		}
		var result conformance.EngineReport
		if err := json.Unmarshal(text, &result); err != nil {
			return nil, err
		}
		if e.secondAppend && result.NoSecondAppend != "" {
			return nil, errors.New(result.NoSecondAppend)
		}
		for _, got := range result.Results {
			test := report.Test{Name: got.Fault, Outcome: report.Passed}
			if want := cmp.Or(e.outcomes[got.Fault], e.outcomes[strings.TrimPrefix(got.Fault, "second-")], conformance.WrittenOnce); got.Outcome != want {
				test.Outcome, test.Detail = report.Failed, fmt.Sprintf("%s; want %s", got.Summary(), want)
			}
			tests = append(tests, test)
		}
		return tests, nil
	}})
}
