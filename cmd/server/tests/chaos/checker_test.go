package chaos

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/onceberg/onceberg/internal/workload"
)

// kind is a kind of violation.
type kind string

const (
	lost          kind = "acknowledged, but not applied"
	doubled       kind = "applied more than once"
	torn          kind = "applied in part"
	falselyFailed kind = "reported as failed, but applied"
	differing     kind = "responses differ"
	invented      kind = "a response that no node sent"
	otherVersion  kind = "acknowledged with another version"
	unjustified   kind = "refused without a reason"
	unrequested   kind = "applied without a request"
	brokenChain   kind = "a broken chain of metadata"
	missingFile   kind = "a metadata file is missing"
	stuck         kind = "a reservation outlives its lease"
)

type violation struct {
	Kind kind
	Text string
}

func (v violation) String() string { return string(v.Kind) + ": " + v.Text }

// checker compares the responses that clients received with the changes in the database.
type checker struct {
	mode      mode
	mutations []*mutation
	ledger    *ledger

	byMark   map[string]*mutation
	byEffect map[effect][]*mutation // for drops and renames, which have no mark
	applied  map[*mutation]map[effect][]event

	existed map[string]bool   // all objects that ever existed
	newest  map[string]string // the last metadata file by object

	// repeated counts executions that changed nothing.
	repeated int
	found    []violation
}

// check returns all violations of a run.
func check(runMode mode, mutations []*mutation, l *ledger) (found []violation, repeated int) {
	c := &checker{
		mode: runMode, mutations: mutations, ledger: l,
		byMark: map[string]*mutation{}, byEffect: map[effect][]*mutation{},
		applied: map[*mutation]map[effect][]event{},
		existed: map[string]bool{}, newest: map[string]string{},
	}
	c.buildIndex()
	c.assignEvents()
	for _, m := range mutations {
		c.checkEffects(m)
		c.checkResponses(m)
	}
	c.checkChains()
	return c.found, c.repeated
}

func (c *checker) addViolation(k kind, format string, args ...any) {
	c.found = append(c.found, violation{k, fmt.Sprintf(format, args...)})
}

// buildIndex maps marks and effects to mutations.
func (c *checker) buildIndex() {
	for _, m := range c.mutations {
		c.byMark[m.Mark] = m
		c.applied[m] = map[effect][]event{}
		for _, e := range m.Effects {
			c.byEffect[e] = append(c.byEffect[e], m)
		}
	}
}

// assignEvents assigns each event to its mutation.
func (c *checker) assignEvents() {
	for _, e := range c.ledger.events {
		c.existed[e.Object] = true
		if e.To != "" {
			c.newest[e.Object] = e.To
		}
		if e.Same && c.mode != transactional {
			// In two-phase mode, the retry of a lost attempt runs again. That's allowed as long as
			// it changes nothing.
			c.repeated++
			continue
		}
		m, what := c.byMark[e.Mark], effect{e.Action, e.Object}
		if e.Action == drops || e.Action == renames {
			m = probableCause(c.byEffect[what])
		}
		if m == nil || !slices.Contains(m.Effects, what) {
			c.addViolation(unrequested, "%v; its mark is of %v", e, m)
			continue
		}
		c.applied[m][what] = append(c.applied[m][what], e)
	}
}

// probableCause returns the mutation most likely to have caused an effect, preferring acknowledged
// ones, then those with an unknown outcome, then rejected ones. There are multiple candidates when
// a client drops a namespace again after finding it non-empty.
func probableCause(candidates []*mutation) *mutation {
	for _, o := range []outcome{acknowledged, unknown, refused} {
		if i := slices.IndexFunc(candidates, func(m *mutation) bool { return m.Outcome == o }); i >= 0 {
			return candidates[i]
		}
	}
	return nil
}

