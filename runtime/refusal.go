package runtime

import (
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"net/http"

	"github.com/onceberg/onceberg/commitcheck"
	"github.com/onceberg/onceberg/store"
)

// Refuse returns the error to send for a request that is refused before its handler. Protect and the
// generated Register call it for you, and the guard calls it for the errors of Config.Authorize.
// Without them, call it in your authentication layer, with the 401 as an Error.
//
// Usually the result is refusal itself. But Iceberg's Java client deletes the files of a commit
// after 401 and 403. So if an earlier attempt with the request's key may have applied the commit,
// the result is 500 CommitStateUnknownException. It contains no part of the stored response.
func (g *Guard) Refuse(r *http.Request, op *Operation, refusal error) error {
	if g == nil || g.store == nil || !op.Idempotent || !op.StateUnknown || !isClientError(toError(refusal).Status) {
		return refusal
	}
	if r.Context().Value(attemptKey{}) != nil { // the guard runs this attempt, and judges its response
		return refusal
	}
	key, err := recordKey(r, op, r.Header.Values(op.KeyHeader), g.cfg.AnyUUIDVersion)
	if err != nil || !g.mayBeApplied(r, op, key) {
		return refusal
	}
	if toError(refusal).Status == http.StatusTooManyRequests {
		return throttledRetryError(refusal)
	}
	return refusedRetryError(refusal)
}

// refusedRetryError replaces the refusal of a commit that an earlier attempt may have applied.
func refusedRetryError(refusal error) *Error {
	return stateUnknownError("This request is refused, but an earlier attempt may have been applied: "+toError(refusal).Message, refusal)
}

// repeatsSuccess reports whether a refused request is DuckDB's repetition of a commit that has succeeded
// on this node. Only its writer knows the commit's random IDs. See deletesAfterAnyError.
func (g *Guard) repeatsSuccess(r *http.Request) bool {
	if !deletesAfterAnyError(r) || r.Body == nil {
		return false
	}
	body, _ := io.ReadAll(io.LimitReader(r.Body, maxAnonymousBody)) // a part of the body has another ID
	id := newCommitID(r, body)
	g.awaitOtherAttempts(r.Context(), id)
	return g.commits.others(id).succeeded && isRecognizableCommit(body)
}

// repeatsJavaCommit reports whether a refused request of Iceberg's Java client has no key, and repeats a
// commit that this node may have applied. Unlike DuckDB and PyIceberg, Java does not renew its token after a 401.
func (g *Guard) repeatsJavaCommit(r *http.Request, op *Operation) bool {
	if !isJavaClient(r) || r.Header.Get(op.KeyHeader) != "" || r.Body == nil {
		return false
	}
	body, _ := io.ReadAll(io.LimitReader(r.Body, maxAnonymousBody)) // a part of the body has another ID
	return g.commits.others(newCommitID(r, body)).mayBeApplied && isRecognizableCommit(body)
}

// isRecognizableCommit reports whether a body is a commit with random IDs, so that an equal body is its repetition.
func isRecognizableCommit(body []byte) bool {
	request, err := commitcheck.ParseTransaction(body)
	if err == nil && len(request.Changes) == 0 {
		request, err = commitcheck.ParseUpdateTable(body)
	}
	return err == nil && request.IsRecognizable()
}

// throttledRetryError replaces a 429 for a retry. The client tries again after both.
func throttledRetryError(cause error) *Error {
	return unavailableError("Too many requests; an earlier attempt of this request may have been applied", cause)
}

// mayBeApplied reports whether an attempt with the key may have applied the request, or may still
// apply it. It does not read the body, because the sender has no rights.
func (g *Guard) mayBeApplied(r *http.Request, op *Operation, key string) bool {
	ctx, cancel := context.WithTimeout(r.Context(), storeTimeout)
	defer cancel()
	hasDuplicate := g.hasDuplicate(r, op) // first, because a duplicate writes its record before it leaves
	record, err := g.store.Load(ctx, key)
	if err != nil {
		return hasDuplicate || !errors.Is(err, store.ErrNotFound)
	}
	if name := Principal(ctx); name != "" && !isOneOf(record.Binding.Principal, sha256.Sum256([]byte(name)), sha256.Sum256(nil)) {
		return false
	}
	return hasSamePath(record.Binding, r, op) && (!record.Final() || !isClientError(record.Outcome.Status))
}

// warnOfPosition logs once that a commit has passed an authentication whose refusals the guard cannot see.
func (g *Guard) warnOfPosition(r *http.Request, state *requestState) {
	if g.store == nil || state.outermost || state.entry == nil || !state.op.StateUnknown || r.Header.Get("Authorization") == "" {
		return
	}
	if id, _, hasOuterLayer := g.arrivalOf(r, state.op); id.key != "" && !hasOuterLayer && !g.hasWarned.Swap(true) {
		g.cfg.Logger.Warn("wrap the server in Protect: if your authentication refuses the retry of a commit, clients delete files of the table")
	}
}
