package keys

import (
	"cmp"
	"fmt"
	"slices"
	"sync"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
	"github.com/onceberg/onceberg/generated"
)

// probe is the result of a preliminary check that runs before an operation's first case. It shows
// whether the operation works without a key, and whether the server ignores the key.
type probe struct {
	// err explains why the operation fails even without a key. It is nil if the operation works.
	err error
	// partialEffect describes the change that a rejected request made to the catalog, or is "".
	partialEffect string
	calls         []rest.Call // evidence for partialEffect
	// acceptsKey is true if the operation's ordinary request succeeds with a key.
	acceptsKey bool
	// ignoresKey is true if the server executes a retry again.
	ignoresKey bool
	// isReplayed is true if the server replays several retries in a row.
	isReplayed bool
	// isStuck is true if a retry is still told to wait long after its first attempt has completed.
	isStuck bool
}

// probeConnections is the number of additional connections on which a probe retries its request.
const probeConnections = 3

// maxProbes limits how often an operation is probed on a server that stays busy.
const maxProbes = 3

// sharedProbe caches an operation's latest probe for all of its cases.
type sharedProbe struct {
	mu   sync.Mutex
	runs int
	last probe

	checkPlainRetry sync.Once
	plainRetryCause runner.Cause

	checkScan      sync.Once
	scanIgnoresKey bool
}

// probeOperation returns an operation's probe. It probes again only if the previous probe hit a
// transient error.
func (r *caseRun) probeOperation(operationID string) probe {
	shared := r.suite.probes[operationID]
	shared.mu.Lock()
	defer shared.mu.Unlock()
	mayRepeat := isTransient(shared.last.err) && shared.runs < maxProbes
	if shared.runs == 0 || mayRepeat {
		shared.runs++
		shared.last = r.runProbe(operationID, shared.runs)
	}
	return shared.last
}

func (r *caseRun) runProbe(operationID string, number int) (p probe) {
	r.WithSharedChild(fmt.Sprint(operationID, number), func(child *runner.Session) {
		run := r.suite.newRun(child, "probe", generated.FindOperation(operationID))
		p = probe{}
		p.sendWithoutKey(run)
		p.err = child.Conclude(p.err)
		switch {
		case p.err == nil:
			p.retryWithKey(run)
			p.isStuck = runner.NewResult("", run.explainStall(nil)).Cause == runner.StuckKey
		case p.problem() != "" && !r.Client.Advertises(run.operation):
			p.err = runner.Skipf("the server does not advertise the operation, and it fails even without a key: %v", p.err)
		}
	})
	return p
}

// isTransient reports whether the cause of an outcome may be gone by the next run.
func isTransient(err error) bool {
	return slices.Contains(runner.NewResult("", err).Symptoms, runner.Transient)
}

// sendWithoutKey sends a request without a key, and sets err if the operation does not work.
func (p *probe) sendWithoutKey(r *caseRun) {
	prepared, err := r.prepare()
	if err != nil {
		p.err = err
		return
	}
	before := prepared.readState()
	got := r.Send(prepared.request, rest.SendOptions{})
	after := prepared.readState()
	switch {
	case r.Err != nil:
		p.err = r.Err
	case !got.OK():
		p.err = fmt.Errorf("the operation fails even without a key: %v", got)
		if prepared.request.LacksFeature(got) {
			p.err = runner.Skipf("the server does not support this use of %s (%d)", r.operation.ID, got.Status)
		}
		if got.Refused() && !after.equal(before) {
			p.calls = r.Calls
			p.partialEffect = fmt.Sprintf("the request was rejected with %v, but still had an effect. %s", got, describeChange(before, after))
		}
	case prepared.state != nil && after.equal(before):
		p.err = fmt.Errorf("the operation has no effect even without a key, although it got %v", got)
	}
}

