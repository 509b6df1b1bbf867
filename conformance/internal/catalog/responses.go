package catalog

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/speccheck"
)

// SchemaCase is the ID of the cases that compare all responses of an operation with the spec's schemas. A wrong member
// thus fails one case, and not each case that loads a table.
const SchemaCase = "schema"

// JudgesWholeRun reports whether a case judges the responses of all other cases, and so also those of races.
func JudgesWholeRun(caseID string) bool { return caseID == SchemaCase || caseID == invariantCase }

const maxViolations = 8 // in a finding

var loadSpec = sync.OnceValues(func() (*speccheck.Spec, error) { return speccheck.New(speccheck.AllowNullSnapshotID) })

// responseLog collects the violations of the spec's schemas during a run.
type responseLog struct {
	mu         sync.Mutex
	operations map[string]*operationLog // by operationId, or by the kind of object for invariants
}

// operationLog contains an example for each violation of an operation, by the text of the violation.
type operationLog struct {
	serious, minor map[string]example
	places         map[string]bool // of the invariants that have an example
}

// entry returns the log with a name, which it creates if necessary. The caller holds the lock.
func (l *responseLog) entry(name string) *operationLog {
	if l.operations[name] == nil {
		l.operations[name] = &operationLog{map[string]example{}, map[string]example{}, map[string]bool{}}
	}
	return l.operations[name]
}

// example is a call whose response violates a schema at a place.
type example struct {
	rest.Call
	place string
}

// check compares a response with the spec.
func (l *responseLog) check(call rest.Call) {
	declared, err := loadSpec() // the schema cases report the error
	op, got := call.Request.Operation(), call.Response
	if err != nil || op == nil || got.Err != nil || got.IsThrottled() { // a gateway has its own format
		return
	}
	l.checkInvariants(call)
	violations := declared.CheckResponse(op.ID, got.Status, got.Header, got.Body)
	l.mu.Lock()
	defer l.mu.Unlock()
	log := l.entry(op.ID)
	for _, v := range violations {
		examples := log.serious
		switch v.Severity {
		case speccheck.Tolerated:
			continue
		case speccheck.Minor:
			examples = log.minor
		}
		examples[rest.Truncate(fmt.Sprintf("response %d, %s: %s", got.Status, v.Place, v.Reason), maxValue)] = example{call, v.Place}
	}
}

func schemaCases() (cases []definition) {
	for _, op := range generated.Operations {
		if Untested[op.ID] == "" {
			cases = append(cases, newCase(op.ID+"/"+SchemaCase, must, "", "all responses match the spec's schemas",
				func(r *caseRun) { r.reportLog(must, op.ID, op.ID) }))
		}
	}
	return append(cases, invariantCases()...)
}

// reportLog reports the violations in the log with a name. To get responses, it runs the cases of the operation that
// were not selected, but not their many copies and variants.
func (r *caseRun) reportLog(level runner.Level, operation, name string) {
	if _, err := loadSpec(); err != nil {
		r.end(err)
		return
	}
	if slices.Contains(r.missingOperations(), operation) {
		r.skipMissing(operation)
		return
	}
	for i, d := range definitions() {
		if _, started := r.started.Load(d.Description); d.Operation == operation && !started && !d.isDerived && r.Ctx.Err() == nil {
			r.WithChild(strconv.Itoa(i), func(child *runner.Session) { _ = d.runIn(child, r.sharedState) })
		}
	}
	r.log.mu.Lock()
	defer r.log.mu.Unlock()
	switch log := r.log.operations[name]; {
	case log == nil:
		r.skipf("the run has no response of the operation")
	case len(log.serious) > 0:
		r.reportViolations(level, log.serious)
	case len(log.minor) > 0:
		r.reportViolations(quality, log.minor)
	}
}

func (r *caseRun) reportViolations(level runner.Level, examples map[string]example) {
	texts := slices.Sorted(maps.Keys(examples))
	var places []string
	for _, e := range examples {
		places = append(places, e.place)
	}
	more := ""
	if len(texts) > maxViolations {
		texts, more = texts[:maxViolations], fmt.Sprintf("; and %d more", len(texts)-maxViolations)
	}
	for _, text := range texts {
		if e := examples[text]; !slices.ContainsFunc(r.Calls, func(c rest.Call) bool { return c.Exchange() == e.Exchange() }) {
			r.Calls = append(r.Calls, e.Call)
		}
	}
	r.end(runner.WrongDetail.Failf("%s%s", strings.Join(texts, "; "), more).At(level).With(places...))
}
