package runtime

import (
	"context"
	"net/http"
	"sync"

	"github.com/onceberg/onceberg/runtime/internal/binding"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/recovery"
)

// No record shows that a commit without a key is a repetition. So this node remembers such commits in its memory.

// runKeylessCommit runs a commit that has no key, and sends the response.
func (x *exchange) runKeylessCommit(ctx context.Context) error {
	x.commit = recovery.CommitIDOf(x.commitTarget(), x.state.body)
	x.g.commits.Start(x.commit)
	a := x.runBuffered(ctx)
	return x.settleAndSend(ctx, a, asKeylessCommit)
}

// settleKeylessCommit remembers the result of a commit without a key, and returns the response to send.
func (x *exchange) settleKeylessCommit(a *attempt) *attempt {
	lostRace := a.followsSuccess && a.status == http.StatusConflict // a middleware could not commit its transaction
	mayBeApplied := a.succeeded
	if !a.succeeded {
		mayBeApplied = a.classify(true) == resultUnknown && !lostRace
	}
	x.g.commits.Finish(x.commit, recovery.CommitHistory{MayBeApplied: mayBeApplied, Succeeded: a.reportsSuccess()})
	return x.correctCommit(a, false)
}

// startKeyedCommit remembers a commit whose repetition may lack the key. Call finish after the response.
func (x *exchange) startKeyedCommit() (finish func()) {
	id := recovery.CommitIDOf(x.commitTarget(), x.state.body)
	x.g.commits.Start(id)
	return func() {
		succeeded := httpmsg.IsSuccess(x.w.status)
		isUnknown := x.progress.stage.IsFinishing() && x.w.status >= http.StatusInternalServerError
		x.g.commits.Finish(id, recovery.CommitHistory{MayBeApplied: succeeded || isUnknown, Succeeded: succeeded})
	}
}

// commitTarget returns the text that identifies a commit together with its body. It uses the request as it has entered the
// server, so that all layers get the same text.
func (x *exchange) commitTarget() string {
	r := x.entryRequest()
	return r.Host + binding.FullPath(r) + "?" + r.URL.RawQuery + binding.Tenant(r, x.g.cfg.TenantHeaders)
}

// trackKeylessCommit counts a commit without a key under its recovery.RouteID, if its engine deletes files after any error.
// The refusal of a repetition then waits for it. The result ends the count, and is nil for any other request.
func (g *Guard) trackKeylessCommit(r *http.Request, op *Operation) (untrack func()) {
	isKeylessCommit := op.StateUnknown && r.Header.Get(op.KeyHeader) == ""
	if !isKeylessCommit || !recovery.ClientOf(r.Header).DeletesAfterAnyError {
		return nil
	}
	id := recovery.RouteID(r)
	g.commits.Start(id)
	return sync.OnceFunc(func() { g.commits.Finish(id, recovery.CommitHistory{}) })
}
