package conformance

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/catalog"
	"github.com/onceberg/onceberg/conformance/internal/render"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
)

// tally is a set of names with a flag for each, such as whether any case tested it.
type tally map[string]bool

func (t tally) add(name string, tested bool) { t[name] = t[name] || tested }

// format returns a summary such as "5 of 18 operations".
func (t tally) format(noun string) string {
	n := 0
	for _, tested := range t {
		if tested {
			n++
		}
	}
	return fmt.Sprintf("%d of %d %s", n, len(t), noun)
}

// hasRun reports whether the case passed or failed. r may be nil.
func (r *Result) hasRun() bool { return r != nil && (r.Status == Pass || r.Status == Fail) }

// coverage describes what was and wasn't tested for the grade whose results includes selects.
func (r *Report) coverage(includes func(Result) bool) (text string) {
	switch r.Suite {
	case ClusterSuite:
		return r.clusterCoverage()
	case CatalogSuite:
		text = r.catalogCoverage()
	default:
		text = r.keyCoverage(includes)
	}
	if len(r.Untested) > 0 {
		text += fmt.Sprintf("; %s not tested", render.Plural(len(r.Untested), "advertised endpoint"))
	}
	return text + "; nodes and restarts not tested"
}

func (r *Report) clusterCoverage() string {
	text := fmt.Sprintf("nodes: %d, restarts: %d", len(r.Nodes), r.Restarts)
	if r.Restarts == 0 {
		text += "; restarts not tested"
	}
	if !r.Result(ServerWide, "retry-other-node").hasRun() && !r.Result(ServerWide, "retry-after-restart").hasRun() {
		text += "; retries not tested"
	}
	return text
}

// untestedEndpoints returns the advertised endpoints that are relevant to the suite but have no
// cases.
func (r *Report) untestedEndpoints(advertised []string) (untested []string) {
	for _, endpoint := range advertised {
		endpoint = strings.Join(strings.Fields(endpoint), " ")
		i := slices.IndexFunc(generated.Operations, func(op *runtime.Operation) bool { return op.Endpoint() == endpoint })
		if i < 0 || r.Suite == CatalogSuite && catalog.Untested[generated.Operations[i].ID] != "" {
			untested = append(untested, endpoint)
		}
	}
	return untested
}

// keyCoverage describes the operations and key cases that a grade is based on.
func (r *Report) keyCoverage(includes func(Result) bool) string {
	operations := tally{}
	var untested []string
	for _, c := range r.Cases {
		if c.Level == Quality || !includes(Result{Case: c.ID}) {
			continue
		}
		tested := r.Result(ServerWide, c.ID).hasRun()
		for _, op := range r.Operations {
			if includes(Result{Operation: op.ID, Case: c.ID}) {
				hasRun := r.Result(op.ID, c.ID).hasRun()
				operations.add(op.ID, hasRun)
				tested = tested || hasRun
			}
		}
		if !tested {
			untested = append(untested, c.ID)
		}
	}
	noun := "operations"
	if len(operations) < len(r.Operations) { // the grade omits scanOperations
		noun = "mutations"
	}
	text := operations.format(noun) + " were tested"
	if len(operations) > 1 && !slices.Contains(slices.Collect(maps.Values(operations)), false) {
		text = fmt.Sprintf("all %d %s were tested", len(operations), noun)
	}
	const maxNames = 5
	switch {
	case len(untested) > maxNames:
		return fmt.Sprintf("%s; %d case types not tested", text, len(untested))
	case len(untested) > 0:
		return text + "; " + strings.Join(untested, ", ") + " not tested"
	default:
		return text
	}
}

// catalogCoverage describes how much of the spec a catalog run tested.
func (r *Report) catalogCoverage() string {
	operations, updates, requirements := tally{}, tally{}, tally{}
	for _, op := range r.Operations {
		operations.add(op.ID, false)
	}
	for _, c := range r.Cases {
		if c.Operation == ServerWide {
			continue
		}
		tested := r.Result(c.Operation, c.ID).hasRun()
		operations.add(c.Operation, tested && !catalog.JudgesWholeRun(c.ID))
		if strings.HasPrefix(c.Covers, "assert-") {
			requirements.add(c.Covers, tested)
		} else if c.Covers != "" {
			updates.add(c.Covers, tested)
		}
	}
	return fmt.Sprintf("%s, %s, %s were tested; authorization, data files and idempotency keys not tested",
		operations.format("operations"), updates.format("updates"), requirements.format("requirements"))
}
