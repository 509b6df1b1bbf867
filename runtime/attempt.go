package runtime

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"maps"
	"net/http"

	"github.com/onceberg/onceberg/runtime/jsoncodec"
)

// attempt is a single run of a handler under a key. It is the http.ResponseWriter of the handler
// and keeps the response in memory, because the record must be stored before the response is sent.
type attempt struct {
	header http.Header
	status int
	body   bytes.Buffer
	encode func() ([]byte, error) // see DeferBody

	err      *Error // the error of the handler, or nil
	errLevel slog.Level
	aborted  bool // the handler wants the connection to be closed
	state    responseState
}

// runHandler runs a handler. An error or a panic becomes the response of the attempt.
func (k *keyedRequest) runHandler(ctx context.Context, h Handler) *attempt {
	a := &attempt{header: maps.Clone(k.w.Header())}
	r := k.requestWithContext(ctx)
	k.state.response = responseState{}
	err := callHandler(h, a, r)
	a.state = k.state.response
	if err != nil {
		a.aborted = isAbort(err)
		a.err = toError(err)
		a.errLevel = errorLevel(ctx, a.err)
		a.header, a.status, a.encode = maps.Clone(k.w.Header()), 0, nil
		a.body.Reset()
		writeError(a, r, k.state.op, a.err)
	}
	a.WriteHeader(http.StatusOK)
	if etag, ok := a.header["Etag"]; ok {
		delete(a.header, "Etag")
		a.header["ETag"] = etag // the only spelling that Iceberg's Java client finds
	}
	if !bodyAllowed(a.status) {
		delete(a.header, "Content-Type")
	}
	return a
}

// callHandler calls a handler or a function of Config. A panic becomes an error.
func callHandler(h Handler, w http.ResponseWriter, r *http.Request) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = newPanicError(value)
		}
	}()
	return h(w, r)
}

// requestWithContext returns a copy of the request with the context ctx and an unread body.
func (k *keyedRequest) requestWithContext(ctx context.Context) *http.Request {
	r := k.r.WithContext(ctx)
	r.Body = io.NopCloser(bytes.NewReader(k.state.body))
	return r
}

// Header implements http.ResponseWriter.
func (a *attempt) Header() http.Header { return a.header }

