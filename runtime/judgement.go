package runtime

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/onceberg/onceberg/internal/wait"
)

// The guard believes only what leaves the server. While a middleware's transaction is open, a read would see changes
// that may still be rolled back, and a corrected response would make the middleware commit them. So the handler's
// response passes the middlewares unchanged, and the guard judges and stores it when they have returned.

// judge checks the result of a handler, stores it if the request has a key, and returns the response to send.
type judge func(ctx context.Context, result *attempt) (sent *attempt)

// sendJudged sends the response that a judge chooses for the attempt a. With an outer layer, it only passes a on to
// the middlewares, and the judge runs at the end of the chain.
func (x *exchange) sendJudged(ctx context.Context, a *attempt, decide judge) error {
	if !x.dependsOnMiddlewares(a) {
		return x.sendResponse(decide(ctx, a))
	}
	x.handover.hold()
	isPassedOn := x.canPassErrorOn(a)
	if isPassedOn {
		x.passErrorOn()
	}
	isIntact := false
	handlerErr := x.handlerErr
	x.afterChain = func(end *middlewareResult) error {
		x.hasClosedChain = end != nil && end.follows(a.status, handlerErr)
		ctx := x.r.Context()
		if !a.reportsSuccess() {
			var cancel context.CancelFunc
			ctx, cancel = x.detachedContext(x.g.cfg.ExecutionTimeout)
			defer cancel()
		}
		sent := decide(ctx, x.resultOf(a, isPassedOn, end))
		if isSent := end == nil || sent == end.response || sent == a && isIntact && !a.aborted; !isSent {
			return x.sendResponse(sent)
		}
		x.w.status = sent.status
		x.report(sent.rule, sent.status, sent.err, sent.errLevel)
		return nil
	}
	if isPassedOn || a.status == http.StatusConflict {
		x.recovery.confirmConflict()
	}
	isCodedLater := x.w.Header()["Content-Encoding"] != nil
	if isIntact = isPassedOn || x.passResponseOn(a); isCodedLater { // the body that the guard stores or sends again is not compressed
		delete(a.header, "Content-Encoding")
	}
	return nil
}

// sendUnchecked is sendJudged for a response that the guard neither corrects nor stores.
func (x *exchange) sendUnchecked(ctx context.Context, a *attempt) error {
	return x.sendJudged(ctx, a, func(_ context.Context, result *attempt) *attempt { return result })
}

// dependsOnMiddlewares reports whether the middlewares before the guard can still change the result of an attempt.
func (x *exchange) dependsOnMiddlewares(a *attempt) bool {
	switch {
	case !x.isWithinChain(), a.origin == fromAuthentication, x.postponed != nil:
		return false
	case x.g.transactional != nil: // the guard has ended the transaction itself, but a middleware may turn an error into a 4xx
		return a.status >= http.StatusInternalServerError && x.canPassErrorOn(a) && !x.state.takenOver
	}
	return x.g.store != nil || !a.reportsSuccess() // without a store, the client gets a success as it would without the guard
}

func (x *exchange) isWithinChain() bool { return x.handover != nil && !x.hasLeftChain }

// canPassErrorOn reports whether a is the response of a router's error handler to the error of the handler; see entry.Failure.
func (x *exchange) canPassErrorOn(a *attempt) bool {
	f := x.state.failure
	return f != nil && f.Writer == http.ResponseWriter(a) && a.rule == "" && !a.succeeded && x.isWithinChain() && x.entryPoint.IsProtected
}

// passErrorOn gives the router the handler's error in place of a response. A middleware
// before the guard may log that error, roll back because of it, or turn it into a response.
func (x *exchange) passErrorOn() { x.state.failure.IsPassedOn = true }

// passResponseOn gives the middlewares the response of a, and reports whether the client can get that copy.
// They also get the handler's error or panic, because they might otherwise commit the half of a change. The
// router then writes a response of its own, so the guard must send a again.
func (x *exchange) passResponseOn(a *attempt) (isIntact bool) {
	if x.handlerErr == nil || a.succeeded || !x.state.position.wrapsServer() {
		return x.writeResponse(a) == nil
	}
	if f := x.state.failure; f != nil {
		f.Err = x.handlerErr
	} else if errors.As(x.handlerErr, &x.panicked) {
		x.handover.hasHandlerPanic.Store(true)
		return false
	}
	_ = x.writeResponse(a) // it returns an error only for a success
	return false
}

