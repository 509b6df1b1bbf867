package catalog

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// trial is one of several valid inputs that a case tests.
type trial[T any] struct {
	input T
	// id identifies the input in users' baselines, so it must never change.
	id string
	// label describes the input in findings.
	label string
	// mayReject is true if a conforming server may reject the input.
	mayReject bool
}

// attempt is the result of running one part of a case in isolation.
type attempt struct {
	runner.Result
	err   error
	calls []rest.Call
	// mayReject is true if a 4xx would have been correct.
	mayReject bool
}

// try runs part of the case and returns its result without ending the case.
func (r *caseRun) try(part func()) attempt {
	earlier := slices.Clone(r.Calls)
	part()
	a := attempt{Result: runner.NewResult(should, r.Err), err: r.Err, calls: r.Calls}
	r.Err, r.Calls = nil, earlier
	return a
}

// endWith ends the case with err, keeping only the attempt's requests for the report.
func (r *caseRun) endWith(a attempt, err error) {
	r.Calls = a.calls
	r.end(err)
}

// isRejection reports whether the server returned a 4xx or said that it doesn't support a feature.
func (a attempt) isRejection() bool {
	isClientError := func(symptom string) bool { return strings.HasPrefix(symptom, "4") || symptom == "501" }
	return a.Status == runner.Skipped || a.Harm == runner.RefusedRequest && slices.ContainsFunc(a.Symptoms, isClientError)
}

var (
	// entryName matches a pointer up to the key of a ref or property. Variants rename those keys,
	// so symptoms are compared without them.
	entryName = regexp.MustCompile(`^(` + runner.At + `/(?:refs|properties))/[^/]*`)
	// entryPointer matches the pointer of the refs, the properties, or one of their entries.
	entryPointer = regexp.MustCompile(`^(/refs|/properties)(/[^/]*)?$`)
)

// incompleteMap returns "/refs" or "/properties" if the attempt failed because that map or one of
// its entries was missing, and "" otherwise.
func (a attempt) incompleteMap() string {
	if match := entryPointer.FindStringSubmatch(a.Facts.Pointer); match != nil && a.Facts.IsMissing {
		return match[1]
	}
	return ""
}

// explainedBy reports whether the attempt's failure is already accounted for by the failure of the
// control, which is the same request without the input under test.
func (a attempt) explainedBy(control attempt) bool {
	lacking := control.incompleteMap()
	switch {
	case a.err == nil || control.err == nil, lacking == "" && a.incompleteMap() != "":
		return false
	case a.Status != runner.Fail:
		return true
	case a.Harm == runner.RefusedRequest && control.Harm == runner.RefusedRequest:
		// A control that uses an optional feature reports the same rejection with fewer symptoms.
		return !slices.ContainsFunc(control.Symptoms, func(symptom string) bool { return !slices.Contains(a.Symptoms, symptom) })
	}
	return a.Harm.Rank() <= control.Harm.Rank() && !slices.ContainsFunc(a.Symptoms, func(symptom string) bool {
		if lacking != "" && strings.HasPrefix(symptom, runner.At+lacking) {
			// If the server loses the control's entry, failures of other entries tell us nothing
			// new.
			return false
		}
		place := entryName.ReplaceAllString(symptom, "$1")
		return !slices.ContainsFunc(control.Symptoms, func(known string) bool { return entryName.ReplaceAllString(known, "$1") == place })
	})
}

// testGroups calls test once per group of inputs, to save requests. If a group fails, it runs a
// control (test with no inputs) to confirm that the inputs are the cause, and then tries each input
// alone; only those individual results count.
//
// A failing control is reported by the case named controlCase. Inputs that fail in the same way as
// the control count as untested.
func testGroups[T any](r *caseRun, controlCase string, groups [][]trial[T], test func(inputs []T)) {
	if r.Err != nil {
		return
	}
	run := func(trials ...trial[T]) attempt {
		var inputs []T
		for _, t := range trials {
			inputs = append(inputs, t.input)
		}
		return r.try(func() { test(inputs) })
	}
	results := trialResults{labels: map[string]string{}}
	control := sync.OnceValue(func() attempt {
		c := run()
		if c.Status == runner.Fail {
			r.log.update(controlCase, func(log *caseLog) { log.mustRun, log.controls = true, append(log.controls, c) })
		}
		return c
	})
	for _, group := range groups {
		together := run(group...)
		if together.err == nil {
			results.passed += len(group)
			continue
		}
		c := control()
		if c.err != nil && c.Status != runner.Fail {
			r.endWith(c, c.err)
			return
		}
		for _, t := range group {
			alone := together
			if len(group) > 1 && !together.explainedBy(c) {
				alone = run(t)
			}
			if alone.explainedBy(c) {
				results.unjudged = append(results.unjudged, t.id)
			} else {
				results.labels[t.id] = t.label
				results.add(t.id, t.mayReject, alone)
			}
		}
	}
	results.conclude(r, controlCase)
}

