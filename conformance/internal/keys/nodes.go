package keys

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
	"github.com/onceberg/onceberg/generated"
)

// CheckRetriesOnOtherNodes sends each mutation with a key to each of the session's nodes and undoes
// its effect. Every other node must then replay the retry.
func CheckRetriesOnOtherNodes(session *runner.Session) error {
	return checkRetries(session, func() error { return nil }, func(first, node *rest.Client) string {
		if node == first {
			return ""
		}
		return fmt.Sprintf("on node %s after a first attempt on %s", node.URL, first.URL)
	})
}

// CheckRetriesAfterRestart sends each mutation with a key to each of the session's nodes and undoes
// its effect. After restart returns, the catalog must be unchanged, and each node must replay the
// retries of the requests that it served.
func CheckRetriesAfterRestart(session *runner.Session, restart func() error) error {
	return checkRetries(session, restart, func(first, node *rest.Client) string {
		if node != first {
			return ""
		}
		return "after a restart of " + node.URL
	})
}

// checkRetries calls change between the first attempts and their retries. describe returns a phrase
// describing a retry on a node, or "" to skip that retry. The result is the worst of all retries,
// so it doesn't depend on the order of the nodes.
func checkRetries(session *runner.Session, change func() error, describe func(first, node *rest.Client) string) (worst error) {
	if session.Client.Config.Lifetime == nil && !session.Options.All {
		return runner.Skipf(needsAll)
	}
	r := &caseRun{Session: session}
	var attempts []undoneAttempt
	for _, node := range session.Nodes {
		sent, err := r.sendAndUndoAll(node)
		if err != nil {
			return err
		}
		attempts = append(attempts, sent...)
	}
	if err := change(); err != nil {
		return err
	}
	var calls []rest.Call
	for _, f := range attempts {
		for _, node := range session.Nodes {
			when := describe(f.node, node)
			if when == "" {
				continue
			}
			r.Client, r.Calls = node, slices.Clone(f.calls)
			err := r.checkUndoneRetry(f, when)
			if runner.IsWorse(runner.Should, err, worst) {
				worst, calls = err, r.Calls
			}
			if runner.NewResult("", err).Harm == runner.LostData {
				break // the state that the other nodes should have is gone
			}
		}
	}
	r.Calls = calls
	return worst
}

func (r *caseRun) checkUndoneRetry(f undoneAttempt, when string) error {
	operation := f.request.Operation().ID
	if now := f.readState(); !now.equal(f.after) {
		return runner.LostData.Failf("%s, acknowledged changes are missing. %s", when, describeChange(f.after, now)).
			About(rest.LastResponse(r.Calls)).Wantf("the state after the last acknowledged change")
	}
	got := r.Send(f.request, rest.WithKey(f.key))
	if r.hasOutlived(f.firstAttempt) {
		return errTooSlow
	}
	if err := cmp.Or(got.Err, checkUnchanged(f.mutation, f.after, "the retry of "+operation+" "+when, got)); err != nil {
		return err
	}
	if got.Status != f.response.Status {
		return runner.WrongStatus.Failf("the retry of %s %s got %v, but the first attempt got %v", operation, when, got, f.response).At(runner.Should).
			Wantf("%s", likeFirst(f.response, got))
	}
	return nil
}

// undoneAttempt is a first attempt whose effect was undone, along with its requests.
type undoneAttempt struct {
	*firstAttempt
	node  *rest.Client
	calls []rest.Call
}

// sendAndUndoAll sends a first attempt of each mutation that works on node, and undoes its effect.
func (r *caseRun) sendAndUndoAll(node *rest.Client) (attempts []undoneAttempt, err error) {
	r.Client, r.suite = node, NewSuite()
	for _, op := range generated.Operations {
		// The spec declares no key for createView.
		if preparations[op.ID] == nil || op.ID == "createView" || r.RequireAdvertised(op.ID) != nil {
			continue
		}
		r.operation, r.Calls = op, nil
		f, err := r.prepareAndSend()
		if err == nil && f.undo == nil {
			continue
		}
		if err == nil {
			f.undo()
			f.after = f.readState()
		}
		switch err = cmp.Or(r.Err, err); {
		case err == nil:
			attempts = append(attempts, undoneAttempt{f, node, r.Calls})
		case runner.NewResult("", r.Err).Status == runner.Skipped, r.probeOperation(op.ID).err != nil:
			r.Err = nil // the node lacks this operation, or one that prepares or undoes it
		default:
			return nil, err
		}
	}
	if len(attempts) == 0 {
		return nil, errors.New("no mutation works on " + node.URL + ", even without a key")
	}
	return attempts, nil
}
