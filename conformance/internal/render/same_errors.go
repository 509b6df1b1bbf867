package render

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

const sameErrorsTitle = "Findings with the same status and error type"

// SameError groups findings whose responses have the same status and error type. It doesn't imply a
// common cause.
type SameError struct {
	Status int      `json:"status"`
	Type   string   `json:"type,omitempty"`
	Cases  []string `json:"cases"` // as OPERATION/CASE, the worst first
}

// String formats the group as one line.
func (e SameError) String() string {
	return fmt.Sprintf("%d %s in %d cases: %s", e.Status, cmp.Or(e.Type, "without an error type"), len(e.Cases), joinLimited(e.Cases, maxNames))
}

// errorKey identifies the SameError that a result belongs to, or is "" if it can't belong to one.
func (r Result) errorKey() string {
	if r.ErrorStatus == 0 || !r.Blocks() || r.HasRootCause {
		return ""
	}
	return fmt.Sprint(r.ErrorStatus, " ", r.ErrorType)
}

// SameErrors groups the problems that keep the run from passing and that Causes doesn't explain,
// largest group first.
func (r *Report) SameErrors() (all []SameError) {
	for _, group := range GroupBy(r.Problems(), Result.errorKey) {
		if first := group[0]; first.errorKey() != "" && len(group) > 1 {
			all = append(all, SameError{first.ErrorStatus, first.ErrorType, Names(group)})
		}
	}
	slices.SortStableFunc(all, func(a, b SameError) int { return len(b.Cases) - len(a.Cases) })
	return all
}

// SameErrorLines returns a line for each of SameErrors.
func (r *Report) SameErrorLines() []string { return rest.Map(r.SameErrors(), SameError.String) }

// selectDetailed reports, for each group of findings, whether a summary should show its requests.
// It picks only one example of each error.
func selectDetailed(groups [][]Result) []bool {
	isDetailed := make([]bool, len(groups))
	var shown []string // the errorKey of each selected group
	for i, group := range groups {
		key := group[0].errorKey()
		isRepeated := key != "" && slices.Contains(shown, key)
		if !isRepeated && len(shown) < maxDetailed {
			isDetailed[i] = true
			shown = append(shown, key)
		}
	}
	return isDetailed
}
