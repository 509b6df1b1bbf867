package conformance

import (
	"slices"

	"github.com/onceberg/onceberg/conformance/internal/catalog"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// A race case flips the verdict only if it passes in every baseline run and later fails in every
// confirming run. With these counts, that happens in at most 0.5% of comparisons, whatever the
// race's failure rate. The rate is higher for a race with several rare failure modes, because the
// baseline can miss each of them.
const (
	baselineRuns   = 5
	confirmingRuns = 3
)

// intermittentNote prefixes the finding of a race case that did worse than the baseline in only
// some repetitions.
const intermittentNote = "intermittently worse than the baseline: "

// isRace reports whether a case can both pass and fail against the same server. The "forms" case
// qualifies because it sends concurrent duplicates.
func isRace(caseID string) bool { return runner.DependsOnTiming(caseID) || caseID == "forms" }

// caseRunner runs cases and calls onResult with each one's index and result. It returns false if
// the run ended early.
type caseRunner func(cases []runner.Case, onResult func(int, Result)) (isComplete bool)

// repeat reruns the selected cases. For each one that passes or fails, it calls merge with the
// earlier result and the new one.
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

// findRareFailures repeats each race case and keeps its worst result, with the symptoms of all its
// failures. It also repeats the cases that evaluate the whole run, since they see the races'
// responses.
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

// confirmRaces repeats each race case that did worse than the baseline. If any repetition is no
// worse, the baseline may have missed the problem by chance, so it counts as known.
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