// checkEffects compares the outcome of a mutation with its effects.
func (c *checker) checkEffects(m *mutation) {
	applied := 0
	transactions := map[int64]bool{}
	for _, e := range m.Effects {
		events := c.applied[m][e]
		if len(events) > 0 {
			applied++
			transactions[events[0].Tx] = true
		}
		if len(events) > 1 {
			c.addViolation(doubled, "%v: %v; responses %v", m, events, m.Responses)
		}
		if m.Outcome == acknowledged && len(events) == 1 && m.Response.Location != "" && !c.isVersion(m.Response.Location, events[0]) {
			c.addViolation(otherVersion, "%v got %s; %v", m, m.Response.Location, events[0])
		}
	}
	switch {
	case applied > 0 && (applied < len(m.Effects) || len(transactions) > 1):
		c.addViolation(torn, "%v: %d of %d effects in %d transactions: %v", m, applied, len(m.Effects), len(transactions), c.applied[m])
	case m.Outcome == acknowledged && applied == 0:
		c.addViolation(lost, "%v got %v; responses %v", m, m.Response, m.Responses)
	case m.Outcome == refused && applied > 0:
		c.addViolation(falselyFailed, "%v got %v; responses %v; %v", m, m.Response, m.Responses, c.applied[m])
	}
}

// isVersion reports whether location is the metadata file that e produced. Two-phase mode also
// accepts a later version, because the response after a lost attempt shows the newer state, as the
// spec allows.
func (c *checker) isVersion(location string, e event) bool {
	return location == e.To || c.mode == twoPhase && slices.ContainsFunc(c.ledger.events, func(later event) bool {
		return later.ID == e.ID && later.Seq > e.Seq && later.To == location
	})
}

// checkResponses compares all responses to a mutation.
func (c *checker) checkResponses(m *mutation) {
	var first *response
	for i, a := range m.Responses {
		switch {
		case !a.final():
			continue
		case first == nil:
			first = &m.Responses[i]
		case c.mode == twoPhase && !a.success() && a.Status == first.Status && a.Type == first.Type:
			// The first rejection's record was lost, and the second may describe a different state.
		case !a.equal(*first):
			c.addViolation(differing, "%v: %v and %v; %s and %s", m, *first, a, first.Digest, a.Digest)
		}
	}
	if m.Response.Status != 0 && !slices.ContainsFunc(m.Responses, m.Response.equal) {
		c.addViolation(invented, "%v got %v; responses %v", m, m.Response, m.Responses)
	}
	if m.Outcome == refused && m.Response.Status != 0 && (m.Certain || !c.hasReason(m)) {
		c.addViolation(unjustified, "%v got %v; responses %v", m, m.Response, m.Responses)
	}
}

// hasReason reports whether another mutation can explain why m, a valid request, was rejected.
func (c *checker) hasReason(m *mutation) bool {
	switch m.Response.Type {
	case "NoSuchNamespaceException", "NoSuchTableException", "NoSuchViewException":
		return m.Response.Status == http.StatusNotFound
	case "NamespaceNotEmptyException":
		return m.Response.Status == http.StatusConflict && c.hadEntries(m.Effects[0].Object)
	case "AlreadyExistsException":
		return m.Response.Status == http.StatusConflict && c.existed[m.Effects[0].Object]
	case "CommitFailedException":
		return m.Response.Status == http.StatusConflict && c.hasChanged(m.Bases)
	}
	return false
}

// hadEntries reports whether the namespace ever contained a table or view.
func (c *checker) hadEntries(namespace string) bool {
	for object := range c.existed {
		if within, name := workload.Split(object); within == namespace && name != "" {
			return true
		}
	}
	return false
}

// hasChanged reports whether any table's current snapshot differs from the required one. A snapshot
// never becomes current again once replaced.
func (c *checker) hasChanged(bases map[string]int64) bool {
	for table, base := range bases {
		if file := c.ledger.files[c.newest[table]]; file != nil && file.CurrentID() != base {
			return true
		}
	}
	return false
}
