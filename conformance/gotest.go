package conformance

import (
	"testing"

	"github.com/onceberg/onceberg/conformance/internal/render"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// Test runs the cases of Run in a Go test, with a subtest for each operation and case. Failures of
// Quality cases are only logged. The options are optional.
func Test(t *testing.T, target Target, options ...Options) {
	t.Helper()
	report, err := Run(t.Context(), target, append(options, Options{})[0])
	if err != nil {
		t.Fatal(err)
	}
	report.logSubtests(t)
}

// logSubtests logs each result in a subtest, which it fails or skips if necessary.
func (r *Report) logSubtests(t *testing.T) {
	t.Helper()
	for _, group := range r.content().Groups() {
		t.Run(group.ID, func(t *testing.T) {
			for _, result := range group.Results {
				t.Run(result.Case, func(t *testing.T) { logResult(t, result) })
			}
		})
	}
	for _, text := range r.Leftovers {
		t.Logf("not removed: %s", render.Plain(text))
	}
	for _, grade := range r.Grades() {
		t.Log(grade)
	}
	if r.ExitCode() == ExitInconclusive && !t.Failed() {
		t.Errorf("%s %+v %s", r.Conclusion(), r.Summary(), render.Plain(r.Unreachable))
	}
}

func logResult(t *testing.T, r render.Result) {
	t.Helper()
	switch finding := render.Plain(r.Finding); {
	case r.FailsRun, r.PreventsPass:
		t.Errorf("%s (%s): %s\n%s", r.Status, r.Level, finding, r.Details())
	case r.Status == runner.Skipped:
		t.Skip(finding)
	case finding != "":
		t.Logf("%s (%s): %s", r.Status, r.Level, finding)
	}
}
