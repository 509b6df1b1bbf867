package runtime

import (
	"log/slog"
	"net/http"

	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/recovery"
)

// This file decides the response to a commit that the server has refused before its handler, for example with 401.
// An earlier attempt may have applied that commit, and its client would then delete live files.

// rejectWithoutKey returns the error to send for a request without a key that Config.Authorize has
// refused. It returns nil if it has sent a success instead.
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

// checkRejectionStatus is checkRefusal for the response of a middleware. err is nil if that response can stay.
func (x *exchange) checkRejectionStatus(status int) (isSuccess bool, err error) {
	if httpmsg.IsRedirect(status) { // to a login
		status = http.StatusUnauthorized
	}
	isSuccess, err = x.checkRejection(statusError(status))
	if reasonOf(err) == "" {
		return isSuccess, nil
	}
	return false, err
}

// correctRejection is checkRefusalStatus within the guard, for a request whose handler has not run. It sends a success itself.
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

// checkRejection decides the response to a commit that a middleware or Config.Authorize has refused. That is
// either a remembered success, or err. It may read the body of the request.
func (x *exchange) checkRejection(rejection error) (isSuccess bool, err error) {
	earlier := x.recallCommit(rejection)
	if earlier.Succeeded {
		return true, nil
	}
	if earlier.MayBeApplied {
		return false, rejectedRetryError(rejection)
	}

	if x.usesKey() && !isInTransaction(x.r.Context()) {
		release := x.g.callers.AwaitRefusedPermit(x.r.Context()) // if the client has left, the store is not read
		defer release()
	}
	return false, x.g.overrideRejection(x.r, x.state.op, rejection)
}

// recallCommit returns what this node remembers about a rejected commit. It may read the body.
func (x *exchange) recallCommit(rejection error) recovery.CommitHistory {
	rejected := recovery.RefusedCommit{HTTP: x.r, Target: x.commitTarget(), Status: toError(rejection).Status, HasKey: x.usesKey()}
	return x.g.commits.AfterRefusal(x.entryRequest().Context(), rejected)
}

// usesKey reports whether the request has a key that the guard does not ignore.
func (x *exchange) usesKey() bool {
	return x.g.store != nil && x.r.Header.Get(x.state.op.KeyHeader) != ""
}

// sendRememberedSuccess sends no data, because the caller has no rights.
func (x *exchange) sendRememberedSuccess() {
	x.report("success-remembered", http.StatusNoContent, nil, slog.LevelInfo)
	x.w.WriteHeader(http.StatusNoContent)
}

// sendRejection sends the status with which a middleware has refused a commit, or another response if the commit may be applied.
func (w *outerWriter) sendRejection(status int) {
	x := w.newExchange()
	if w.pending.previous.key.IsWaiting() {
		w.discardResponse()
		x.sendError(w.pending.previous.keptKeyRejectionError(status))
		return
	}
	if w.untrack != nil && status == http.StatusForbidden { // the first attempt may still be in the authentication, and succeed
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
