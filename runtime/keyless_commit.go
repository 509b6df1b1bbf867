package runtime

import (
	"context"
	"log/slog"
	"net/http"
	"sync"

	"github.com/onceberg/onceberg/runtime/internal/binding"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/recovery"
	"github.com/onceberg/onceberg/store"
)

// A keyless commit with a random ID identifies itself, so the guard can recognize its resend. Each
// node remembers its own commits, and marks them in the store for the others; see reservation.Marks.

// runKeylessCommit runs a keyless commit and sends the response.
func (x *exchange) runKeylessCommit(ctx context.Context) error {
	x.commit = recovery.CommitIDOf(x.commitTarget(), x.state.body)
	// In another request's transaction, a store call could wait for that transaction's connection.
	if x.g.marks != nil && x.commit.Key != "" && !isInTransaction(ctx) {
		x.mark = x.g.marks.New(x.commit.Key)
	}
	isRepeat := x.recovery().RepeatsCreation(x.awaitPermit)
	x.caller.ReleasePermit()
	if isRepeat {
		x.sendRememberedSuccess()
		return nil
	}
	x.g.commits.Start(x.commit)
	x.state.markRecentCommit()
	a := x.runBuffered(ctx)
	return x.settleAndSend(ctx, a, asKeylessCommit)
}

// markOutcome returns what the mark says about an attempt that commits its transaction.
func (x *exchange) markOutcome(a *attempt) store.Outcome {
	if a.reportsSuccess() {
		return x.commit.Success()
	}
	return store.Outcome{Status: http.StatusInternalServerError, Kind: store.KindOmitted}
}

// logMarkError logs a failure to write a mark, which doesn't fail the commit.
func (x *exchange) logMarkError(err error) {
	if err != nil {
		x.log().Warn("recording a commit without a key failed, so other nodes may misjudge its resend", slog.Any("cause", err))
	}
}

// settleKeylessCommit remembers a keyless commit's result and returns the response to send.
func (x *exchange) settleKeylessCommit(a *attempt) *attempt {
	lostRace := a.followsSuccess && a.status == http.StatusConflict // middleware failed to commit
	mayBeApplied := a.succeeded
	if !a.succeeded {
		mayBeApplied = a.classify(true) == resultUnknown && !lostRace
	}
	switch {
	case x.mark == nil:
	case a.reportsSuccess():
		x.logMarkError(x.mark.Succeed(x.r.Context(), x.commit.Success()))
	case !mayBeApplied:
		x.logMarkError(x.mark.Withdraw(x.r.Context()))
	}
	x.g.commits.Finish(x.commit, recovery.CommitHistory{MayBeApplied: mayBeApplied, Succeeded: a.reportsSuccess()})
	return x.correctCommit(a, false)
}

// startKeyedCommit remembers a commit that may be resent without its key. Call finish after
// responding.
func (k *keyedRequest) startKeyedCommit() (finish func()) {
	id := recovery.CommitIDOf(k.commitTarget(), k.state.body)
	k.commitDigest = id.Whole
	k.g.commits.Start(id)
	k.state.markRecentCommit()
	return func() {
		succeeded := httpmsg.IsSuccess(k.w.status)
		isUnknown := k.progress.stage.IsFinishing() && k.w.status >= http.StatusInternalServerError
		k.g.commits.Finish(id, recovery.CommitHistory{MayBeApplied: succeeded || isUnknown, Succeeded: succeeded})
	}
}

// commitTarget returns the string that, together with the body, identifies a commit. It uses the
// request as it entered the server, so that all layers compute the same string. As for a key, it
// omits the host, because a resend may reach another node under another address.
func (x *exchange) commitTarget() string {
	r := x.entryRequest()
	return binding.FullPath(r) + "?" + r.URL.RawQuery + binding.Tenant(r, x.g.cfg.TenantHeaders)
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
