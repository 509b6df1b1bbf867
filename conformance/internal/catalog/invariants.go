package catalog

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/invariant"
	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// invariantCases check all metadata seen during a run, and every change to it, against the table
// and view specs. That way a broken log, for example, fails one case, and the cases that encounter
// it carry on.
func invariantCases() (cases []definition) {
	for _, k := range []rest.Kind{rest.Tables, rest.Views} {
		source := map[rest.Kind]string{rest.Tables: metadataSource, rest.Views: viewSpec + "View Metadata"}[k]
		add := func(operation, suffix, title string) {
			name := operation + "/" + invariant.CaseID
			cases = append(cases, newCase(name+suffix, should, source, title, func(r *caseRun) { r.reportLog(operation, name, name+suffix) }))
		}
		add("load"+kindName(k), "", fmt.Sprintf("all %s metadata returned during the run is valid under the spec", k))
		add(commitOperation(k), "", fmt.Sprintf("no commit has a side effect that the %s spec forbids", k))
		for _, field := range invariant.OwnCases[commitOperation(k)] {
			add(commitOperation(k), "-"+field, fmt.Sprintf("every commit updates %s as the %s spec requires", field, k))
		}
	}
	return cases
}

// checkInvariants checks the metadata in a response.
func (l *responseLog) checkInvariants(call rest.Call) {
	body := call.Response.Body
	if !call.Response.OK() || strings.Contains(call.Request.Query, "snapshots=refs") || !bytes.Contains(body, []byte(`"metadata"`)) {
		return
	}
	operation := "loadTable"
	if bytes.Contains(body, []byte(`"view-uuid"`)) {
		operation = "loadView"
	}
	l.update(operation+"/"+invariant.CaseID, func(*caseLog) {})
	for _, v := range invariant.Check(invariant.Parse(body)) {
		l.update(v.Case, func(log *caseLog) {
			log.add(newExample(v, v.String(), []rest.Call{call}), v.Symptom, false)
		})
	}
}

// addFromSequence implements sequence.Log. Only the first sequence that hits a violation is shrunk,
// and it replaces any other example of that violation.
func (l *responseLog) addFromSequence(v invariant.Violation, shorten func() (string, []rest.Call)) {
	if _, isKnown := l.shortened.LoadOrStore([3]string{v.Case, v.Symptom, string(v.Level)}, true); !isKnown {
		text, calls := shorten()
		l.update(v.Case, func(log *caseLog) {
			log.add(newExample(v, text, calls), v.Symptom, true)
			log.mustRun = true
		})
	}
}

// checkChange records the invariants that a commit violated, for the invariant cases to report. No
// other client may have changed the object in the meantime.
func (r *caseRun) checkChange(before []byte, q rest.Request, got rest.Response) {
	if r.Err != nil {
		return
	}
	r.log.update(q.Operation().ID+"/"+invariant.CaseID, func(*caseLog) {})
	for _, v := range invariant.CheckChange(invariant.Change{Before: invariant.Parse(before), After: invariant.Parse(got.Body), Request: q.EncodedBody()}) {
		r.log.update(v.Case, func(log *caseLog) {
			log.add(newExample(v, "after the commit, "+v.String(), slices.Clone(rest.CallsUntil(r.Calls, got))), v.Symptom, false)
			log.mustRun = true
		})
	}
}

func newExample(v invariant.Violation, text string, calls []rest.Call) example {
	return example{v.Level, v.Harm(), v.Symptom, text, calls, runner.Facts{Pointer: v.Pointer}}
}