// resultOf returns what the middlewares have made of the attempt a. end is nil if a timeout middleware has responded first.
func (x *exchange) resultOf(a *attempt, isPassedOn bool, end *middlewareResult) *attempt {
	switch {
	case end == nil && a.succeeded && !x.awaitCommit(a):
		return x.unconfirmedSuccess(nil)
	case end == nil:
	case errors.Is(end.err, errMiddlewareRepeats): // it has rolled this attempt back
		x.state.position, x.isCounted = position{layer: x.state.position.layer}, true // no read and no event is needed
		end.response.markRolledBack()
		return end.response
	case a.succeeded && (end.err != nil || end.response.status != a.status && !isSuccess(end.response.status)):
		return x.failureAfterSuccess(end)
	case end.lacksSuccessOf(a):
		return x.unconfirmedSuccess(errMiddlewareSilent)
	case isPassedOn && a.status >= http.StatusInternalServerError && isClientError(end.response.status) && !isTimeout(end.response.status):
		end.response.inheritTimeout(a) // a middleware has turned the handler's error into a refusal
		return end.response
	}
	return a
}

// lacksSuccessOf reports whether a middleware has dropped the successful response of a. It may do so when it rolls back
// after the client has left. Some middlewares further out turn that silence into an empty 200.
func (end *middlewareResult) lacksSuccessOf(a *attempt) bool {
	if !a.reportsSuccess() {
		return false
	}
	return end.response.isSilent || (end.response.isEmpty200() && !a.isEmpty200())
}

// failureAfterSuccess returns the result of a request in which a middleware has failed after the handler's success.
func (x *exchange) failureAfterSuccess(end *middlewareResult) *attempt {
	failed := end.response
	// After any other refusal than a conflict, the client would delete the files of a commit that may be applied.
	if isSuccess(failed.status) || x.state.op.StateUnknown && failed.looksLikeFailure() && failed.status != http.StatusConflict {
		return x.unconfirmedSuccess(end.err)
	}
	failed.estimateOverrun(time.Since(x.startedAt), x.g.cfg.ExecutionTimeout)
	failed.markFailedAfterSuccess()
	return failed
}

// unconfirmedSuccess returns the result in place of a success that a middleware may have rolled back.
func (x *exchange) unconfirmedSuccess(cause error) *attempt {
	failed := x.failedAttempt(x.r.Context(), stateUnknownError("failed-after-handler",
		"The server has failed after the handler; it is unknown whether the request was applied", cause))
	failed.markFailedAfterSuccess()
	return failed
}

// A middleware behind a timeout usually ends its transaction within commitDelay. A slow commit gets more time.
const commitDelay, slowCommitDelay = 100 * time.Millisecond, 3 * time.Second

// awaitCommit reports whether the middlewares behind a timeout have kept the success a. Only a read can show that.
func (x *exchange) awaitCommit(a *attempt) bool {
	return x.g.cfg.isReadOnly(x.state.op) || x.recovery.showsSuccess(a) || wait.For(x.r.Context(), slowCommitDelay) == nil && x.recovery.showsSuccess(a)
}

// finally calls f at once, or after the work that waits for the end of the chain.
func (x *exchange) finally(f func()) {
	if x.afterChain == nil {
		f()
	} else {
		x.cleanups = append(x.cleanups, f)
	}
}

// leave hands the remaining work to the outer layer. If a timeout middleware has already responded, that work
// runs in the background, because the other middlewares end their transaction only after the guard has returned.
func (x *exchange) leave() {
	if x.afterChain == nil || x.handover.atEnd(x.finish) {
		return
	}
	isCounted := x.g.startWork()
	go func() {
		if isCounted {
			defer x.g.endWork()
		}
		_ = wait.For(x.g.backgroundContext, commitDelay) // the key must be freed also if the guard is closed
		x.finish(nil)
	}()
}

// finish does the work that has waited for the end of the chain. From now on, the guard writes to a replacement
// of the server's response, and its reads enter the server like new requests.
func (x *exchange) finish(end *middlewareResult) {
	for _, f := range slices.Backward(x.cleanups) {
		defer f()
	}
	lifetime, replacement := x.handover.lifetime, &attempt{header: x.handover.header.Clone()}
	if end == nil {
		lifetime = x.g.backgroundContext
	}
	x.w, x.r = &responseWriter{ResponseWriter: replacement}, x.r.WithContext(withLifetime{lifetime, x.r.Context()})
	x.hasLeftChain, x.handlerErr = true, nil
	err := callHandler(func(http.ResponseWriter, *http.Request) error { return x.afterChain(end) }, nil, nil)
	if err != nil && (end != nil || !isAbort(err)) {
		x.sendError(err)
	}
	if end != nil && replacement.status != 0 {
		end.replacement = replacement
	}
}
