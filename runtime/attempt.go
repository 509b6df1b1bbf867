package runtime

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/onceberg/onceberg/internal/wait"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
	"github.com/onceberg/onceberg/runtime/jsoncodec"
)

// exchange is a request with its handler and the writer of its response.
type exchange struct {
	g        *Guard
	w        *responseWriter
	r        *http.Request
	state    *requestState
	handler  Handler
	recovery recovery

	startedAt time.Time
	outer     *entry.Point // shared with the outer layer; nil if the request has passed none
	isCounted bool         // an event has ended the request

	chain          *chain                // nil if the request has passed no outer layer
	afterChain     func(*chainEnd) error // the work that waits for the end of the chain; see sendJudged
	cleanups       []func()              // see finally
	hasLeftChain   bool
	hasClosedChain bool        // in addition, all middlewares have returned for certain
	panicked       *panicError // of the handler, if the middlewares must get it; see passResponseOn
	handlerErr     error       // the error or panic of an existing server's handler; see passResponseOn

	// postponed sends a read that the open request has blocked; see postponedRead. The client then gets nothing of this pass.
	postponed   func(*chainEnd) error
	unusedReads []postponedRead // of chain.reads
	hasRun      bool            // a handler has run in this pass

	keyed        *keyedRequest // nil without a key
	caller       *callerID     // see callerID
	turn         *turn         // set while a caller who is not accepted uses the store
	hasReadFirst bool          // the server has accepted a request of the guard before the caller's own
	deniedReads  int
	configRead   *reading // the last read of the configuration; see loadSeparator
	// withheldLimit is the true value of state.maxBody if admitUnchecked has lowered it, and otherwise zero.
	withheldLimit int64

	sentCredentials []string // see credentials
	hasCredentials  bool
}

func (g *Guard) newExchange(w http.ResponseWriter, r *http.Request, state *requestState) *exchange {
	state.sentKeys = r.Header.Values(state.op.KeyHeader)
	x := &exchange{g: g, w: &responseWriter{ResponseWriter: w}, r: r, state: state, startedAt: time.Now(), outer: entry.Of(r.Context())}
	if c := chainOf(r.Context()); c != nil && c.point == x.outer && c.guard == g {
		x.chain, x.unusedReads = c, c.reads
	}
	return x
}

// detachedContext returns a context with the values of the request. It continues when the client
// disconnects, because the client will retry and expect the outcome.
func (x *exchange) detachedContext(timeout time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(x.r.Context()), timeout)
}

// executionContext returns the context in which the handler of a mutation runs.
// Like that of detachedContext, it continues when the client disconnects.
//
// The handlers of an existing server were written without a deadline, and a purge may need minutes. So unless the
// team has set Config.ExecutionTimeout, their time begins to count only when the client has disconnected.
//
// Without a key, such a handler keeps its own context in two-phase mode. No retry can ask for its result, and the
// server may rely on the disconnect to roll back a change whose client has given up and deleted its files.
func (x *exchange) executionContext() (context.Context, context.CancelFunc) {
	timeout := x.g.cfg.ExecutionTimeout
	wrapsServer := x.state.position.wrapsServer()
	keepsContext := wrapsServer && x.keyed == nil && x.g.transactional == nil
	switch {
	case keepsContext && x.g.hasOwnTimeout:
		return context.WithTimeout(x.r.Context(), timeout)
	case keepsContext:
		return x.r.Context(), func() {}
	case x.g.hasOwnTimeout || !wrapsServer:
		return x.detachedContext(timeout)
	}

	ctx, cancel := context.WithCancelCause(context.WithoutCancel(x.r.Context()))
	stop := context.AfterFunc(x.r.Context(), func() {
		if wait.For(ctx, timeout) == nil {
			cancel(context.DeadlineExceeded)
		}
	})
	return ctx, func() {
		stop()
		cancel(nil)
	}
}

// withRequestDeadline gives the context of a handler the deadline of the request, which executionContext has
// removed. Otherwise a stuck handler would keep its locks after a timeout middleware has responded. The
// store's context does not get this deadline, because the key must stay reserved while the handler runs.
func (x *exchange) withRequestDeadline(ctx context.Context) context.Context {
	if deadline, ok := x.r.Context().Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline)
		_ = cancel // the context ends with its parent; a function for a rollback may use it after the handler
	}
	return ctx
}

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

// whenDurable returns a success that a read has shown. A change is visible before it is replicated.
func (x *exchange) whenDurable(ctx context.Context, success *attempt) *attempt {
	if x.g.durable != nil {
		limited, cancel := x.detachedContext(storeTimeout)
		defer cancel()
		if err := x.g.durable.AwaitDurable(limited); err != nil {
			const message = "The request was applied, but the database has not confirmed it"
			return x.failedAttempt(ctx, stateUnknownError("not-durable", message, err))
		}
	}
	return success
}

