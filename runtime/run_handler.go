package runtime

import (
	"context"
	"net/http"
	"time"
)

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
