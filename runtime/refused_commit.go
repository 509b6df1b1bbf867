package runtime

import (
	"log/slog"
	"net/http"

	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/recovery"
)

// This file decides the response to a commit that the server has refused before its handler, for example with 401.
// An earlier attempt may have applied that commit, and its client would then delete live files.

// refuseWithoutKey returns the error to send for a request without a key that Config.Authorize has
// refused. It returns nil if it has sent a success instead.
func (x *exchange) refuseWithoutKey(refusal error) error {
	if !x.traits.IsCheckedCommit {
		return refusal
	}
	if x.state.bodyRead { // by Config.Authorize
		x.setRequest(x.requestWithContext(x.r.Context()))
	}
	isSuccess, err := x.checkRefusal(refusal)
	if isSuccess {
		x.sendRememberedSuccess()
	}
	return err
}

// checkRefusalStatus is checkRefusal for the response of a middleware. err is nil if that response can stay.
func (x *exchange) checkRefusalStatus(status int) (isSuccess bool, err error) {
	if httpmsg.IsRedirect(status) { // to a login
		status = http.StatusUnauthorized
	}
	isSuccess, err = x.checkRefusal(statusError(status))
	if reasonOf(err) == "" {
		return isSuccess, nil
	}
	return false, err
}

// correctRefusal is checkRefusalStatus within the guard, for a request whose handler has not run. It sends a success itself.
func (x *exchange) correctRefusal(status int) (isSuccess bool, err error) {
	if !x.state.op.StateUnknown || status >= http.StatusInternalServerError {
		return false, nil
	}
	isSuccess, err = x.checkRefusalStatus(status)
	if isSuccess {
		x.sendRememberedSuccess()
	}
	return isSuccess, err
}

// checkRefusal decides the response to a commit that a middleware or Config.Authorize has refused. That is
// either a remembered success, or err. It may read the body of the request.
func (x *exchange) checkRefusal(refusal error) (isSuccess bool, err error) {
	earlier := x.recallCommit(refusal)
	if earlier.Succeeded {
		return true, nil
	}
	if earlier.MayBeApplied {
		return false, refusedRetryError(refusal)
	}

	if x.usesKey() && !isInTransaction(x.r.Context()) {
		release := x.g.callers.AwaitRefusedPermit(x.r.Context()) // if the client has left, the store is not read
		defer release()
	}
	return false, x.g.refuse(x.r, x.state.op, refusal)
}

// recallCommit returns what this node remembers about a rejected commit. It may read the body.
func (x *exchange) recallCommit(refusal error) recovery.CommitHistory {
	refused := recovery.RefusedCommit{HTTP: x.r, Target: x.commitTarget(), Status: toError(refusal).Status, HasKey: x.usesKey()}
	return x.g.commits.AfterRefusal(x.entryRequest().Context(), refused)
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

// sendRefusal sends the status with which a middleware has refused a commit, or another response if the commit may be applied.
func (w *outerWriter) sendRefusal(status int) {
	x := w.newExchange()
	if w.pending.previous.key.IsWaiting() {
		w.discardResponse()
		x.sendError(w.pending.previous.refusalOfKeptKey(status))
		return
	}
	if w.uncount != nil && status == http.StatusForbidden { // the first attempt may still be in the authentication, and succeed
		w.uncount()
		w.pending.guard.commits.Await(w.ctx, recovery.RouteID(w.r))
	}

	isSuccess, err := x.checkRefusalStatus(status)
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
