package faulty

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/conformance"
)

// expectOldBaselinePasses checks that a report passes with the baseline that release 0.9 wrote in
// the same subtest. It ignores the cases with the given IDs, and those that depend on timing, which
// a real run would repeat before it fails. A server that was added after 0.9 has no baseline.
//
// The files in testdata/baselines-0.9 stand for the files in users' repositories, so never
// regenerate them. Each has a "== SUBTEST" line before the output of Report.WriteBaseline.
// A cluster case can have one line for each order of the nodes, which depends on their random ports.
func expectOldBaselinePasses(t *testing.T, report *conformance.Report, ignoredCases ...string) {
	t.Helper()
	test, subtest, _ := strings.Cut(t.Name(), "/")
	content, err := os.ReadFile(filepath.Join("testdata", "baselines-0.9", test+".txt"))
	if err != nil {
		t.Fatal(err)
	}
	_, file, found := strings.Cut(string(content), "== "+subtest+"\n")
	if !found {
		t.Log("release 0.9 did not have this server")
		return
	}
	file, _, _ = strings.Cut(file, "== ")
	baseline, err := conformance.ReadBaseline(strings.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}

	judged := *report
	judged.Results = slices.DeleteFunc(slices.Clone(report.Results), func(r conformance.Result) bool {
		return dependsOnTiming(r) || slices.Contains(ignoredCases, r.Case)
	})
	// A run in which every case is skipped has always been inconclusive, and its baseline is empty.
	skipsAll := len(baseline) == 0 && judged.Summary().Skipped == len(judged.Results)
	if len(judged.Results) == 0 || skipsAll {
		return
	}
	baseline.Apply(&judged)
	if code := judged.ExitCode(); code != conformance.ExitPass {
		var current strings.Builder
		err := judged.WriteBaseline(&current)
		t.Errorf("exit code %d with the baseline of 0.9:\n%s\nThe current baseline (error: %v):\n%s", code, file, err, &current)
	}
}

// dependsOnTiming reports whether another run against the same server may have other symptoms.
func dependsOnTiming(r conformance.Result) bool {
	failedInRace := slices.ContainsFunc(r.Symptoms, func(symptom string) bool { return strings.Contains(symptom, "/concurrent,") })
	return failedInRace || strings.Contains(r.Case, "race-") || slices.Contains([]string{"concurrent", "disconnect", "history"}, r.Case)
}
