package catalog

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/invariant"
	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// invariantCase is the ID of the cases that compare all metadata of a run with the table spec and the view spec. A
// wrong log thus fails one case, and not each case that loads a table.
const invariantCase = "invariants"

func invariantCases() (cases []definition) {
	for _, k := range []rest.Kind{rest.Tables, rest.Views} {
		source := map[rest.Kind]string{rest.Tables: metadataSource, rest.Views: viewSpec + "View Metadata"}[k]
		cases = append(cases, newCase("load"+kindName(k)+"/"+invariantCase, should, source,
			fmt.Sprintf("all %s metadata of the run follows the rules of its spec", k),
			func(r *caseRun) { r.reportLog(should, "load"+kindName(k), string(k)) }))
	}
	return cases
}

var indexes = regexp.MustCompile(`/\d+`)

// checkInvariants checks the metadata in a response. The log has it under the kind of the object.
func (l *responseLog) checkInvariants(call rest.Call) {
	body := call.Response.Body
	if !call.Response.OK() || strings.Contains(call.Request.Query, "snapshots=refs") || !bytes.Contains(body, []byte(`"metadata"`)) {
		return
	}
	k := rest.Tables
	if bytes.Contains(body, []byte(`"view-uuid"`)) {
		k = rest.Views
	}
	violations := invariant.Check(invariant.Parse(body))
	l.mu.Lock()
	defer l.mu.Unlock()
	log := l.entry(string(k))
	for _, v := range violations {
		examples, place := log.serious, indexes.ReplaceAllString(v.Pointer, "/0")
		if v.Level == quality {
			examples = log.minor
		}
		if !log.places[place+string(v.Level)] { // the texts contain IDs and times, so each place gets one example
			log.places[place+string(v.Level)], examples[v.String()] = true, example{call, place}
		}
	}
}

// expectValidChange notes the worst rule that a commit breaks. No other client may have changed the object.
func (r *caseRun) expectValidChange(before []byte, q rest.Request, got rest.Response) {
	change := invariant.Change{Before: invariant.Parse(before), After: invariant.Parse(got.Body), Request: q.EncodedBody()}
	if violations := invariant.CheckChange(change); r.Err == nil && len(violations) > 0 {
		r.notef(violations[0].Level, "after the commit, %v", violations[0])
	}
}