// runHandler runs a handler. An error or a panic becomes the response of the attempt.
func (x *exchange) runHandler(ctx context.Context, h Handler) *attempt {
	if x.postponed != nil {
		return x.failedAttempt(ctx, waitedTooLongError())
	}
	x.hasRun = true
	a := &attempt{header: x.w.Header().Clone()}
	ctx = x.withRequestDeadline(ctx)
	if x.state.position.wrapsServer() {
		ctx, a.principal = watchPrincipal(context.WithValue(ctx, attemptKey{}, a))
	}
	x.state.response = responseState{}
	start := time.Now()
	err := x.runScreened(h, a, x.requestWithContext(ctx))
	a.state, a.timedOut = x.state.response, ctx.Err() != nil
	if recorded := a.recorded.Load(); recorded != nil {
		a.state.cause = *recorded
	}
	if err != nil {
		x.fail(ctx, a, err)
	}
	x.handlerErr = a.state.cause
	if a.failsAfterSuccess() {
		return x.unconfirmedSuccess(a.state.cause)
	}
	if elapsed := time.Since(start); x.state.position.wrapsServer() && !a.asksForRetry() && a.isFromTimeoutMiddleware(elapsed) {
		a.mayRunFor = x.g.overrunAfter(elapsed)
	}
	if x.mayBeSilence(a.status) && a.body.Len() == 0 && a.encode == nil {
		a.status = 0
	}
	if err := x.misleadingResponse(ctx, a.status); err != nil {
		x.fail(ctx, a, err)
	}
	a.isSilent = a.status == 0
	a.WriteHeader(http.StatusOK)
	a.succeeded = x.isSuccessStatus(a.status)
	x.screen(ctx, a)
	a.normalizeHeader()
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

// overrunAfter returns how long a handler may still run, after a timeout middleware has waited for elapsed.
func (g *Guard) overrunAfter(elapsed time.Duration) time.Duration {
	return max(min(5*elapsed, g.cfg.ExecutionTimeout), time.Millisecond)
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
func (x *exchange) requestWithContext(ctx context.Context) *http.Request {
	r := x.r.WithContext(ctx)
	r.Body = io.NopCloser(bytes.NewReader(x.state.body))
	return r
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

// sendResponse sends the client the response that the handler wrote into memory. It panics with
// http.ErrAbortHandler if the handler aborted the connection.
func (x *exchange) sendResponse(a *attempt) error {
	x.report(a.rule, a.status, a.err, a.errLevel)
	if a.aborted {
		panic(http.ErrAbortHandler)
	}
	if a.status < http.StatusInternalServerError && x.canPassErrorOn(a) { // a middleware might turn a 5xx into a false 4xx
		x.passErrorOn()
		return nil
	}
	return x.writeResponse(a)
}

func (x *exchange) writeResponse(a *attempt) error {
	parts := [][]byte{a.body.Bytes()}
	if a.encode != nil {
		body, err := a.encode()
		if err != nil {
			return stateUnknownError("response-lost", "The request was applied, but its response cannot be encoded", err)
		}
		parts = append(parts, body...)
	}
	clear(x.w.Header())
	maps.Copy(x.w.Header(), a.header)
	x.w.WriteHeader(a.status)
	for _, part := range parts {
		if len(part) > 0 {
			_, _ = x.w.Write(part) // fails only if the client has disconnected
		}
	}
	return nil
}

// sendError sends an error response. It panics with http.ErrAbortHandler if the handler has aborted the
// connection, or has started another response.
func (x *exchange) sendError(err error) {
	if isAbort(err) {
		panic(http.ErrAbortHandler)
	}
	ctx := x.r.Context()
	if x.handlerErr != nil && x.afterChain == nil && !x.w.started { // the middlewares must get a panic as an error
		_ = x.sendUnchecked(ctx, x.failedAttempt(ctx, err)) // it returns an error only for a success whose body cannot be encoded
		return
	}
	e := toError(err)
	x.report(ruleOf(err), e.Status, e, errorLevel(ctx, e))
	if x.w.started {
		panic(http.ErrAbortHandler) // close the connection, so that the client notices
	}
	writeError(x.w, x.r, x.state.op, e)
}

// withUnknownOutcome returns the response to a request whose outcome is unknown. That is the response of the
// attempt, or "commit state unknown" if that response looks like a failure.
func (k *keyedRequest) withUnknownOutcome(ctx context.Context, a *attempt) *attempt {
	k.observe(EventUnknown)
	k.shareOutcome(nil)
	v := verdict.AfterRerun(verdict.RerunFacts{Succeeded: a.succeeded, Status: a.status})
	if v.Action == verdict.Keep || v.Action == verdict.KeepUnknown {
		return a
	}
	k.logUnsentError(a)
	return k.failedAttempt(ctx, verdictError(v, a.failure()))
}

// logUnsentError logs the error of an attempt whose response is not sent. a may be nil.
func (x *exchange) logUnsentError(a *attempt) {
	if a != nil && a.err != nil {
		logError(x.r, x.g.cfg.Logger, slog.LevelDebug, x.state, a.err)
	}
}

// writeBody writes a success response with a JSON body. If body is nil, the response has no body.
func writeBody(w http.ResponseWriter, r *http.Request, body any) error {
	if body == nil {
		WriteResponse(w, r, "", nil)
		return nil
	}
	parts, err := jsoncodec.MarshalBody(body)
	if err != nil {
		return err
	}
	if state := requestStateOf(r.Context()); state != nil && state.op.FilterResponse != nil {
		parts = [][]byte{state.op.FilterResponse(ResponseStatus(r.Context()), bytes.Join(parts, nil))}
	}
	WriteResponse(w, r, "application/json", parts[0])
	for _, part := range parts[1:] {
		_, _ = w.Write(part) // fails only if the client has disconnected or the status has no body
	}
	return nil
}
