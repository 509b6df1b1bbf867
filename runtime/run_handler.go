package runtime

import (
	"context"
	"net/http"
	"time"
)

// runHandler runs a handler. An error or a panic becomes the response of the attempt.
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

// callHandler calls a handler or a function of Config. A panic becomes an error.
func callHandler(h Handler, w http.ResponseWriter, r *http.Request) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = newPanicError(value)
		}
	}()
	return h(w, r)
}

// failedAttempt returns an attempt whose response is an error of the guard.
func (x *exchange) failedAttempt(ctx context.Context, err error) *attempt {
	a := &attempt{}
	x.fail(ctx, a, err)
	return a
}

// fail replaces the response of an attempt by an error.
func (x *exchange) fail(ctx context.Context, a *attempt, err error) {
	a.restartWithError(ctx, err, x.w.Header().Clone())
	writeError(a, x.r, x.state.op, a.err)
}

// replaceWithSuccess returns success as the response instead of that of a. reason is for the log.
func (x *exchange) replaceWithSuccess(reason string, a, success *attempt) *attempt {
	x.logUnsentError(a)
	success.inheritPrincipal(a)
	return success.withReason(reason)
}

// unconfirmedSuccess returns the result in place of a success that a middleware may have rolled back.
func (x *exchange) unconfirmedSuccess(cause error) *attempt {
	failed := x.failedAttempt(x.r.Context(), stateUnknownError("failed-after-handler",
		"The server has failed after the handler; it is unknown whether the request was applied", cause))
	failed.markFailedAfterSuccess()
	return failed
}
