//go:build interop

package interop

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/internal/testkit/interop/report"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// Outcomes maps each fault to the expected result of "conform engine". An entry also applies to the
// second append unless that has an entry of its own. The default is WrittenOnce.
type Outcomes map[string]conformance.Outcome

// Engine is a query engine driven by the scripts in tests/clients/engines. TestDocumentedOutcomes
// lists the outcomes.
type Engine struct {
	Name         string // the name of its scripts, followed by "-" and the version for an older release
	Requirements string // requirements file for its Python environment
	Tests        int    // number of tests in test_SCRIPT.py
	Outcomes     Outcomes
	SecondAppend bool     // also inject faults into a second append, doubling the run time
	wrapper      []string // optional command that wraps the write command
}

// The engines, with their outcomes on a catalog that supports keys.
var (
	PyIceberg = Engine{Name: "pyiceberg", Requirements: "python/requirements.txt", Outcomes: Outcomes{
		"disconnect": conformance.FailedAlthoughWritten, "half": conformance.FailedAlthoughWritten,
		"500": conformance.FailedAlthoughWritten, "502": conformance.FailedAlthoughWritten,
		"503": conformance.FailedAlthoughWritten, "503-retry-after": conformance.FailedAlthoughWritten,
		"unapplied-disconnect": conformance.FailedNotWritten, "unapplied-502": conformance.FailedNotWritten,
		"unapplied-503": conformance.FailedNotWritten, "unapplied-503-retry-after": conformance.FailedNotWritten,
	}}
	DuckDB = Engine{Name: "duckdb", Requirements: "engines/duckdb.txt", Tests: 10, SecondAppend: true, Outcomes: Outcomes{
		"500": conformance.FailedAlthoughWritten, "502": conformance.FailedAlthoughWritten,
		"503": conformance.FailedAlthoughWritten, "503-retry-after": conformance.FailedAlthoughWritten,
		"delay": conformance.FailedAlthoughWritten, "unapplied-502": conformance.FailedNotWritten,
		"unapplied-503": conformance.FailedNotWritten, "unapplied-503-retry-after": conformance.FailedNotWritten,
	}}
	// OldDuckDB is DuckDB 1.5, which retries more than 2.0 but deletes its files after any error.
	OldDuckDB = Engine{Name: "duckdb-1.5", Requirements: "engines/duckdb-1.5.txt", Tests: 10, SecondAppend: true, Outcomes: Outcomes{
		"502": conformance.Unreadable, "unapplied-502": conformance.FailedNotWritten,
	}}
	Spark = Engine{Name: "spark", Requirements: "engines/spark.txt", Tests: 7, Outcomes: Outcomes{
		"half": conformance.FailedAlthoughWritten, "delay": conformance.FailedAlthoughWritten,
	}}
	// Trino requires a running server at TRINO_URL.
	Trino = Engine{Name: "trino", Requirements: "engines/trino.txt", Outcomes: Outcomes{
		"disconnect": conformance.FailedAlthoughWritten, "half": conformance.FailedAlthoughWritten,
		"500": conformance.FailedAlthoughWritten, "502": conformance.FailedAlthoughWritten,
		"503": conformance.FailedAlthoughWritten, "unapplied-disconnect": conformance.FailedNotWritten,
		"unapplied-502": conformance.FailedNotWritten, "unapplied-503": conformance.FailedNotWritten,
	}}
)

// Script returns the name that the engine's scripts use, which all of its releases share.
func (e Engine) Script() string {
	name, _, _ := strings.Cut(e.Name, "-")
	return name
}

var buildConform = testproc.Program("conform")

// RunConform runs "conform engine" as a suite with one test per fault.
func (e Engine) RunConform(t *testing.T, s Subject) {
	RunSuite(t, s, Suite{Name: e.Name + "-lost", AtLeast: 12, Run: func(ctx context.Context, _ *testing.T, r Run) (tests []report.Test, err error) {
		conform := buildConform(t)
		python, err := PreparePython(e.Requirements)
		if err != nil {
			return nil, err
		}
		file, program := filepath.Join(r.Dir, "report.json"), e.Script()+"_rows.py"
		flags := []string{
			"engine", "--catalog", r.Server.URL, "--json", file,
			"--delay", "40s", // DuckDB times out after 30 seconds
			fmt.Sprint("--first-append-only=", !e.SecondAppend),
			"--check", python + " " + program + " count", "--",
		}
		args := slices.Concat(flags, e.wrapper, []string{python, program, "write"})
		cmd := Command(ctx, ClientPath("engines"), conform, args...)
		// Spark starts twice per fault, so JVM startup dominates its run time.
		cmd.Env = append(cmd.Environ(), "SPARK_LOCAL_IP=127.0.0.1", "JAVA_TOOL_OPTIONS="+strings.Join(JavaFlags, " "))
		runErr := RunToFile(cmd, filepath.Join(r.Dir, "output.log"))
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, errors.Join(runErr, err)
		}
		var result conformance.EngineReport
		if err := json.Unmarshal(text, &result); err != nil {
			return nil, err
		}
		if e.SecondAppend && result.NoSecondAppend != "" {
			return nil, errors.New(result.NoSecondAppend)
		}
		for _, got := range result.Results {
			test := report.Test{Name: got.Fault, Outcome: report.Passed}
			if want := cmp.Or(e.Outcomes[got.Fault], e.Outcomes[strings.TrimPrefix(got.Fault, "second-")], conformance.WrittenOnce); got.Outcome != want {
				test.Outcome, test.Detail = report.Failed, fmt.Sprintf("%s; want %s", got.Summary(), want)
			}
			tests = append(tests, test)
		}
		return tests, nil
	}})
}
