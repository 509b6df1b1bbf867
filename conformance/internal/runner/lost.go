package runner

import (
	"cmp"
	"fmt"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// This file keeps a lost response from becoming a verdict. A read or a retry is sent again. After any other request,
// the state of the catalog is unknown, so the case starts again in other namespaces.

// maxRestarts is the number of times that a case starts again after a lost response.
const maxRestarts = 2

// sendAndRecover sends a request, and handles the loss of its response. A case can judge a lost response only if the
// server has dropped each repetition too.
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
	// The repetition of a first attempt or of a concurrent duplicate is a plain retry, so it tests something else.
	isEquivalent := isHarmless || isRetry && !o.IsConcurrent()
	isRecovered := isEquivalent && !got.IsLost()
	if !isRecovered && !isPersistent {
		r.noteLoss(q, first)
	}
	return got
}

// noteLoss makes the case inconclusive. A loss in its last run is no accident, so a baseline can record it.
func (r *Session) noteLoss(q rest.Request, got rest.Response) {
	text := fmt.Sprintf("%s %s gets no complete response: %v", q.Method, r.Client.Path(q), got)
	outcome := Transientf("%s", text)
	if r.restarts == maxRestarts {
		outcome = fmt.Errorf("a response is lost in each of %d runs, also on new connections. %s", maxRestarts+1, text)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.loss = cmp.Or(r.loss, outcome)
	r.hasLoss = true
	r.noResponse = true
}

// setRestarts tells a new session how many earlier runs of its case have lost a response.
func (r *Session) setRestarts(restarts int) {
	r.restarts = restarts
	r.avoidsIdleConnections = restarts > 0
}

// WithSharedChild is WithChild for a result that other cases use too. After a lost response, it calls f again with another child.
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
