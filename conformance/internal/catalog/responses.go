package catalog

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/onceberg/onceberg/conformance/internal/invariant"
	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/wire/speccheck"
	"github.com/onceberg/onceberg/spec"
)

// SchemaCase is the ID of the cases that validate all of an operation's responses against the
// spec's schemas. That way a bad field fails one case, rather than every case that loads a table.
const SchemaCase = "schema"

// JudgesWholeRun reports whether a case checks the responses that all other cases received,
// including those from races.
func JudgesWholeRun(caseID string) bool {
	return caseID == SchemaCase || strings.HasPrefix(caseID, invariant.CaseID)
}

const maxViolations = 8 // in a finding

var loadSpec = sync.OnceValues(func() (*speccheck.Spec, error) {
	return speccheck.New(spec.Document(), speccheck.AllowNullSnapshotID)
})

// responseLog collects schema and invariant violations during a run.
type responseLog struct {
	mu        sync.Mutex
	cases     map[string]*caseLog // by OPERATION/CASE
	shortened sync.Map            // violations that already have a shrunk sequence as their example
}

// caseLog holds one example of each violation that a case will report.
type caseLog struct {
	examples map[string]example
	// mustRun is true if another case deferred a violation to this one instead of failing, so this
	// case has to run even if it wasn't selected.
	mustRun bool
	// controls holds the failed control attempts of other cases; see testGroups.
	controls []attempt
}

// example is one occurrence of a violation.
type example struct {
	level       runner.Level
	harm        runner.Harm
	place, text string
	calls       []rest.Call
	facts       runner.Facts
}

// update calls change on the named case's log, creating the log if necessary.
func (l *responseLog) update(name string, change func(*caseLog)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.cases[name] == nil {
		l.cases[name] = &caseLog{examples: map[string]example{}}
	}
	change(l.cases[name])
}

// read returns the named case's log. The log exists only if the run has had something to check for
// that case.
func (l *responseLog) read(name string) (log caseLog, exists bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.cases[name] != nil {
		log = *l.cases[name]
	}
	return log, l.cases[name] != nil
}

// add keeps one example for each key and level.
func (l *caseLog) add(e example, key string, replaces bool) {
	if key += " " + string(e.level); replaces || l.examples[key].calls == nil {
		l.examples[key] = e
	}
}

// check compares a response with the spec.
func (l *responseLog) check(call rest.Call) {
	declared, err := loadSpec() // the schema cases report the error
	op, got := call.Request.Operation(), call.Response
	// Skip throttled responses, because a gateway uses its own error format.
	if err != nil || op == nil || got.Err != nil || got.IsThrottled() {
		return
	}
	l.checkInvariants(call)
	violations := declared.CheckResponse(op.ID, got.Status, got.Header, got.Body)
	l.update(op.ID+"/"+SchemaCase, func(log *caseLog) {
		for _, v := range violations {
			text := rest.Truncate(fmt.Sprintf("in a %d response, %s: %s", got.Status, v.Place, v.Reason), maxValue)
			e := example{must, runner.WrongDetail, v.Place, text, []rest.Call{call}, schemaFacts(got.Status, v)}
			if v.Severity == speccheck.Minor {
				e.level = quality
			}
			if v.Severity != speccheck.Tolerated {
				log.add(e, e.text, false)
			}
		}
	})
}

func schemaCases() (cases []definition) {
	for _, op := range generated.Operations {
		if Untested[op.ID] == "" {
			name := op.ID + "/" + SchemaCase
			cases = append(cases, newCase(name, must, "", "all responses match the OpenAPI schemas",
				func(r *caseRun) { r.reportLog(op.ID, name, name) }))
		}
	}
	return append(cases, invariantCases()...)
}

// reportLog reports the violations logged under name. input names the log whose existence shows
// that the run checked anything at all. To collect responses, reportLog first runs the operation's
// unselected cases, except for their many format copies and variants.
func (r *caseRun) reportLog(operation, input, name string) {
	if _, err := loadSpec(); err != nil {
		r.end(err)
		return
	}
	if slices.Contains(r.routes.missingOperations(r.Session), operation) {
		r.skipMissing(operation)
		return
	}
	earlier, _ := r.log.read(name)
	for i, d := range definitions() {
		if _, started := r.started.Load(d.Description); d.Operation == operation && !started && !d.isDerived && !earlier.mustRun && r.Ctx.Err() == nil {
			r.WithChild(strconv.Itoa(i), func(child *runner.Session) { _ = d.runIn(child, r.sharedState) })
		}
	}
	if log, _ := r.log.read(name); len(log.examples) > 0 {
		r.reportViolations(log.examples)
	} else if _, exists := r.log.read(input); !exists {
		r.skipf("the run received no response from this operation")
	}
}

// reportViolations fails the case with the serious examples or, if there are none, the quality
// ones.
func (r *caseRun) reportViolations(examples map[string]example) {
	keys, level, harm := slices.Sorted(maps.Keys(examples)), quality, runner.WrongDetail
	if serious := slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return examples[key].level == quality }); len(serious) > 0 {
		keys = serious
	}
	slices.SortStableFunc(keys, func(a, b string) int { return len(examples[a].calls) - len(examples[b].calls) })
	var texts, places []string
	for i, key := range keys {
		e := examples[key]
		if e.level.Rank() > level.Rank() {
			level = e.level
		}
		if e.harm.Rank() > harm.Rank() {
			harm = e.harm
		}
		if places = append(places, e.place); i >= maxViolations {
			continue
		}
		texts = append(texts, e.text)
		// Among examples with several requests, the report reproduces only the shortest.
		if (i == 0 || len(examples[keys[i-1]].calls) == 1) && !slices.ContainsFunc(r.Calls, func(c rest.Call) bool { return c.Exchange() == e.calls[0].Exchange() }) {
			r.Calls = append(r.Calls, e.calls...)
		}
	}
	if len(keys) > maxViolations {
		texts = append(texts, fmt.Sprint(len(keys)-maxViolations, " more"))
	}
	r.inspect(rest.LastResponse(examples[keys[0]].calls))
	r.end(harm.Failf("%s", strings.Join(texts, ". Also: ")).At(level).With(places...).WithFacts(examples[keys[0]].facts))
}

// schemaFacts describes a schema violation in a response with the given status.
func schemaFacts(status int, v speccheck.Violation) runner.Facts {
	switch {
	case status == http.StatusInternalServerError:
		return runner.Facts{Topic: "body-of-500"} // one handler usually writes them all
	case strings.HasPrefix(v.Place, "/"):
		return runner.Facts{Pointer: v.Place}
	}
	return runner.Facts{Topic: v.Place + " " + v.Constraint}
}
