package runtime

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/onceberg/onceberg/runtime/internal/admission"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/identity"
)

// attempt is one run of a mutation's handler. It serves as the handler's http.ResponseWriter and
// buffers the response, because the record must be stored before the response is sent.
type attempt struct {
	header http.Header
	status int
	body   bytes.Buffer
	encode func() ([][]byte, error) // see DeferBodyParts

	reason   string // set if the guard chose the response; see exchange.report
	err      *Error // the error in the response, or nil
	errLevel slog.Level
	aborted  bool // the handler panicked with http.ErrAbortHandler
	state    responseState

	succeeded bool
	isSilent  bool // the handler returned without writing a response
	timedOut  bool
	// followsSuccess is true if this is a middleware failure that came after the handler succeeded.
	followsSuccess  bool
	hasLaterFailure bool // an error status was written after the first status
	origin          admission.Origin
	request         *admission.Body // the body given to the server; nil if the caller has a principal
	// mayRunFor estimates how much longer the handler may run after timeout middleware has
	// responded in its place.
	mayRunFor time.Duration

	// A handler behind timeout middleware may set these after the attempt has ended.
	recorded  atomic.Pointer[error] // see RecordError
	principal *identity.Watch
}

// isForeign reports whether the response may have come from something other than the handler.
func (a *attempt) isForeign() bool { return a.origin != admission.FromHandler }

// markForeign records that the response may not be the handler's, which rules out success.
func (a *attempt) markForeign(from admission.Origin) {
	a.origin = from
	a.succeeded = false
}

type attemptKey struct{}

// attachTo returns a context through which a wrapped server reports its error and principal to the
// attempt.
func (a *attempt) attachTo(ctx context.Context) context.Context {
	ctx = context.WithValue(ctx, attemptKey{}, a)
	ctx, a.principal = identity.WatchPrincipal(ctx)
	return ctx
}

// endRun records what the handler reported through ctx, and whether ctx was done by the time the
// handler returned.
func (a *attempt) endRun(ctx context.Context, state responseState) {
	a.timedOut = ctx.Err() != nil
	a.state = state
	if recorded := a.recorded.Load(); recorded != nil {
		a.state.cause = *recorded
	}
}

// estimateOverrun sets mayRunFor if the response, which took elapsed to arrive, appears to come
// from timeout middleware.
func (a *attempt) estimateOverrun(elapsed, limit time.Duration) {
	if a.isFromTimeoutMiddleware(elapsed) {
		a.mayRunFor = max(min(5*elapsed, limit), time.Millisecond)
	}
}

// ignoreStatusWithoutBody treats a response with an empty body as if nothing had been written.
func (a *attempt) ignoreStatusWithoutBody() {
	if a.body.Len() == 0 && a.encode == nil {
		a.status = 0
	}
}

func (a *attempt) setHeader(header http.Header) { a.header = header }

// endResponse completes the response. As in net/http, the status defaults to 200.
func (a *attempt) endResponse() {
	a.isSilent = a.status == 0
	a.WriteHeader(http.StatusOK)
}

func (a *attempt) markSucceeded() { a.succeeded = true }

func (a *attempt) markFailedAfterSuccess() { a.followsSuccess = true }

func (a *attempt) markRolledBack() { a.state.cause = &Error{NotApplied: true} }

// inheritPrincipal copies the principal to a success that replaces original's response.
func (a *attempt) inheritPrincipal(original *attempt) { a.principal = original.principal }

// inheritTimeout copies the timeout flag to a 4xx that middleware produced from original's error.
func (a *attempt) inheritTimeout(original *attempt) { a.timedOut = original.timedOut }

func (a *attempt) deferBody(encode func() ([][]byte, error)) { a.encode = encode }

// restartWithError records err and resets the response, so that the error can be written instead.
func (a *attempt) restartWithError(ctx context.Context, err error, header http.Header) {
	a.state.cause = err
	a.aborted = isAbort(err)
	a.err = toError(err)
	a.reason = reasonOf(err)
	a.errLevel = errorLevel(ctx, a.err)

	a.header = header
	a.status = 0
	a.encode = nil
	a.body.Reset()
}

// failure returns why the attempt failed, to be logged as the cause when the guard overrides its
// response.
func (a *attempt) failure() error {
	if a.state.cause != nil || a.succeeded {
		return a.state.cause
	}
	return fmt.Errorf("the handler has responded with %d", a.status)
}

// withReason records why the guard chose a success response. If that success has since been turned
// into an error, the error's reason is kept.
func (a *attempt) withReason(reason string) *attempt {
	a.reason = cmp.Or(a.reason, reason)
	return a
}

func (a *attempt) normalizeHeader() {
	if etag, ok := a.header["Etag"]; ok {
		delete(a.header, "Etag")
		a.header["ETag"] = etag // the only spelling that Iceberg's Java client recognizes
	}
	if !httpmsg.AllowsBody(a.status) {
		delete(a.header, "Content-Type")
	}
}

// Header implements http.ResponseWriter.
func (a *attempt) Header() http.Header { return a.header }

// WriteHeader implements http.ResponseWriter. It ignores informational statuses.
func (a *attempt) WriteHeader(status int) {
	if a.status == 0 && status >= http.StatusOK {
		a.status = status
	} else if status >= http.StatusBadRequest {
		a.hasLaterFailure = true
	}
}

// Write implements http.ResponseWriter.
func (a *attempt) Write(p []byte) (int, error) {
	a.WriteHeader(http.StatusOK)
	if !httpmsg.AllowsBody(a.status) {
		return 0, http.ErrBodyNotAllowed
	}
	return a.body.Write(p)
}

// Flush implements http.Flusher. It sends nothing, because the outcome must be stored first.
func (a *attempt) Flush() { a.WriteHeader(http.StatusOK) }

// DeferBody is like DeferBodyParts for a single-part body.
//
// Deprecated: Use [DeferBodyParts].
func DeferBody(w http.ResponseWriter, r *http.Request, encode func() ([]byte, error)) bool {
	return DeferBodyParts(w, r, func() ([][]byte, error) {
		body, err := encode()
		return [][]byte{body}, err
	})
}

// DeferBodyParts defers encoding a success response body until the guard has stored the record, so
// that the transaction doesn't hold its locks while a large body is encoded. It returns false if
// the body must be written now, either because the guard stores it or because w is not the guard's
// buffer. The parts are sent without copying. Package codec calls it on behalf of generated code.
func DeferBodyParts(w http.ResponseWriter, r *http.Request, encode func() ([][]byte, error)) bool {
	a, isBuffered := w.(*attempt)
	if !isBuffered || !requestStateOf(r.Context()).response.summarized {
		return false
	}
	status := ResponseStatus(r.Context())
	if !httpmsg.IsSuccess(status) || !httpmsg.AllowsBody(status) {
		return false
	}
	a.deferBody(encode)
	return true
}

// copyTo writes the buffered response to w.
func (a *attempt) copyTo(w http.ResponseWriter) {
	maps.Copy(w.Header(), a.header)
	if a.status != 0 { // otherwise a router may still write an error
		w.WriteHeader(a.status)
	}
	if a.body.Len() > 0 {
		_, _ = w.Write(a.body.Bytes()) // fails only after a disconnect, or if the status forbids a body
	}
}
