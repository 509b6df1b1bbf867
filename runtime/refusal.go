package runtime

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"

	"github.com/onceberg/onceberg/runtime/internal/admission"
	"github.com/onceberg/onceberg/runtime/internal/binding"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/reservation"
	"github.com/onceberg/onceberg/runtime/internal/subrequest"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// Refuse returns the error to send for a request that was rejected before reaching its handler.
// Protect and the generated Register call it for you, as does the guard for Config.Authorize
// errors. Otherwise, call it from your authentication layer, passing the 401 as an Error.
//
// The result is usually refusal itself. However, Iceberg's Java client deletes a commit's files
// after a 401 or 403, so if an earlier attempt may have applied the commit, Refuse returns 500
// CommitStateUnknownException, logs the key, and reports an event to Config.Observer. That error
// reveals nothing from the stored response. Refuse never turns a rejection into nil.
//
// A keyless commit is known only to the node that ran it. To recognize one, Refuse may read up to
// 1 MiB of the request body, so call it before anything else reads the body. Afterward, r.Body
// still yields the whole body.
func (g *Guard) Refuse(r *http.Request, op *Operation, refusal error) error {
	err := g.overrideRejection(r, op, refusal)
	if g.repeatsKeylessCommit(r, op, refusal) {
		err = rejectedRetryError(refusal)
	}
	if reasonOf(err) == "" {
		return refusal
	}
	e := toError(err)
	x := g.newExchange(nil, r, newState(op))
	if requestStateOf(r.Context()) != nil { // the guard serves this request, and counts it at its end
		x.terminalEvent.skip()
	}
	x.report(reasonOf(err), e.Status, e, errorLevel(r.Context(), e))
	if e.Cause != nil {
		e.Cause = loggedCause{e.Cause}
	}
	return e
}

// repeatsKeylessCommit reports whether Refuse must replace the rejection of a keyless commit that
// this node may have applied.
func (g *Guard) repeatsKeylessCommit(r *http.Request, op *Operation, rejection error) bool {
	if g == nil || op == nil || !op.StateUnknown {
		return false
	}
	// An enclosing layer of the guard checks the rejection itself. It needs the unread body, and
	// unlike Refuse it can send the success that DuckDB needs.
	if requestStateOf(r.Context()) != nil || pendingResponseOf(r.Context()) != nil {
		return false
	}
	x := g.newExchange(nil, r, newState(op))
	if x.usesKey() || r.Body == nil || r.ContentLength > admission.MaxAnonymousBody {
		return false
	}

	// The application may still read the body, for example for an audit log.
	var start bytes.Buffer
	recorded := r.WithContext(r.Context())
	recorded.Body = io.NopCloser(io.TeeReader(r.Body, &start))
	x.setRequest(recorded)
	earlier := x.recallCommit(rejection)
	if start.Len() > 0 {
		r.Body = rewoundBody{io.MultiReader(&start, r.Body), r.Body}
	}
	return earlier.MayBeApplied
}

// rewoundBody is a request body whose already consumed start is replayed from memory.
type rewoundBody struct {
	io.Reader
	io.Closer
}

// loggedCause marks a cause that Refuse has logged, so that WriteError doesn't log it again.
type loggedCause struct{ error }

func (c loggedCause) Unwrap() error { return c.error }

// overrideRejection is the part of Refuse that checks the key's record. The caller is responsible
// for logging and counting the result.
func (g *Guard) overrideRejection(r *http.Request, op *Operation, rejection error) error {
	if g == nil || g.store == nil {
		return rejection
	}
	isCommit := op.Idempotent && op.StateUnknown
	if !isCommit || !httpmsg.IsClientError(toError(rejection).Status) {
		return rejection
	}
	if r.Context().Value(attemptKey{}) != nil { // the guard is running this attempt, and will settle it
		return rejection
	}
	key, err := recordKey(r, op, r.Header.Values(op.KeyHeader), g.cfg.AnyUUIDVersion)
	if err != nil {
		return rejection
	}
	cause := rejection
	if mayBeApplied, err := g.mayBeApplied(r, op, key); err != nil {
		// Without the record, an earlier attempt can't be ruled out. Log both errors.
		cause = fmt.Errorf("%w; and the record of the key cannot be read: %w", rejection, err)
	} else if !mayBeApplied {
		return rejection
	}
	if toError(rejection).Status == http.StatusTooManyRequests {
		// Clients retry after a 503, as they do after a 429.
		return unavailableError("throttled-retry", verdict.MessageThrottled, cause)
	}
	return rejectedRetryError(cause)
}

// rejectedRetryError replaces the rejection of a commit that an earlier attempt may have applied.
func rejectedRetryError(rejection error) error {
	return stateUnknownError("refused-retry", verdict.MessageRefusedRetry+toError(rejection).Message, rejection)
}

// mayBeApplied reports whether an attempt with the key may have applied the request, or still
// might. It doesn't read the body, because the caller isn't authorized.
func (g *Guard) mayBeApplied(r *http.Request, op *Operation, key string) (bool, error) {
	ctx, cancel := context.WithTimeout(r.Context(), reservation.StoreTimeout)
	defer cancel()
	// Check for a duplicate first, because a duplicate writes its record before it leaves.
	hasDuplicate := g.arrivals.HasDuplicate(ctx, r.Header.Get(op.KeyHeader))
	record, err := g.keys.Load(ctx, key)
	if record == nil || err != nil {
		return hasDuplicate, err
	}
	if name := Principal(ctx); name != "" && !isOneOf(record.Binding.Principal, sha256.Sum256([]byte(name)), sha256.Sum256(nil)) {
		return false, nil
	}
	wasRejected := record.Final() && httpmsg.IsClientError(record.Outcome.Status)
	return binding.HasSamePath(record.Binding, r, op.ID) && !wasRejected, nil
}

// copyChallenge forwards a denied subrequest's WWW-Authenticate header to the caller.
func (x *exchange) copyChallenge(found subrequest.Response) {
	if challenge := found.Header["Www-Authenticate"]; challenge != nil && found.Result == verdict.ReadDenied {
		x.w.Header()["Www-Authenticate"] = challenge
	}
}

func statusError(status int) *Error {
	return Errorf(status, "", "%d %s", status, http.StatusText(status))
}
