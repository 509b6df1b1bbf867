package conformance

import (
	"slices"

	"github.com/onceberg/onceberg/conformance/internal/catalog"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// A race flips the verdict only if it passes in all runs for the baseline, and later fails in all runs. With these
// numbers, that happens in at most 0.5% of the comparisons, however often the race fails. The share is higher for a race
// that fails in several rare ways, because the baseline can miss each of them.
const (
	baselineRuns   = 5
	confirmingRuns = 3
)

// intermittentNote begins the finding of a race that is worse than in the baseline, but not in each repetition.
const intermittentNote = "intermittently worse than the baseline: "

// isRace reports whether the same server can pass and fail a case. The case forms includes concurrent duplicates.
func isRace(caseID string) bool { return runner.DependsOnTiming(caseID) || caseID == "forms" }

// caseRunner runs cases, and calls onResult with the index of each. It returns false if the run has ended early.
type caseRunner func(cases []runner.Case, onResult func(int, Result)) (isComplete bool)

// repeat runs the selected cases again, and passes each earlier result and its repetition to merge.
func (r *Report) repeat(cases []runner.Case, run caseRunner, selects func(Result) bool, merge func(*Result, Result)) (isComplete bool) {
	var again []runner.Case
	var earlier []*Result
	for i, c := range cases {
		if selects(r.Results[i]) {
			again, earlier = append(again, c), append(earlier, &r.Results[i])
		}
	}
	return run(again, func(i int, result Result) {
		if result.hasRun() {
			merge(earlier[i], result)
		}
	})
}

// findRareFailures repeats each race, and keeps its worst result with the symptoms of all its failures.
// It also repeats the cases that see the responses of races.
func (r *Report) findRareFailures(cases []runner.Case, run caseRunner) {
	selects := func(result Result) bool {
		return result.hasRun() && (isRace(result.Case) || catalog.JudgesWholeRun(result.Case))
	}
	keepWorst := func(earlier *Result, next Result) {
		bothFail := earlier.Status == Fail && next.Status == Fail
		symptoms := slices.Concat(earlier.Symptoms, next.Symptoms)
		if next.content().Compare(earlier.content().Result) > 0 {
			*earlier = next
		}
		if bothFail {
			slices.Sort(symptoms)
			earlier.Symptoms = slices.Compact(symptoms)
		}
	}
	for range baselineRuns - 1 {
		if !r.repeat(cases, run, selects, keepWorst) {
			return
		}
	}
}

// confirmRaces repeats each race that is worse than in the baseline. If a repetition is not worse, the baseline may have
// missed the problem by chance, so the problem counts as known.
func (r *Report) confirmRaces(b Baseline, cases []runner.Case, run caseRunner) {
	isWorse := func(result Result) bool {
		judged := b.judge(result)
		return judged.FailsRun() || judged.preventsPass()
	}
	selects := func(result Result) bool {
		return isRace(result.Case) && b[result.name()] != "" && !result.Known && isWorse(result)
	}
	excuse := func(earlier *Result, next Result) {
		switch {
		case isWorse(next):
		case earlier.counts() && earlier.Status != Skipped:
			earlier.Known, earlier.Intermittent = true, true
			earlier.Finding = intermittentNote + earlier.Finding
		default:
			*earlier = next
		}
	}
	for range confirmingRuns - 1 {
		if !r.repeat(cases, run, selects, excuse) {
			return
		}
	}
}
