package keys

import (
	"fmt"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// preparation creates the objects that a request needs, and returns the request.
type preparation = func(*caseRun) *preparedRequest

// attemptKind is a class of first attempts, such as a successful change or a rejected request.
type attemptKind struct {
	id    string // a symptom in baselines, so it must not change
	title string // for findings
	// requests maps each applicable operationId to the preparation of its request.
	requests map[string]preparation
	// send sends the request with a new key. It returns an error if the response doesn't fit this
	// kind.
	send func(*caseRun, *preparedRequest) (*firstAttempt, error)
}

// Kinds of first attempts that change something.
var (
	change    = &attemptKind{"change", "a successful change", preparations, (*caseRun).sendFirstAttempt}
	appending = &attemptKind{"append", "an append", map[string]preparation{
		"updateTable":       prepareAppend,
		"commitTransaction": inTransaction(prepareAppend),
	}, (*caseRun).sendAppend}
)

// Kinds of first attempts that succeed without changing anything. Servers often return early from
// these, before storing the key.
var (
	noChange = &attemptKind{"no-change", "the removal of a missing property", map[string]preparation{
		"updateProperties":  prepareNoOpUpdate(removeAbsentProperty),
		"updateTable":       prepareNoOpCommit(rest.Tables, removeAbsentProperty),
		"commitTransaction": inTransaction(prepareNoOpCommit(rest.Tables, removeAbsentProperty)),
		"replaceView":       prepareNoOpCommit(rest.Views, removeAbsentProperty),
	}, (*caseRun).sendNoOpAttempt}
	sameValue = &attemptKind{"same-value", "an update to the current value", map[string]preparation{
		"updateProperties":  prepareNoOpUpdate(setSameValue),
		"updateTable":       prepareNoOpCommit(rest.Tables, setSameValue),
		"commitTransaction": inTransaction(prepareNoOpCommit(rest.Tables, setSameValue)),
		"replaceView":       prepareNoOpCommit(rest.Views, setSameValue),
		"registerTable":     prepareNoOpOverwrite,
	}, (*caseRun).sendNoOpAttempt}
	noUpdates = &attemptKind{"no-updates", "a commit without updates", map[string]preparation{
		"updateTable":       prepareEmptyCommit,
		"commitTransaction": inTransaction(prepareEmptyCommit),
	}, (*caseRun).sendNoOpAttempt}
)

// Kinds of first attempts that are rejected. Most operations can return both 404 and 409, from
// different code paths.
var (
	rejection      = &attemptKind{"refusal", "a rejected request", preparations, (*caseRun).sendRejectedVariant}
	otherRejection = &attemptKind{"other-refusal", "a request rejected because of another object", map[string]preparation{
		"dropNamespace":     prepareNonEmptyNamespaceDrop,
		"createTable":       prepareCreationWithoutNamespace(rest.Tables),
		"createView":        prepareCreationWithoutNamespace(rest.Views),
		"updateTable":       prepareCommitWithoutTable,
		"commitTransaction": inTransaction(prepareCommitWithoutTable),
		"renameTable":       prepareRenameToUsedName(rest.Tables),
		"renameView":        prepareRenameToUsedName(rest.Views),
	}, (*caseRun).sendRejectedAttempt}
)

// sendAttempt prepares and sends a first attempt of the given kind for the case's operation.
func (r *caseRun) sendAttempt(kind *attemptKind) (*firstAttempt, error) {
	prepare := kind.requests[r.operation.ID]
	if prepare == nil {
		return nil, errNoSuchAttempt
	}
	p := prepare(r)
	if r.Err != nil {
		return nil, r.Err
	}
	return kind.send(r, p)
}

// sendWithNewKey sends a first attempt without checking its response.
func (r *caseRun) sendWithNewKey(p *preparedRequest) *firstAttempt {
	f := &firstAttempt{preparedRequest: p, key: newKey(), started: time.Now()}
	f.response = r.Send(p.request, rest.WithKey(f.key))
	return f
}

func (r *caseRun) sendAppend(p *preparedRequest) (*firstAttempt, error) {
	p.addsFiles = true
	return r.sendFirstAttempt(p)
}

// sendNoOpAttempt sends a request that requires no change, although the server may write new
// metadata anyway.
func (r *caseRun) sendNoOpAttempt(p *preparedRequest) (*firstAttempt, error) {
	f := r.sendWithNewKey(p)
	if !f.response.OK() {
		return nil, r.explainKeyFailure(p.request, f.response)
	}
	f.after = p.readState()
	return f, r.Err
}

func (r *caseRun) sendRejectedVariant(p *preparedRequest) (*firstAttempt, error) {
	if p.rejected == nil {
		return nil, errNoRejection
	}
	m, fix := p.rejected()
	return r.sendRejectedAttempt(&preparedRequest{mutation: m, undo: fix})
}

func (r *caseRun) sendRejectedAttempt(p *preparedRequest) (*firstAttempt, error) {
	f := r.sendWithNewKey(p)
	if f.response.Refused() && !f.response.IsCallerSpecific() {
		return f, nil
	}
	if f.response.OK() && r.caseID != "refusal" {
		// The request changed the catalog, so repeating it without a key would prove nothing.
		return nil, runner.Skipf("the case needs a rejected request, but the server returned %v", f.response)
	}
	plain := r.Send(p.request, compareWithoutKey)
	switch {
	case plain.Refused() && f.response.OK():
		return nil, runner.Failf("a request got %v with a key, but %v without one", f.response, plain).
			Wantf("%d, as without a key", plain.Status)
	case plain.Refused():
		return nil, runner.Skipf("a request that is rejected without a key got %v with one; see the replay case", f.response)
	}
	return nil, fmt.Errorf("the request should have been rejected, but got %v", plain)
}

// initialProperties are the properties that the suite creates tables and views with.
var initialProperties = map[string]string{"conform.step": "0"}

func removeAbsentProperty(s subject) rest.Request { return s.removeRequest(otherClientProperty) }

func setSameValue(s subject) rest.Request { return s.setRequest(initialProperties) }

// noOpUntilUpdated prepares a mutation that has no effect until another client updates its subject.
func (r *caseRun) noOpUntilUpdated(m mutation) *preparedRequest {
	return &preparedRequest{mutation: m, undo: r.newSender(m.subject.setRequest(otherClientProperties("set")))}
}

func prepareNoOpUpdate(request func(subject) rest.Request) preparation {
	return func(r *caseRun) *preparedRequest {
		name := r.CreateNamespace(initialProperties)
		return r.noOpUntilUpdated(r.onNamespace(request(namespaceName(name)), name))
	}
}

func prepareNoOpCommit(k rest.Kind, request func(subject) rest.Request) preparation {
	return func(r *caseRun) *preparedRequest {
		o := r.createObject(k, r.CreateNamespace(nil), "idle")
		return r.noOpUntilUpdated(r.onObject(request(o), o))
	}
}

func prepareNoOpOverwrite(r *caseRun) *preparedRequest {
	table := r.createObject(rest.Tables, r.CreateNamespace(nil), "idle")
	q := rest.RegisterRequest(rest.Tables, table.namespace, table.name, table.location)
	rest.AsObject(q.Body)["overwrite"] = true
	return r.noOpUntilUpdated(r.onObject(q, table))
}

// prepareEmptyCommit prepares a commit with requirements but no updates. Executing it again fails
// once a column has been added.
func prepareEmptyCommit(r *caseRun) *preparedRequest {
	table := r.createObject(rest.Tables, r.CreateNamespace(nil), "idle")
	hasOneColumn := map[string]any{"type": "assert-last-assigned-field-id", "last-assigned-field-id": 1}
	return &preparedRequest{
		mutation: r.newCommit(table, table.commitBody([]any{}, hasOneColumn)),
		undo:     r.newColumnAdder(table),
	}
}

func prepareNonEmptyNamespaceDrop(r *caseRun) *preparedRequest {
	table := r.createObject(rest.Tables, r.CreateNamespace(nil), "content")
	drop := namespaceName(table.namespace).dropRequest()
	return &preparedRequest{mutation: r.onNamespace(drop, table.namespace), undo: r.newSender(table.dropRequest())}
}

func prepareCreationWithoutNamespace(k rest.Kind) preparation {
	return func(r *caseRun) *preparedRequest {
		o := object{kind: k, namespace: r.NewNamespaceName(), name: "early"}
		return &preparedRequest{
			mutation: r.onObject(o.createRequest(initialProperties), o),
			undo:     r.newSender(rest.CreateNamespaceRequest(o.namespace, nil)),
		}
	}
}

func prepareCommitWithoutTable(r *caseRun) *preparedRequest {
	table := object{kind: rest.Tables, namespace: r.CreateNamespace(nil), name: "missing"}
	return &preparedRequest{
		mutation: r.onObject(table.setRequest(initialProperties), table),
		undo:     r.newSender(table.createRequest(otherClientProperties("created"))),
	}
}

func prepareRenameToUsedName(k rest.Kind) preparation {
	return func(r *caseRun) *preparedRequest {
		from := r.createObject(k, r.CreateNamespace(nil), "old")
		to := r.createObject(k, from.namespace, "used")
		return &preparedRequest{mutation: r.newRename(from, to), undo: r.newSender(to.dropRequest())}
	}
}
