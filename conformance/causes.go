package conformance

import (
	"maps"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/keys"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// confirmingRepeats is how often a case must fail again for its scenario to count as the cause.
const confirmingRepeats = 2

// overloadCauses can start with an error that only a busy server makes.
var overloadCauses = []runner.Cause{runner.Stored503, runner.ReleasedKey, runner.StuckKey, runner.KeyRejected}

// confirmCauses repeats one case for each cause, now that the server is idle. If one passes, its
// failure needs load. If that case needs a record, the server misses its records at random, which
// can fail any case. Only the causes whose case failed again then keep their own heading.
func (r *Report) confirmCauses(b Baseline, cases []runner.Case, run caseRunner) {
	needsRecord := func(signature string) bool { return keys.NeedsRecord(runner.Cause(signature)) }
	isSuspect := func(result Result) bool {
		return result.Status == Fail && (needsRecord(result.Signature) || slices.Contains(overloadCauses, runner.Cause(result.Signature)))
	}
	examples := map[string]Result{} // by signature
	for _, result := range r.Results {
		other, found := examples[result.Signature]
		if isSuspect(result) && isRepeatable(result) && !b.judge(result).Known && (!found || result.Duration < other.Duration) {
			examples[result.Signature] = result
		}
	}
	var passed []string // signatures
	// One at a time, so that no case evicts another's key.
	for _, signature := range slices.Sorted(maps.Keys(examples)) {
		// Once it has passed, an example is deleted and so no longer selected.
		isExample := func(result Result) bool { return result.name() == examples[signature].name() }
		for range confirmingRepeats {
			isComplete := r.repeat(cases, run, isExample, func(_ *Result, next Result) {
				if next.Status == Pass {
					delete(examples, signature)
					passed = append(passed, signature)
				}
			})
			if !isComplete {
				return
			}
		}
	}

	missesRecords := slices.ContainsFunc(passed, needsRecord)
	cause := runner.LostRecords
	if _, evicts := examples[string(runner.ForgottenKey)]; evicts {
		cause = runner.ForgottenKey // the run's own keys have pushed the others out
	}
	for i, result := range r.Results {
		r.Results[i].NeedsLoad = slices.Contains(passed, result.Signature)
		_, isConfirmed := examples[result.Signature]
		if missesRecords && result.Status == Fail && needsRecord(result.Signature) && !isConfirmed {
			r.Results[i].Signature = string(cause)
		}
	}
}

// isRepeatable reports whether a failure can be expected to recur quickly if its cause is right.
func isRepeatable(result Result) bool {
	switch cause := runner.Cause(result.Signature); {
	case cause == runner.UnsharedKeys, cause == runner.LostRecords:
		return false // these have their own evidence
	case cause == runner.ForgottenKey:
		return strings.HasPrefix(result.Case, "many-") // the others wait, or need other cases' keys
	case result.Case == "forms":
		return cause != runner.UnguardedAttempt && keys.SteadyForms(result.Symptoms) != nil
	}
	return !isRace(result.Case) && result.Case != "late-retry" && result.Case != "lifetime-end"
}

// mergeScanCauses gives the failures of scan operations that ignore keys a single heading: that of
// the mutations that ignore keys, if there are any. A scan changes nothing, so its cases can't
// observe a second execution. Once any operation ignores keys, a scan is assumed to do so if it fails
// in a way that no mutation does.
func (r *Report) mergeScanCauses() {
	cause := runner.IgnoredScanKey
	ignoring := map[string]bool{}
	for _, op := range r.Operations {
		switch {
		case op.IgnoresKey && keys.IsScan(op.ID):
			ignoring[op.ID] = true
		case op.IgnoresKey:
			cause = runner.SecondEffect
		}
	}
	if !slices.ContainsFunc(r.Operations, func(op Operation) bool { return op.IgnoresKey }) {
		return
	}
	isScan := func(result Result) bool { return keys.IsScan(result.Operation) }
	// A rejected retry or an altered replay shows that the server has seen the key.
	otherCauses := map[runner.Cause]bool{runner.RetryRejected: true, runner.ReplayDiffers: true}
	for _, result := range r.Results {
		if !isScan(result) && result.Operation != ServerWide {
			otherCauses[runner.Cause(result.Signature)] = true
		}
	}
	for _, result := range r.Results {
		if isScan(result) && result.Status == Fail && !otherCauses[runner.Cause(result.Signature)] {
			ignoring[result.Operation] = true
		}
	}
	for i, result := range r.Results {
		if result.Status == Fail && ignoring[result.Operation] {
			r.Results[i].Signature = string(cause)
		}
	}
}
