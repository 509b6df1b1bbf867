package runtime

import (
	"context"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/onceberg/onceberg/runtime/internal/binding"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/recovery"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
	"github.com/onceberg/onceberg/store"
)

// A keyless commit with a random ID identifies itself, so the guard can recognize its resend. Each
// node remembers its own commits, and marks them in the store for the others; see reservation.Marks.

// runKeylessCommit runs a keyless commit and sends the response.
func (x *exchange) runKeylessCommit(ctx context.Context) error {
	x.commit = x.recovery().IdentifyCommit(x.commitTarget())
	if response := x.progress.response; response != nil {
		response.commitBody.Store(new(x.state.body))
	}
	// In another request's transaction, a store call could wait for that transaction's connection.
	if x.g.marks != nil && x.commit.Key != "" && !isInTransaction(ctx) {
		x.mark = x.g.marks.New(x.commit.Key, x.commit.Whole, x.commit.Principal, requestLog{x.g.cfg.Logger, x.state})
		defer x.progress.finally(x.mark.StopRenewal)
	}
	isRepeat := x.repeatsCreation(ctx)
	x.g.commits.Start(x.commit)
	x.state.markRecentCommit()
	if isRepeat {
		// The handler would send this conflict if the table still had its name. correctCommit turns it
		// into a success, with the table if it can load one.
		conflict := Errorf(http.StatusConflict, "", "This commit has already created its table")
		return x.settleAndSend(ctx, x.failedAttempt(ctx, conflict), asKeylessCommit)
	}
	return x.settleAndSend(ctx, x.runBuffered(ctx), asKeylessCommit)
}

// repeatsCreation reports whether the commit has already created its table, and must not run again.
func (x *exchange) repeatsCreation(ctx context.Context) bool {
	if !x.recovery().MustNotRepeatCreation() || x.mark != nil && !x.awaitPermitBriefly() {
		return false
	}
	hasSucceeded := x.recovery().HasSucceeded()
	x.caller.ReleasePermit()
	if hasSucceeded && x.state.position.ReliesOnHooks {
		// The guard can't load the table, so if it is still there, only the handler can return it.
		return x.reconcile(ctx).Trace != verdict.ResultShown
	}
	return hasSucceeded
}

// awaitPermitBriefly is awaitPermit for a store call that a commit can do without. A flood of rejected
// callers would otherwise delay the valid ones.
func (x *exchange) awaitPermitBriefly() bool {
	ctx, cancel := context.WithTimeout(x.r.Context(), time.Second)
	defer cancel()
	x.lacksPermit = x.lacksPermit || !x.caller.AwaitPermit(ctx)
	return !x.lacksPermit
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
		x.log().Warn("marking a commit without a key failed, so other nodes may misjudge its resend", slog.Any("cause", err))
	}
}

// settleKeylessCommit remembers a keyless commit's result and returns the response to send.
func (x *exchange) settleKeylessCommit(a *attempt) *attempt {
	lostRace := a.followsSuccess && a.status == http.StatusConflict // middleware failed to commit
	mayBeApplied := a.succeeded
	if !a.succeeded && !lostRace {
		mayBeApplied = a.classify(true) == resultUnknown && !x.stopInAuthentication(a)
	}
	switch {
	case x.mark == nil:
	case a.reportsSuccess():
		x.logMarkError(x.mark.Succeed(x.r.Context(), x.commit.Success()))
	default:
		x.logMarkError(x.mark.Fail(x.r.Context(), mayBeApplied))
	}
	x.g.commits.Finish(x.commit, recovery.CommitHistory{MayBeApplied: mayBeApplied, Succeeded: a.reportsSuccess()})
	return x.correctCommit(a, false)
}

// stopInAuthentication reports whether a commit whose context has ended never got past an
// authentication behind the guard, and if so makes sure that it can't be applied later. A timeout
// usually means an unknown outcome, so anyone could otherwise leave a mark by hanging up.
func (x *exchange) stopInAuthentication(a *attempt) bool {
	if !a.timedOut || a.request == nil || !x.mayPrecedeAuthentication() || x.caller.IsAccepted() {
		return false
	}
	if httpmsg.IsUnauthenticated(a.status) || a.status == http.StatusForbidden {
		return true
	}
	// Further in, the handler may have the body from middleware that read it before the guard.
	return x.state.position.IsBeforeAuthentication() && a.request.Revoke()
}

// startKeyedCommit remembers a commit that may be resent without its key. Call finish after
// responding.
func (k *keyedRequest) startKeyedCommit() (finish func()) {
	id := k.recovery().IdentifyCommit(k.commitTarget())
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
