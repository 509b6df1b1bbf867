package render

import (
	"fmt"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// problemKey is equal for results that probably have the same cause. All formats group by it.
func (r Result) problemKey() string { return fmt.Sprint(r.Known, r.IsNewCase, " ", r.signature()) }

// wordingKey is equal for the results of one problem that the full listing shows as one finding.
func (r *Report) wordingKey(result Result) string {
	if r.OwnCases {
		return ""
	}
	if key := result.errorKey(); key != "" {
		return fmt.Sprint(result.Status, result.Label(), result.Case, key)
	}
	return fmt.Sprint(result.Status, result.Label(), result.Case, runner.MaskNamespaces(result.Finding))
}

// signature returns the signature of a result. Results read from the JSON of an earlier release
// have none, so it is computed from the fields that they do have.
func (r Result) signature() string {
	if r.SavedSignature != "" {
		return r.SavedSignature
	}
	for _, symptom := range r.Symptoms {
		if strings.HasPrefix(symptom, runner.At+"/") {
			r.Facts.Pointer = strings.TrimPrefix(symptom, runner.At)
			break
		}
	}
	return r.Signature(r.Operation, r.Case)
}
