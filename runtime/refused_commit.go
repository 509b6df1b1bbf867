package runtime

import (
	"bytes"
	"hash/maphash"
	"io"
	"log/slog"
	"net/http"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/admission"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// This file decides the response to a commit that the server has refused before its handler, for example with 401.
// An earlier attempt may have applied that commit, and its client would then delete live files.

// refuseWithoutKey returns the error to send for a request without a key that Config.Authorize has
// refused. It returns nil if it has sent a success instead.
func (x *exchange) refuseWithoutKey(refusal error) error {
	if !x.recovery.traits().isCheckedCommit {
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
	status := toError(refusal).Status
	engine := iceberg.EngineOf(x.r.Header)
	hasKey := x.r.Header.Get(x.state.op.KeyHeader) != ""
	wantsSuccess := status == http.StatusForbidden && engine.DeletesAfterAnyError()
	isFinalWithoutKey := !hasKey && isFinalRefusal(status, engine)
	if wantsSuccess || isFinalWithoutKey {
		earlier := x.earlierAttempts(wantsSuccess)
		if wantsSuccess && earlier.succeeded {
			return true, nil
		}
		if !hasKey && earlier.mayBeApplied {
			return false, refusedRetryError(refusal)
		}
	}

	if x.g.store != nil && hasKey && !isInTransaction(x.r.Context()) {
		release := x.g.callers.AwaitRefusedPermit(x.r.Context()) // if the client has left, the store is not read
		defer release()
	}
	return false, x.g.refuse(x.r, x.state.op, refusal)
}

// isFinalRefusal reports whether an engine gives a commit up after a status.
func isFinalRefusal(status int, engine iceberg.Engine) bool {
	if isOneOf(status, http.StatusUnauthorized, httpmsg.StatusAuthenticationTimeout) {
		return engine.DeletesAfterExpiredToken() // unlike DuckDB and PyIceberg, Java does not renew its token
	}
	return status == http.StatusForbidden
}

// sendRememberedSuccess sends no data, because the caller has no rights.
func (x *exchange) sendRememberedSuccess() {
	x.report("success-remembered", http.StatusNoContent, nil, slog.LevelInfo)
	x.w.WriteHeader(http.StatusNoContent)
}

// earlierAttempts returns what this node knows of the commit in a refused request. Only its writer knows the
// commit's random IDs. If waits is true, it first waits for the attempts that still run.
func (x *exchange) earlierAttempts(waits bool) commitHistory {
	if x.r.Body == nil {
		return commitHistory{}
	}
	var hash maphash.Hash
	hash.SetSeed(commitSeed)
	body := &limitedCopy{free: admission.MaxSmallRequest}
	_, _ = io.Copy(io.MultiWriter(&hash, body), io.LimitReader(x.r.Body, admission.MaxAnonymousBody)) // a part of the body has another ID
	id := x.commitIDOfHash(hash.Sum64())
	if waits {
		x.g.awaitOtherAttempts(x.entryRequest().Context(), id)
	}

	history := x.g.commits.others(id)
	isTooLargeToSearch := body.free < 0
	if history.mayBeApplied && (isTooLargeToSearch || x.mayHaveRandomIDs(body.data)) {
		return history
	}
	return commitHistory{}
}

// mayHaveRandomIDs reports whether a commit may add a snapshot or create a table, so that an equal body is its
// repetition. It neither unpacks nor parses the body, because the server has refused the caller.
func (x *exchange) mayHaveRandomIDs(body []byte) bool {
	if httpmsg.ContentCoding(x.r.Header) != "" {
		return true
	}
	return bytes.Contains(body, []byte(`"add-snapshot"`)) || bytes.Contains(body, []byte(`"assert-create"`))
}

// searchForRefusedCaller replaces the search for a commit whose caller the server has refused. The reads would be
// refused too, so only this node's memory counts.
func (r *ruleRecovery) searchForRefusedCaller() verdict.Search {
	if !r.mayHaveRandomIDs(r.state.body) {
		return verdict.Search{Presence: verdict.Unrecognizable}
	}
	if r.engine().DeletesAfterAnyError() {
		r.g.awaitOtherAttempts(r.r.Context(), r.commit)
	}
	others := r.g.commits.others(r.commit)
	return verdict.Search{Read: verdict.ReadDenied, OtherMayApply: others.mayBeApplied, OtherSucceeded: others.succeeded}
}
