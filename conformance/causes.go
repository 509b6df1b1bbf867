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

// mergeScanCauses lists the failures of a scan operation under the heading of the mutations that
// ignore keys, if it fails in a way that no mutation does. A scan changes nothing, so its cases
// can't observe a second execution.
func (r *Report) mergeScanCauses() {
	if !slices.ContainsFunc(r.Operations, func(op Operation) bool { return op.IgnoresKey }) {
		return
	}
	isScan := func(result Result) bool { return slices.Contains(scanOperations, result.Operation) }
	// A rejected retry or an altered replay shows that the server has seen the key.
	otherCauses := map[runner.Cause]bool{runner.RetryRejected: true, runner.ReplayDiffers: true}
	for _, result := range r.Results {
		if !isScan(result) && result.Operation != ServerWide {
			otherCauses[runner.Cause(result.Signature)] = true
		}
	}
	ignoring := map[string]bool{}
	for _, result := range r.Results {
		if isScan(result) && result.Status == Fail && !otherCauses[runner.Cause(result.Signature)] {
			ignoring[result.Operation] = true
		}
	}
	for i, result := range r.Results {
		if result.Status == Fail && ignoring[result.Operation] {
			r.Results[i].Signature = string(runner.SecondEffect)
		}
	}
}
