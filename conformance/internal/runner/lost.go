package runner

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// This file keeps lost responses from affecting the verdict. Reads and retries are simply resent.
// Losing any other response leaves the catalog in an unknown state, so the case restarts in fresh
// namespaces.

// maxRestarts is how many times a case may restart after a lost response.
const maxRestarts = 2

// sendAndRecover sends a request and handles the loss of its response. A case may hold the loss
// against the server only if every resend is lost too.
func (r *Session) sendAndRecover(q rest.Request, o rest.SendOptions) rest.Response {
	isRetry := r.reusesKey(o)
	if r.avoidsIdleConnections && !q.IsRead() {
		o.Via = o.Via.WithNewConnections()
	} else if isRetry && !o.IsConcurrent() && !o.SameConnection {
		// A real client retries because its connection failed, so its retry may reach another node.
		o.Via = o.Via.WithOwnConnections()
		defer o.Via.Transport.CloseIdleConnections()
	}
	first := r.sendAndMeasure(q, o, isRetry)
	if !first.IsLost() || o.Disconnect || r.ExpectsOutages {
		return first
	}

	isHarmless := q.IsRead() || r.MayRepeatAll
	if !isHarmless && o.Keys == nil {
		r.noteLoss(q, first)
		return first
	}
	got, isPersistent := o.Via.Resend(r.Ctx, q, o)
	// Resending a first attempt or a concurrent duplicate turns it into a plain retry, which tests
	// something else.
	isEquivalent := isHarmless || isRetry && !o.IsConcurrent()
	isRecovered := isEquivalent && !got.IsLost()
	if !isRecovered && !isPersistent {
		r.noteLoss(q, first)
	}
	return got
}

// noteLoss makes the case inconclusive. A loss after the final restart is not treated as transient,
// so a baseline can record it.
func (r *Session) noteLoss(q rest.Request, got rest.Response) {
	text := fmt.Sprintf("%s %s got no complete response: %v", q.Method, r.Client.Path(q), got)
	outcome := Transientf("%s", text)
	if r.restarts == maxRestarts {
		outcome = fmt.Errorf("a response was lost in each of %d runs, even on new connections. %s", maxRestarts+1, text)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.loss = cmp.Or(r.loss, outcome)
	r.hasLoss = true
	r.noResponse = true
}

// setRestarts tells a new session how many earlier runs of its case lost a response.
func (r *Session) setRestarts(restarts int) {
	r.restarts = restarts
	r.avoidsIdleConnections = restarts > 0
}

// WithSharedChild is like WithChild, for results that other cases also use. After a lost response,
// it calls f again with a new child.
func (r *Session) WithSharedChild(name string, f func(*Session)) {
	for restarts := range maxRestarts + 1 {
		var hasLoss bool
		r.WithChild(name, func(child *Session) {
			child.setRestarts(restarts)
			f(child)
			hasLoss = child.hasLoss
		})
		if !hasLoss {
			return
		}
		name += "r"
	}
}

// RunOrSkip runs a check in a child session, and skips the case instead of leaving it inconclusive.
// It is for checks whose unusual setup a correct server, or its gateway, may fail in any way.
func (r *Session) RunOrSkip(check func(*Session) error) (err error) {
	r.WithSharedChild("check", func(child *Session) {
		err = child.Conclude(check(child))
		r.Calls = child.Calls
	})
	result := NewResult("", err)
	if result.Status != Inconclusive {
		return err
	}
	reason := "could not be tested: " + MaskNamespaces(result.Finding)
	if slices.Contains(result.Symptoms, Transient) {
		return SkipForOptions(reason)
	}
	return Skipf("%s", reason)
}