// WriteHeader implements http.ResponseWriter. It ignores informational statuses.
func (a *attempt) WriteHeader(status int) {
	if a.status == 0 && status >= http.StatusOK {
		a.status = status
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

// FlushError returns an error, because the response cannot be sent before the handler returns.
// http.ResponseController calls it.
func (a *attempt) FlushError() error {
	return errors.New("the response to a request with an idempotency key cannot be flushed before it is recorded")
}

// DeferBody lets the guard encode the body of a successful response after it has stored the record.
// Otherwise, the database transaction would hold its locks while a large body is encoded. It
// returns false if the body must be written now: the guard stores it, or the request has no key.
// Generated code calls it.
func DeferBody(w http.ResponseWriter, r *http.Request, encode func() ([]byte, error)) bool {
	a, ok := w.(*attempt)
	status := ResponseStatus(r.Context())
	if !ok || !requestStateOf(r.Context()).response.summarized || !isSuccess(status) || !bodyAllowed(status) {
		return false
	}
	a.encode = encode
	return true
}

// IsFinal reports whether a response with this status is stored and replayed. This is true of 2xx
// and of most 4xx. The errors 401, 403, 408, 419, 421, 425 and 429 depend on the time, the
// credentials or the connection, and a 5xx is a failure of the server. After these, a retry runs
// the handler again.
func IsFinal(status int) bool {
	switch status {
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusRequestTimeout, statusAuthenticationTimeout,
		http.StatusMisdirectedRequest, http.StatusTooEarly, http.StatusTooManyRequests:
		return false
	}
	return isSuccess(status) || isClientError(status)
}

func isSuccess(status int) bool     { return status >= 200 && status <= 299 }
func isClientError(status int) bool { return status >= 400 && status <= 499 }

// attemptResult tells whether an attempt changed data.
type attemptResult int

const (
	resultFinal      attemptResult = iota // the response is recorded
	resultNotApplied                      // no change was made, so a retry runs like the first request
	resultUnknown                         // the changes may have been applied, so a retry runs as after a lost attempt
)

// classify derives from the response whether the attempt changed data. If onlyAttempt is false, an
// earlier attempt may have been applied. Then only a success is final, because the earlier attempt
// may have caused an error: the second attempt to drop a table does not find it.
func (a *attempt) classify(onlyAttempt bool) attemptResult {
	switch {
	case isSuccess(a.status):
		return resultFinal
	case !onlyAttempt:
		return resultUnknown
	case IsFinal(a.status):
		return resultFinal
	case isClientError(a.status), a.status == http.StatusNotImplemented, a.status == http.StatusServiceUnavailable:
		return resultNotApplied
	case a.err != nil && a.err.NotApplied:
		return resultNotApplied
	}
	return resultUnknown
}

// looksLikeFailure reports whether clients conclude from the response that the request was not
// applied. They may then delete files.
func (a *attempt) looksLikeFailure() bool {
	return !isSuccess(a.status) && (a.status < http.StatusInternalServerError || a.status == http.StatusNotImplemented)
}

// sendResponse sends the client the response that the handler wrote into memory. It panics with
// http.ErrAbortHandler if the handler aborted the connection.
func (k *keyedRequest) sendResponse(a *attempt) error {
	if a.err != nil {
		logError(k.r, k.g.cfg.Logger, a.errLevel, k.state.op, a.err)
	}
	if a.aborted {
		panic(http.ErrAbortHandler)
	}
	if a.encode != nil {
		body, err := a.encode()
		if err != nil {
			return stateUnknownError("The request was applied, but its response cannot be encoded", err)
		}
		if a.body.Len() == 0 {
			a.body = *bytes.NewBuffer(body) // avoids a copy of megabytes
		} else {
			_, _ = a.Write(body) // into memory
		}
	}
	clear(k.w.Header())
	maps.Copy(k.w.Header(), a.header)
	k.w.WriteHeader(a.status)
	if a.body.Len() > 0 {
		_, _ = k.w.Write(a.body.Bytes()) // fails only if the client has disconnected
	}
	return nil
}

// sendUnknownOutcome responds to a request whose outcome is unknown. It sends the response of the
// attempt, or "commit state unknown" if that response looks like a failure.
func (k *keyedRequest) sendUnknownOutcome(a *attempt) error {
	k.observe(EventUnknown)
	k.shareOutcome(nil)
	if !a.looksLikeFailure() {
		return k.sendResponse(a)
	}
	k.logUnsentError(a)
	return stateUnknownError("An earlier attempt of this request was lost; it is unknown whether it was applied", a.err)
}

func stateUnknownError(message string, cause error) *Error {
	e := Errorf(http.StatusInternalServerError, TypeStateUnknown, "%s", message)
	e.Cause = cause
	return e
}

// logUnsentError logs the error of an attempt whose response is not sent. a may be nil.
func (k *keyedRequest) logUnsentError(a *attempt) {
	if a != nil && a.err != nil {
		logError(k.r, k.g.cfg.Logger, slog.LevelDebug, k.state.op, a.err)
	}
}

// ReconcileResult tells whether a lost attempt was applied.
type ReconcileResult int

// The results of Config.Reconcile.
const (
	// ReconcileUnknown means that the attempt may have been applied. The request runs again. If
	// it then fails, the client gets "commit state unknown".
	ReconcileUnknown ReconcileResult = iota
	// ReconcileNotApplied means that the attempt has made no change and never will. The
	// request runs as if it were the first.
	ReconcileNotApplied
	// ReconcileApplied means that the attempt was applied. The request does not run again. The
	// body that Config.Reconcile returns is recorded and sent. If it is nil although the
	// operation has a response body, the client gets "commit state unknown".
	ReconcileApplied
)

// runAfterLostAttempt runs a request after its earlier attempt was lost. onlyAttempt is true if
// Config.Reconcile has found that the earlier attempt was not applied.
func (k *keyedRequest) runAfterLostAttempt(ctx context.Context) (a *attempt, onlyAttempt bool) {
	result, body, response := k.reconcile(ctx)
	if result != ReconcileApplied {
		k.state.takenOver = result == ReconcileUnknown
		a = k.runHandler(ctx, k.handler)
		if isSuccess(a.status) || !IsFinal(a.status) {
			return a, result == ReconcileNotApplied
		}
		// The lost attempt may have been applied in the meantime.
		result, body, response = k.reconcile(ctx)
	}
	if result != ReconcileApplied {
		return a, result == ReconcileNotApplied
	}
	k.logUnsentError(a)
	return k.runHandler(ctx, func(w http.ResponseWriter, r *http.Request) error {
		k.state.response = response
		if body == nil && (k.state.op.Status == 0 || bodyAllowed(k.state.op.Status)) {
			return stateUnknownError("An earlier attempt of this request was applied, but its response is lost", nil)
		}
		return writeBody(w, r, body)
	}), false
}

// reconcile calls Config.Reconcile. If that fails, the result is ReconcileUnknown. response has the
// headers and the summary that Config.Reconcile has set.
func (k *keyedRequest) reconcile(ctx context.Context) (result ReconcileResult, body any, response responseState) {
	if k.g.cfg.Reconcile == nil {
		return ReconcileUnknown, nil, response
	}
	k.state.response = response
	err := callHandler(func(http.ResponseWriter, *http.Request) (err error) {
		result, body, err = k.g.cfg.Reconcile(ctx, newRequest(k.r.WithContext(ctx), k.state))
		return err
	}, nil, nil)
	if err != nil {
		k.log().Error("could not find out whether a lost attempt was applied", slog.Any("cause", err))
		return ReconcileUnknown, nil, responseState{}
	}
	return result, body, k.state.response
}

// writeBody writes a success response with a JSON body. If body is nil, the response has no body.
func writeBody(w http.ResponseWriter, r *http.Request, body any) error {
	if body == nil {
		WriteResponse(w, r, "", nil)
		return nil
	}
	if WriteTrusted(w, r, "application/json", body) {
		return nil
	}
	text, err := jsoncodec.Marshal(body)
	if err != nil {
		return err
	}
	WriteResponse(w, r, "application/json", append(text, '\n'))
	return nil
}
