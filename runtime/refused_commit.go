package runtime

import (
	"log/slog"
	"net/http"

	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/recovery"
)

// This file chooses the response to a commit that was rejected before reaching its handler, for
// example with 401. An earlier attempt may have applied the commit, in which case the rejection
// would make the client delete live files.

// rejectWithoutKey returns the error to send for a keyless request that Config.Authorize rejected,
// or nil if it has sent a success instead.
func (x *exchange) rejectWithoutKey(rejection error) error {
	if !x.traits.IsCheckedCommit {
		return rejection
	}
	if x.state.bodyRead { // by Config.Authorize
		x.setRequest(x.requestWithContext(x.r.Context()))
	}
	isSuccess, err := x.checkRejection(rejection)
	if isSuccess {
		x.sendRememberedSuccess()
	}
	return err
}

// checkRejectionStatus is checkRejection for a middleware's response status. err is nil if that
// response doesn't need to be replaced with an error.
func (x *exchange) checkRejectionStatus(status int) (isSuccess bool, err error) {
	if httpmsg.IsRedirect(status) { // to a login page
		status = http.StatusUnauthorized
	}
	isSuccess, err = x.checkRejection(statusError(status))
	if reasonOf(err) == "" {
		return isSuccess, nil
	}
	return false, err
}

// correctRejection is checkRejectionStatus for the inner layer, when the handler hasn't run. It
// sends a remembered success itself.
func (x *exchange) correctRejection(status int) (isSuccess bool, err error) {
	if !x.state.op.StateUnknown || status >= http.StatusInternalServerError {
		return false, nil
	}
	isSuccess, err = x.checkRejectionStatus(status)
	if isSuccess {
		x.sendRememberedSuccess()
	}
	return isSuccess, err
}

// checkRejection chooses the response to a commit that middleware or Config.Authorize rejected:
// either a remembered success or err. It may read the request body.
func (x *exchange) checkRejection(rejection error) (isSuccess bool, err error) {
	earlier := x.recallCommit(rejection)
	if earlier.Succeeded {
		return true, nil
	}
	if earlier.MayBeApplied {
		return false, rejectedRetryError(rejection)
	}

	if x.usesKey() && !isInTransaction(x.r.Context()) {
		// If the client disconnects while waiting, the store isn't read.
		release := x.g.callers.AwaitRefusedPermit(x.r.Context())
		defer release()
	}
	return false, x.g.overrideRejection(x.r, x.state.op, rejection)
}

// recallCommit returns what this node remembers about a rejected commit. It may read the body.
func (x *exchange) recallCommit(rejection error) recovery.CommitHistory {
	rejected := recovery.RefusedCommit{HTTP: x.r, Target: x.commitTarget(), Status: toError(rejection).Status, HasKey: x.usesKey()}
	return x.g.commits.AfterRefusal(x.entryRequest().Context(), rejected)
}

// usesKey reports whether the request has a key that the guard honors.
func (x *exchange) usesKey() bool {
	return x.g.store != nil && x.r.Header.Get(x.state.op.KeyHeader) != ""
}

// sendRememberedSuccess sends a 204 with no data, because the caller isn't authorized.
func (x *exchange) sendRememberedSuccess() {
	x.report("success-remembered", http.StatusNoContent, nil, slog.LevelInfo)
	x.w.WriteHeader(http.StatusNoContent)
}

// sendRejection sends the status with which middleware rejected a commit, or a replacement if the
// commit may have been applied.
func (w *outerWriter) sendRejection(status int) {
	x := w.newExchange()
	if w.pending.previous.key.IsWaiting() {
		w.discardResponse()
		x.sendError(w.pending.previous.keptKeyRejectionError(status))
		return
	}
	// The first attempt may still be in authentication, and go on to succeed.
	if w.untrack != nil && status == http.StatusForbidden {
		w.untrack()
		w.pending.guard.commits.Await(w.ctx, recovery.RouteID(w.r))
	}

	isSuccess, err := x.checkRejectionStatus(status)
	switch {
	case isSuccess:
		w.discardResponse()
		x.sendRememberedSuccess()
	case err != nil:
		w.discardResponse()
		x.sendError(err)
	default:
		w.ResponseWriter.WriteHeader(status)
	}
}
