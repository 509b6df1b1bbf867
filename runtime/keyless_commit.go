package runtime

import (
	"context"
	"net/http"
	"sync"

	"github.com/onceberg/onceberg/runtime/internal/binding"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/recovery"
)

// A keyless commit has no record to show that it is a repeat, so each node remembers recent commits
// in memory.

// runKeylessCommit runs a keyless commit and sends the response.
func (x *exchange) runKeylessCommit(ctx context.Context) error {
	x.commit = recovery.CommitIDOf(x.commitTarget(), x.state.body)
	x.g.commits.Start(x.commit)
	x.state.markRecentCommit()
	a := x.runBuffered(ctx)
	return x.settleAndSend(ctx, a, asKeylessCommit)
}

// settleKeylessCommit remembers a keyless commit's result and returns the response to send.
func (x *exchange) settleKeylessCommit(a *attempt) *attempt {
	lostRace := a.followsSuccess && a.status == http.StatusConflict // middleware failed to commit
	mayBeApplied := a.succeeded
	if !a.succeeded {
		mayBeApplied = a.classify(true) == resultUnknown && !lostRace
	}
	x.g.commits.Finish(x.commit, recovery.CommitHistory{MayBeApplied: mayBeApplied, Succeeded: a.reportsSuccess()})
	return x.correctCommit(a, false)
}

// startKeyedCommit remembers a commit that may be resent without its key. Call finish after
// responding.
func (x *exchange) startKeyedCommit() (finish func()) {
	id := recovery.CommitIDOf(x.commitTarget(), x.state.body)
	x.g.commits.Start(id)
	x.state.markRecentCommit()
	return func() {
		succeeded := httpmsg.IsSuccess(x.w.status)
		isUnknown := x.progress.stage.IsFinishing() && x.w.status >= http.StatusInternalServerError
		x.g.commits.Finish(id, recovery.CommitHistory{MayBeApplied: succeeded || isUnknown, Succeeded: succeeded})
	}
}

// commitTarget returns the string that, together with the body, identifies a commit. It uses the
// request as it entered the server, so that all layers compute the same string.
func (x *exchange) commitTarget() string {
	r := x.entryRequest()
	return r.Host + binding.FullPath(r) + "?" + r.URL.RawQuery + binding.Tenant(r, x.g.cfg.TenantHeaders)
}

// trackKeylessCommit tracks a keyless commit under its recovery.RouteID if its engine deletes files
// after any error, so that the rejection of a repeat can wait for it. It returns nil for any
// other request.
func (g *Guard) trackKeylessCommit(r *http.Request, op *Operation) *trackedCommit {
	isKeylessCommit := op.StateUnknown && r.Header.Get(op.KeyHeader) == ""
	if !isKeylessCommit || !recovery.ClientOf(r.Header).DeletesAfterAnyError {
		return nil
	}
	// Protect and each mounted API add an outer layer. A commit tracked twice would wait for itself.
	outer := pendingResponseOf(r.Context())
	if outer != nil && outer.guard == g && outer.tracked != nil && outer.isFor(r) {
		return outer.tracked
	}
	id := recovery.RouteID(r)
	g.commits.Start(id)
	untrack := sync.OnceFunc(func() { g.commits.Finish(id, recovery.CommitHistory{}) })
	return &trackedCommit{route: id, untrack: untrack}
}

// trackedCommit is shared by a request's outer layers, which may see different paths.
type trackedCommit struct {
	route   recovery.CommitID
	untrack func()
}
