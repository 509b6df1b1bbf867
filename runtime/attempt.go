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
)

// attempt is a single run of a mutation's handler. It is the http.ResponseWriter of the handler
// and keeps the response in memory, because the record must be stored before the response is sent.
type attempt struct {
	header http.Header
	status int
	body   bytes.Buffer
	encode func() ([][]byte, error) // see DeferBodyParts

	rule     string // set if the response is not the handler's; see exchange.report
	err      *Error // the error in the response, or nil
	errLevel slog.Level
	aborted  bool // the handler wants the connection to be closed
	state    responseState

	succeeded bool
	isSilent  bool // the handler has returned without a response
	timedOut  bool
	// followsSuccess is true for the failure of a middleware after the handler has succeeded.
	followsSuccess  bool
	hasLaterFailure bool // an error status was written after the first status
	// isForeign is true if a middleware or the router may have sent the response, and isFromStranger if the server
	// has refused the caller before its handler. request is the body that the server has got; see exchange.screen.
	isForeign, isFromStranger bool
	request                   *watchedBody
	// mayRunFor is how much longer the handler may run, after a timeout middleware has responded for it.
	mayRunFor time.Duration

	// A handler behind a timeout middleware can set these values after the attempt has ended.
	recorded  atomic.Pointer[error] // see RecordError
	principal *principalWatch
}

type attemptKey struct{}

// failedAttempt returns an attempt whose response is an error of the guard.
func (x *exchange) failedAttempt(ctx context.Context, err error) *attempt {
	a := &attempt{}
	x.fail(ctx, a, err)
	return a
}

// fail replaces the response of an attempt by an error.
func (x *exchange) fail(ctx context.Context, a *attempt, err error) {
	a.state.cause = err
	a.aborted = isAbort(err)
	a.err = toError(err)
	a.rule = ruleOf(err)
	a.errLevel = errorLevel(ctx, a.err)

	a.header = x.w.Header().Clone()
	a.status = 0
	a.encode = nil
	a.body.Reset()
	writeError(a, x.r, x.state.op, a.err)
}

// failure returns the reason why the attempt has failed, for the log of a response that replaces its own.
func (a *attempt) failure() error {
	if a.state.cause != nil || a.succeeded {
		return a.state.cause
	}
	return fmt.Errorf("the handler has responded with %d", a.status)
}

// replaceBySuccess returns success, which a rule has chosen, as the response instead of that of a.
func (x *exchange) replaceBySuccess(rule string, a, success *attempt) *attempt {
	x.logUnsentError(a)
	success.principal = a.principal
	return success.byRule(rule)
}

// byRule records the rule that has chosen a success. If that success has become an error, the rule of the
// error stays.
func (a *attempt) byRule(rule string) *attempt {
	a.rule = cmp.Or(a.rule, rule)
	return a
}

func (a *attempt) normalizeHeader() {
	if etag, ok := a.header["Etag"]; ok {
		delete(a.header, "Etag")
		a.header["ETag"] = etag // the only spelling that Iceberg's Java client finds
	}
	if !bodyAllowed(a.status) {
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
	if !bodyAllowed(a.status) {
		return 0, http.ErrBodyNotAllowed
	}
	return a.body.Write(p)
}

// Flush implements http.Flusher. It sends no data, because the outcome must be stored first.
func (a *attempt) Flush() { a.WriteHeader(http.StatusOK) }

// DeferBody is like DeferBodyParts for a body in one part.
//
// Deprecated: Use [DeferBodyParts].
func DeferBody(w http.ResponseWriter, r *http.Request, encode func() ([]byte, error)) bool {
	return DeferBodyParts(w, r, func() ([][]byte, error) {
		body, err := encode()
		return [][]byte{body}, err
	})
}

// DeferBodyParts lets the guard encode the body of a successful response after it has stored the record.
// Otherwise, the database transaction would hold its locks while a large body is encoded. It
// returns false if the body must be written now: the guard stores it, or w is not its buffer.
// The parts are sent without a copy. Package codec calls it for generated code.
func DeferBodyParts(w http.ResponseWriter, r *http.Request, encode func() ([][]byte, error)) bool {
	a, isBuffered := w.(*attempt)
	if !isBuffered || !requestStateOf(r.Context()).response.summarized {
		return false
	}
	status := ResponseStatus(r.Context())
	if !isSuccess(status) || !bodyAllowed(status) {
		return false
	}
	a.encode = encode
	return true
}

// copyTo writes the response of an attempt.
func (a *attempt) copyTo(w http.ResponseWriter) {
	maps.Copy(w.Header(), a.header)
	if a.status != 0 { // otherwise a router may still write an error
		w.WriteHeader(a.status)
	}
	if a.body.Len() > 0 {
		_, _ = w.Write(a.body.Bytes()) // fails only if the client has disconnected or the status has no body
	}
}
