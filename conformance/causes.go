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

// mergeScanCauses attributes the failures of a scan operation to one cause if it ignores keys. A
// scan changes nothing, so the cases can't see its second execution. What gives it away is that it
// accepts malformed keys, while none of the mutations that honor keys do.
func (r *Report) mergeScanCauses() {
	var ignoring []string
	canCompare := false
	for _, result := range r.Results {
		if result.Case != "malformed-key" || !result.hasRun() {
			continue
		}
		isScan := slices.Contains(scanOperations, result.Operation)
		isUnchecked := runner.Cause(result.Signature) == runner.UncheckedFormat
		switch {
		case !isScan && isUnchecked:
			return
		case !isScan:
			canCompare = true
		case isUnchecked:
			ignoring = append(ignoring, result.Operation)
		}
	}
	for i, result := range r.Results {
		if canCompare && result.Status == Fail && slices.Contains(ignoring, result.Operation) {
			r.Results[i].Signature = string(runner.SecondEffect)
		}
	}
}
