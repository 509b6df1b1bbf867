package render

import (
	"fmt"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// symptomKey is equal for results that probably have the same cause.
func (r *Report) symptomKey(result Result) string {
	if !r.OwnCases {
		if key := result.errorKey(); key != "" {
			return fmt.Sprint(result.Status, result.Label(), result.Case, key)
		}
		return fmt.Sprint(result.Status, result.Label(), runner.MaskNamespaces(result.Finding))
	}
	return fmt.Sprint(result.Known, result.IsNewCase, " ", result.signature())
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
