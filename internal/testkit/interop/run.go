//go:build interop

package interop

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/testkit/interop/report"
)

// suiteTimeout bounds one suite. On an idle machine, each takes less than a minute.
const suiteTimeout = 20 * time.Minute

// Run describes one run of a suite against a server.
type Run struct {
	Subject Subject
	Server  Server
	Dir     string // for logs and reports

	Settings []string // additional server arguments
	Env      []string // additional environment variables for the client
}

// RunSuite runs a suite against a fresh server and checks the result.
func RunSuite(t *testing.T, subject Subject, suite Suite) {
	dir := filepath.Join(*out, subject.Name, suite.Name)
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	dir, err := filepath.Abs(dir)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), suiteTimeout)
	defer cancel()
	result := report.Suite{Server: subject.Name, Name: suite.Name, Err: "the server did not start"}
	defer func() { results.add(result) }()
	r := Run{Subject: subject, Dir: dir, Env: suite.Env}
	r.Server = subject.Start(t, r)
	began := time.Now()
	result.Tests, err = suite.Run(ctx, t, r)
	result.Took, result.Err = time.Since(began), ""
	if err != nil {
		result.Err = err.Error()
	}
	checkResult(&result, subject.KnownFailures[suite.Name], suite)
	if result.OK() {
		return
	}
	var b strings.Builder
	if err := report.Text(&b, []report.Suite{result}); err != nil {
		t.Error(err)
	}
	t.Errorf("%s\nsee %s", b.String(), dir)
}

// checkResult marks known failures as skipped. It sets result.Err if a known failure passes, a test
// is skipped unexpectedly, or too few tests ran.
func checkResult(result *report.Suite, known map[string]string, suite Suite) {
	var problems []string
	if result.Err != "" {
		problems = append(problems, result.Err)
	}
	for i, test := range result.Tests {
		reason, expected := known[test.Name]
		switch {
		case expected && test.Outcome == report.Failed:
			result.Tests[i].Outcome, result.Tests[i].Detail = report.Skipped, "known to fail: "+reason
		case expected && test.Outcome == report.Passed:
			problems = append(problems, fmt.Sprintf("%s passes, but is listed as a known failure", test.Name))
		case test.Outcome == report.Skipped && !expected && !slices.Contains(suite.Skips, test.Name):
			problems = append(problems, fmt.Sprintf("%s was skipped unexpectedly", test.Name))
		}
	}
	if len(result.Tests) < suite.AtLeast {
		problems = append(problems, fmt.Sprintf("%d tests ran, want at least %d", len(result.Tests), suite.AtLeast))
	}
	result.Err = strings.Join(problems, "\n")
}
