//go:build interop

package interop

import (
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/interop/report"
)

// TestCheckResult checks that missing tests and unexpected results are errors.
func TestCheckResult(t *testing.T) {
	t.Parallel()
	passed := report.Test{Name: "a", Outcome: report.Passed}
	failed := report.Test{Name: "b", Outcome: report.Failed, Detail: "no table"}
	skipped := report.Test{Name: "c", Outcome: report.Skipped, Detail: "why"}
	for name, c := range map[string]struct {
		tests []report.Test
		known map[string]string
		suite Suite
		want  string // part of the error; empty for a good suite
	}{
		"all pass":           {tests: []report.Test{passed}},
		"too few":            {tests: []report.Test{passed}, suite: Suite{AtLeast: 2}, want: "1 tests ran, want at least 2"},
		"a skip of its own":  {tests: []report.Test{passed, skipped}, suite: Suite{Skips: []string{"c"}}},
		"a skip that is new": {tests: []report.Test{passed, skipped}, want: "c was skipped"},
		"a known failure":    {tests: []report.Test{passed, failed}, known: map[string]string{"b": "its fault"}},
		"a failure that went": {
			tests: []report.Test{passed}, known: map[string]string{"a": "its fault"}, want: "a passes, but is listed",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			result := report.Suite{Tests: c.tests}
			checkResult(&result, c.known, c.suite)
			if c.want == "" && !result.OK() {
				t.Errorf("got error %q and tests %v", result.Err, result.Tests)
			}
			if !strings.Contains(result.Err, c.want) || c.want != "" && result.OK() {
				t.Errorf("got error %q, want %q", result.Err, c.want)
			}
		})
	}
	result := report.Suite{Tests: []report.Test{passed, failed}}
	if checkResult(&result, nil, Suite{}); result.OK() {
		t.Error("a failed run was reported as passing")
	}
}
