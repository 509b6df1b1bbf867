package conformance

import (
	"slices"

	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// mergeClockCause doesn't blame the client's clock if the server forgets keys with a correct clock
// too, because the keys of other cases may have evicted the one under test.
func (r *Report) mergeClockCause() {
	isForgotten := func(result Result) bool { return runner.Cause(result.Signature) == runner.ForgottenKey }
	if !slices.ContainsFunc(r.Results, isForgotten) {
		return
	}
	for i, result := range r.Results {
		if runner.Cause(result.Signature) == runner.ClientClock && result.Level != Quality {
			r.Results[i].Signature = string(runner.ForgottenKey)
		}
	}
}

// mergeScanCauses attributes all failures of a scan operation to a single cause if the operation
// ignores keys. A scan changes nothing, so the cases can't observe a second execution. Instead, the
// evidence is a bug that no mutation shares: accepting malformed keys or, if mutations ignore keys
// too, any bug at all.
func (r *Report) mergeScanCauses() {
	isScan := func(result Result) bool { return slices.Contains(scanOperations, result.Operation) }
	mutationCauses := map[runner.Cause]bool{}
	hasTestedFormat := false
	for _, result := range r.Results {
		if !isScan(result) && result.Operation != ServerWide {
			mutationCauses[runner.Cause(result.Signature)] = true
			hasTestedFormat = hasTestedFormat || result.Case == "malformed-key" && result.hasRun()
		}
	}
	mutationsIgnoreKeys := slices.ContainsFunc(r.Operations, func(op Operation) bool { return op.IgnoresKey })

	ignoring := map[string]bool{}
	for _, result := range r.Results {
		cause := runner.Cause(result.Signature)
		isOnlyInScan := isScan(result) && result.Status == Fail && !mutationCauses[cause]
		if isOnlyInScan && (mutationsIgnoreKeys || hasTestedFormat && cause == runner.UncheckedFormat) {
			ignoring[result.Operation] = true
		}
	}
	for i, result := range r.Results {
		if result.Status == Fail && ignoring[result.Operation] {
			r.Results[i].Signature = string(runner.SecondEffect)
		}
	}
}
