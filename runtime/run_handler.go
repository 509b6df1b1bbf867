package runtime

import (
	"context"
	"net/http"
	"time"
)

// runHandler runs h as a new attempt. An error or panic becomes the attempt's response.
func (x *exchange) runHandler(ctx context.Context, h Handler) *attempt {
	if x.sender.IsPostponed() {
		return x.failedAttempt(ctx, waitedTooLongError())
	}
	x.sender.NoteHandlerStart()

	a := &attempt{header: x.w.Header().Clone()}
	ctx = x.withRequestDeadline(ctx)
	wrapsServer := x.state.position.WrapsServer()
	if wrapsServer {
		ctx = a.attachTo(ctx)
	}
	x.state.setResponse(responseState{})

	start := time.Now()
	err := x.callWatched(h, a, x.requestWithContext(ctx))
	a.endRun(ctx, x.state.response)
	if err != nil {
		x.fail(ctx, a, err)
	}
	x.setHandlerError(a.state.cause)

	if a.failsAfterSuccess() {
		return x.unconfirmedSuccess(a.state.cause)
	}
	if wrapsServer && !a.asksForRetry() {
		a.estimateOverrun(time.Since(start), x.g.cfg.ExecutionTimeout)
	}
	if x.mayBeImplicit200(a.status) {
		a.ignoreStatusWithoutBody()
	}
	if err := x.misleadingResponse(ctx, a.status); err != nil {
		x.fail(ctx, a, err)
	}

	a.endResponse()
	if x.isSuccessStatus(a.status) {
		a.markSucceeded()
	}
	x.checkOrigin(ctx, a)
	a.normalizeHeader()
	return a
}

// callHandler calls a handler or Config hook, and converts a panic to an error.
func callHandler(h Handler, w http.ResponseWriter, r *http.Request) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = newPanicError(value)
		}
	}()
	return h(w, r)
}

// failedAttempt returns an attempt whose response is err.
func (x *exchange) failedAttempt(ctx context.Context, err error) *attempt {
	a := &attempt{}
	x.fail(ctx, a, err)
	return a
}

// fail replaces a's response with err.
func (x *exchange) fail(ctx context.Context, a *attempt, err error) {
	a.restartWithError(ctx, err, x.w.Header().Clone())
	writeError(a, x.r, x.state.op, a.err)
}

// replaceWithSuccess returns success as the response to send instead of a's. reason is logged.
func (x *exchange) replaceWithSuccess(reason string, a, success *attempt) *attempt {
	x.logUnsentError(a)
	success.inheritPrincipal(a)
	return success.withReason(reason)
}

// unconfirmedSuccess returns the "commit state unknown" that replaces a success which middleware
// may have rolled back.
func (x *exchange) unconfirmedSuccess(cause error) *attempt {
	failed := x.failedAttempt(x.r.Context(), stateUnknownError("failed-after-handler",
		"The server has failed after the handler; it is unknown whether the request was applied", cause))
	failed.markFailedAfterSuccess()
	return failed
}
