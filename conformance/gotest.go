package conformance

import (
	"fmt"
	"testing"

	"github.com/onceberg/onceberg/conformance/internal/render"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// Test runs the same cases as Run in a Go test, with a subtest for each operation and case. Quality
// failures are only logged. The options argument may be omitted.
func Test(t *testing.T, target Target, options ...Options) {
	t.Helper()
	report, err := Run(t.Context(), target, append(options, Options{})[0])
	if err != nil {
		t.Fatal(err)
	}
	report.logSubtests(t)
}

// logSubtests reports each result as a subtest, failing or skipping it as appropriate.
func (r *Report) logSubtests(t *testing.T) {
	t.Helper()
	content := r.content()
	for _, line := range content.SameErrorLines() {
		t.Log(render.Plain(line))
	}
	detailed := content.Detailed()
	for _, group := range content.Groups() {
		t.Run(group.ID, func(t *testing.T) {
			for _, result := range group.Results {
				t.Run(result.Case, func(t *testing.T) { logResult(t, result, detailed[result.Name()]) })
			}
		})
	}
	for _, text := range r.Leftovers {
		t.Logf("not removed: %s", render.Plain(text))
	}
	for _, name := range r.Fixed {
		t.Logf("fixed, so remove it from the baseline: %s", name)
	}
	t.Log(content.Totals())
	for _, grade := range content.Grades {
		t.Log(grade.Line)
	}
	for _, line := range content.BlockingCases() {
		t.Log(line)
	}
	if r.ExitCode() == ExitInconclusive && !t.Failed() {
		t.Errorf("%s %+v %s", r.Conclusion(), r.Summary(), render.Plain(r.Unreachable))
	}
}

func logResult(t *testing.T, r render.Result, isDetailed bool) {
	t.Helper()
	text := fmt.Sprintf("%s (%s): %s", r.Status, r.Label(), render.Plain(r.Finding))
	if isDetailed {
		text += "\n" + r.Details()
	}
	switch {
	case r.Blocks():
		t.Error(text)
	case r.Status == runner.Skipped:
		t.Skip(render.Plain(r.Finding))
	case r.Finding != "":
		t.Log(text)
	}
}
