package runtime

import (
	"context"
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
	if !x.dependsOnChain(a) {
		return x.sendResponse(decide(ctx, a))
	}
	x.chain.hold()
	isPassedOn := x.passErrorOn(a)
	if isPassedOn || a.status == http.StatusConflict {
		x.recovery.confirmConflict()
	}
	isIntact := isPassedOn || x.passResponseOn(a)
	x.afterChain = func(end *chainEnd) error {
		result := x.resultOf(a, isPassedOn, end)
		sent := decide(x.r.Context(), result)
		if end == nil || sent == end.response || sent == a && isIntact && !a.aborted {
			x.w.status = sent.status
			x.report(sent.rule, sent.status, sent.err, sent.errLevel)
			return nil
		}
		return x.sendResponse(sent)
	}
	return nil
}

// sendUnchecked is sendJudged for a response that the guard neither corrects nor stores.
func (x *exchange) sendUnchecked(ctx context.Context, a *attempt) error {
	return x.sendJudged(ctx, a, func(_ context.Context, result *attempt) *attempt { return result })
}

// dependsOnChain reports whether the middlewares before the guard can still change the result of an attempt.
func (x *exchange) dependsOnChain(a *attempt) bool {
	switch {
	case !x.isWithinChain(), a.isFromStranger, x.postponed != nil:
		return false
	case x.g.transactional != nil: // the guard has ended the transaction itself, but a middleware may turn an error into a 4xx
		return a.status >= http.StatusInternalServerError && x.canPassErrorOn(a) && !x.state.takenOver
	}
	return x.g.store != nil || !a.reportsSuccess() // without a store, the client gets a success as it would without the guard
}

func (x *exchange) isWithinChain() bool { return x.chain != nil && !x.hasLeftChain }

// canPassErrorOn reports whether a is the response of a router's error handler to the error of the handler; see entry.Failure.
func (x *exchange) canPassErrorOn(a *attempt) bool {
	f := x.state.failure
	return f != nil && f.Writer == http.ResponseWriter(a) && a.rule == "" && !a.succeeded && x.isWithinChain() && x.outer.IsProtected
}

// passErrorOn gives the router the handler's error in place of the response of a, if it can. A middleware
// before the guard may log that error, roll back because of it, or turn it into a response.
func (x *exchange) passErrorOn(a *attempt) bool {
	if !x.canPassErrorOn(a) {
		return false
	}
	x.state.failure.IsPassedOn = true
	return true
}

// passResponseOn writes the response of a to the middlewares. It returns false if the guard must send that response
// again at the end. That is so if the router also gets the handler's error, without which a middleware would commit
// the half of a change: the router may then write a second response.
func (x *exchange) passResponseOn(a *attempt) (isIntact bool) {
	isCodedLater := x.w.Header()["Content-Encoding"] != nil
	isIntact = x.writeResponse(a) == nil
	if isCodedLater { // the body that the guard stores or sends again is not compressed
		delete(a.header, "Content-Encoding")
	}
	if f := x.state.failure; f != nil && x.handlerErr != nil && !a.succeeded {
		f.Err = x.handlerErr
		return false
	}
	return isIntact
}

// resultOf returns what the middlewares have made of the attempt a. end is nil if a timeout middleware has responded first.
func (x *exchange) resultOf(a *attempt, isPassedOn bool, end *chainEnd) *attempt {
	const message = "The server has failed after the handler; it is unknown whether the request was applied"
	var cause error
	switch {
	case end == nil:
		// The middlewares behind the timeout have committed or rolled back, and only a read shows which.
		if !a.succeeded || x.g.cfg.isReadOnly(x.state.op) || x.recovery.showsSuccess(a) {
			return a
		}
	case !a.succeeded:
		if left := end.response; isPassedOn && a.status >= http.StatusInternalServerError && isClientError(left.status) && !isTimeout(left.status) {
			left.timedOut = a.timedOut
			return left
		}
		return a
	case end.err == nil && (end.response.status == a.status || isSuccess(end.response.status)):
		return a
	default:
		failed := end.response
		failed.followsSuccess, cause = true, end.err
		if elapsed := time.Since(x.startedAt); failed.isFromTimeoutMiddleware(elapsed) {
			failed.mayRunFor = x.g.overrunAfter(elapsed)
		}
		// After any other refusal than a conflict, the client would delete the files of a commit that may be applied.
		if !isSuccess(failed.status) && (!x.state.op.StateUnknown || !failed.looksLikeFailure() || failed.status == http.StatusConflict) {
			return failed
		}
	}
	failed := x.failedAttempt(x.r.Context(), stateUnknownError("failed-after-handler", message, cause))
	failed.followsSuccess = true
	return failed
}

// finally calls f at once, or after the work that waits for the end of the chain.
func (x *exchange) finally(f func()) {
	if x.afterChain == nil {
		f()
	} else {
		x.cleanups = append(x.cleanups, f)
	}
}

// commitDelay is the time that a middleware gets to end its transaction, if the guard cannot see when it returns.
const commitDelay = 100 * time.Millisecond

// leave hands the remaining work to the outer layer. If a timeout middleware has already responded, that work
// runs in the background, because the other middlewares end their transaction only after the guard has returned.
func (x *exchange) leave() {
	if x.afterChain == nil || x.chain.atEnd(x.finish) {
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
func (x *exchange) finish(end *chainEnd) {
	for _, f := range slices.Backward(x.cleanups) {
		defer f()
	}
	lifetime, replacement := x.chain.lifetime, &attempt{header: x.chain.header.Clone()}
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

// withLifetime is a context with the values of another one.
type withLifetime struct {
	context.Context
	values context.Context
}

func (c withLifetime) Value(key any) any { return c.values.Value(key) }