// reportControls ends the case with the worst failed control and the symptoms of all of them.
func (r *caseRun) reportControls(failed []attempt) {
	worst := slices.MaxFunc(failed, func(a, b attempt) int { return cmp.Or(a.Compare(b.Result), slices.Compare(a.Symptoms, b.Symptoms)) })
	outcome := worst.Harm.Failf("%s", worst.Finding).At(worst.Level).WithMarkOf(worst.Result)
	for _, a := range failed {
		outcome = outcome.WithSymptomsOf(a.Result)
	}
	r.endWith(worst, outcome)
}

// trialResults accumulates the results of individual inputs.
type trialResults struct {
	passed                     int
	rejected, failed, unjudged []string          // input IDs
	labels                     map[string]string // by ID
	// worst is the failure with the highest level and the greatest harm. Its ID comes first in
	// failed.
	worst, inconclusive attempt
}

func (t *trialResults) add(id string, mayReject bool, a attempt) {
	if mayReject && a.Harm == runner.RefusedRequest {
		a.mayReject = true
		a.Finding = "the server may reject this, but only with a 4xx: " + a.Finding
		if !slices.Contains(a.Symptoms, "500") {
			a.Level = quality
		}
	}
	switch {
	case a.err == nil:
		t.passed++
	case a.Status == runner.Skipped, mayReject && a.isRejection():
		t.rejected = append(t.rejected, id)
	case a.Status != runner.Fail:
		t.inconclusive = a
	case a.Level.Rank() > t.worst.Level.Rank(), a.Level == t.worst.Level && a.Harm.Rank() > t.worst.Harm.Rank():
		t.worst, t.failed = a, slices.Insert(t.failed, 0, id)
	default:
		t.failed = append(t.failed, id)
	}
}

func (t *trialResults) conclude(r *caseRun, controlCase string) {
	rejected, untested := t.describe(t.rejected), slices.Concat(t.rejected, t.unjudged)
	switch {
	case t.inconclusive.err != nil && t.worst.Level != should:
		r.endWith(t.inconclusive, t.inconclusive.err)
	case t.failed != nil:
		finding := fmt.Sprintf("%s: %s", t.labels[t.failed[0]], t.worst.Finding)
		if len(t.failed) > 1 {
			finding += ". Also failed: " + t.describe(t.failed[1:])
		}
		t.worst.Facts.Variant = t.failed[0]
		t.worst.Facts.Headline = t.worst.Finding
		outcome := t.worst.Harm.Failf("%s", finding).WithMarkOf(t.worst.Result).With(t.failed...).Except(untested...)
		if t.worst.Level == quality {
			outcome = outcome.At(quality)
		}
		if t.worst.mayReject {
			outcome = outcome.Wantf("a success or 4xx")
		}
		r.endWith(t.worst, outcome)
	case t.passed == 0 && t.unjudged != nil:
		r.end(runner.Repeatsf("the unmodified request also failed; see %s", controlCase))
	case t.passed == 0:
		r.skipf("the server does not support %s", rejected)
	case t.rejected != nil:
		r.end(runner.Passf("the server does not support %s (the spec allows this)", rejected).Except(untested...))
	case t.passed > 1 || untested != nil:
		r.end(runner.Passf("").Except(untested...))
	}
}

// describe lists the labels of the inputs with the given IDs.
func (t *trialResults) describe(ids []string) string {
	labels := rest.Map(ids, func(id string) string { return t.labels[id] })
	return rest.Truncate(strings.Join(labels, ", "), maxValue)
}
