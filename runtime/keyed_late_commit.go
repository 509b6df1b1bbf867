package runtime

import (
	"context"
	"fmt"
	"net/http"
	goruntime "runtime"
	"time"

	"github.com/onceberg/onceberg/runtime/internal/subrequest"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// Other nodes don't know about a commit until it has reserved its key. If one of them rejects a
// retry in the meantime, the client deletes the commit's files. A commit that reserves its key late
// therefore runs only if a second check, made after the reservation, shows that the server still
// accepts the caller.

// lateAfter is longer than a typical authentication plus reservation, but shorter than the one
// second that Iceberg's Java client waits before retrying after an error response.
const lateAfter = 750 * time.Millisecond

// arrive tracks a keyed commit from its arrival until leave is called.
func (g *Guard) arrive(ctx context.Context, header http.Header, op *Operation) (_ context.Context, leave func()) {
	if !op.StateUnknown {
		return ctx, func() {}
	}
	return g.arrivals.Arrive(ctx, header.Get(op.KeyHeader))
}

// handlerUnlessAbandoned returns the handler to run for a request that has just reserved its key.
// If the client may have given up on the request, the returned handler only responds with 503.
func (k *keyedRequest) handlerUnlessAbandoned() Handler {
	if err := k.checkLateCommit(); err != nil {
		return func(http.ResponseWriter, *http.Request) error { return err }
	}
	return k.handler
}

// checkClientWaits returns an error if the client left before the handler could start. The client
// may have moved on, so that a drop would delete a new table of the same name. The outer layer may
// already hide the disconnect from the request's own context.
func (k *keyedRequest) checkClientWaits() error {
	// A node that was stalled may reach this point before net/http's reader has seen the disconnect.
	goruntime.Gosched()
	hasLeft := k.r.Context().Err() != nil
	if k.state.op.isNonIceberg() {
		// The client may only have half-closed its connection, which the outer layer hides. If the
		// context has ended even so, timeout middleware may have returned, which would lose the response.
		hasLeft = hasLeft && k.progress.response != nil
	} else if k.entryPoint != nil {
		hasLeft = hasLeft || k.entryPoint.Request.Context().Err() != nil
	}
	if hasLeft {
		return notExecutedError("client-disconnected", "The request was not executed")
	}
	return nil
}

// checkLateCommit returns nil if the request may run.
func (k *keyedRequest) checkLateCommit() error {
	if err := k.checkClientWaits(); err != nil {
		return err
	}
	arrivedAt, isCounted := k.g.arrivals.TimeOf(k.r.Context(), k.r.Header.Get(k.state.op.KeyHeader))
	if !isCounted {
		return nil
	}
	// The guard loads a view before it is replaced, which would make every such request late. That
	// time can be excluded, because a view has no files for the client to delete. Table commits
	// have no such load.
	isLate := time.Since(arrivedAt)-k.preImageTime >= lateAfter
	// Without an outer layer, only the key's age shows a wait in authentication. Every retry has an old
	// key too, so this may decline a commit only once: the check always fails for a single-use token.
	mayBeLate := k.state.position.ReliesOnHooks && k.keyAge()-k.preImageTime >= lateAfter &&
		!k.g.callers.WasDeclined(k.key.Claim.Key)
	if !isLate && !mayBeLate {
		return nil
	}
	// In these cases, authentication runs while the key is reserved.
	if k.key.IsKept() || k.state.position.IsBeforeAuthentication() {
		return nil
	}
	if cause := k.recheckPermission(); cause != nil {
		k.g.callers.NoteDeclined(k.key.Claim.Key)
		rejection := waitedTooLongError()
		rejection.response.Cause = cause
		return rejection
	}
	return nil
}

func waitedTooLongError() *reasonedError {
	return notExecutedError("waited-too-long", "The request waited too long and was not executed")
}

// recheckPermission returns an error if the caller has lost its permission, or if the check is
// inconclusive.
func (k *keyedRequest) recheckPermission() error {
	ctx, cancel := k.detachedContext(subrequest.Timeout)
	defer cancel()
	if _, err := k.g.authorize(k.r.WithContext(ctx), k.state); err != nil {
		// The hook's error text may quote a token.
		return fmt.Errorf("the second call to Config.Authorize returned %d", toError(err).Status)
	}
	if len(k.caller.Credentials()) == 0 {
		return nil
	}

	found := k.recovery().Recheck()
	// With Config.Authorize, a 403 only means that the caller lacks read permission.
	if found.Status == http.StatusForbidden && k.g.cfg.Authorize != nil {
		return nil
	}
	if found.Result == verdict.ReadDenied || found.LeavesRightUnknown() {
		return fmt.Errorf("rechecking the caller's token failed: %w", found.Failure())
	}
	return nil
}