// retryWithKey sends a request with a key, and then its retry. It sets ignoresKey if the server
// executes the retry.
func (p *probe) retryWithKey(r *caseRun) {
	prepared, err := r.prepare()
	if err != nil {
		return
	}
	f := r.sendWithNewKey(prepared)
	if !f.response.OK() {
		return
	}
	p.acceptsKey = true
	if prepared.undo != nil {
		prepared.undo()
	}
	f.after = prepared.readState()
	retry := r.Send(prepared.request, rest.WithKey(f.key))
	after := prepared.readState()
	isSometimesExecuted := false
	switch {
	case r.Err != nil || retry.Err != nil:
	case !after.equal(f.after), f.hasNewPlan(retry):
		p.ignoresKey = true
	case retry.OK():
		later := r.repeatRetry(f, rest.SendOptions{}, probeConnections)
		p.isReplayed = later == replayed
		isSometimesExecuted = later == executed
	case retry.Refused() && !retry.IsCallerSpecific():
		// If the request is rejected the same way without a key, the retry was executed.
		p.ignoresKey = rest.Difference(retry, r.Send(prepared.request, compareWithoutKey)) == ""
	}

	if !p.ignoresKey && !isSometimesExecuted {
		return
	}
	cause := runner.UnsharedKeys
	if !r.suite.hasUnsharedKeys.Load() {
		cause = r.explainSecondRun()
	}
	switch {
	case cause == runner.UnsharedKeys:
		r.suite.hasUnsharedKeys.Store(true)
		p.ignoresKey = false
	case cause == runner.LostRecords, isSometimesExecuted:
		r.suite.losesRecords.Store(true)
		p.ignoresKey = false
	}
}

// problem explains why the operation fails even without a key. It returns "" if the operation works
// or was skipped.
func (p *probe) problem() string {
	if runner.NewResult("", p.err).Status != runner.Inconclusive {
		return ""
	}
	return runner.MaskNamespaces(p.err.Error())
}

// findHonoringOperation returns the first of the operations that works and honors keys, or "".
func (r *caseRun) findHonoringOperation(operationIDs ...string) string {
	for _, id := range operationIDs {
		if r.RequireAdvertised(id) == nil {
			p := r.probeOperation(id)
			if p.err == nil && !p.ignoresKey {
				return id
			}
			if isTransient(p.err) {
				r.Err = cmp.Or(r.Err, p.err)
			}
		}
	}
	return ""
}

// selectOperation is like findHonoringOperation, but also makes the result the operation of a
// server-wide case.
func (r *caseRun) selectOperation(operationIDs ...string) string {
	id := r.findHonoringOperation(operationIDs...)
	r.operation = generated.FindOperation(id)
	return id
}

// runDefinition runs a case, unless the operation fails even without a key, in which case it
// returns that error.
func (r *caseRun) runDefinition(d *definition) error {
	if r.operation != nil {
		p := r.probeOperation(r.operation.ID)
		if p.partialEffect != "" && d.ID == "partial-effect" {
			r.Calls = p.calls
			return runner.Failf("%s", p.partialEffect).About(rest.LastResponse(p.calls)).Because(d.cause)
		}
		isBroken := p.problem() != "" && !isTransient(p.err)
		if isBroken && slices.Contains(crossedDefinitions, d) {
			return runner.Repeatsf("the operation fails even without a key; see the replay case")
		}
		if p.err != nil {
			return p.err
		}
		if p.ignoresKey && (d.ID == "other-principal" || d.ID == "etag") {
			return runner.Skipf("the server ignores the key, so there is no stored response")
		}
	}
	err := r.assignCause(r.explainStall(d.run(r)), d.cause)
	if len(r.Calls) == 0 && runner.NewResult("", err).Status == runner.Fail {
		// The finding is about the configuration, and needs a request as evidence.
		r.SendOnce(r.Client.ConfigRequest(), rest.SendOptions{})
	}
	return runner.MarkByDefault(err, rest.LastResponse(r.Calls))
}

// testPartialEffect sends an invalid request without a key, and checks that it changes nothing.
func testPartialEffect(r *caseRun, p *preparedRequest) error {
	if p.rejected == nil {
		return errNoRejection
	}
	m, _ := p.rejected()
	before := m.readState()
	got := r.Send(m.request, rest.SendOptions{})
	after := m.readState()
	switch {
	case got.Refused() && !after.equal(before):
		return runner.Failf("the request was rejected with %v, but still had an effect. %s", got, describeChange(before, after))
	case !got.Refused():
		return fmt.Errorf("the request should have been rejected, but got %v", got)
	}
	return nil
}
