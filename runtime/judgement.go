package runtime

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/onceberg/onceberg/internal/wait"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
)

// The guard believes only what leaves the server. While a middleware's transaction is open, a read would see changes
// that may still be rolled back, and a corrected response would make the middleware commit them. So the handler's
// response passes the middlewares unchanged, and the guard judges and stores it when they have returned.

// judge checks the result of a handler, and returns the response to send. These are all judges:
//
//	twoPhaseRun.storeFirstAttempt  with a key in two-phase mode; it stores the outcome
//	twoPhaseRun.storeRerun         the same after a lost attempt
//	endedTransaction.correct       with a key in transactional mode, where the transaction has stored the outcome
//	keylessCommit.correct          for a commit without a key
//	keepResult                     for all other requests
type judge func(ctx context.Context, result *attempt) (sent *attempt)

func keepResult(_ context.Context, result *attempt) *attempt { return result }

// sendJudged sends the response that a judge chooses for the attempt a. If the middlewares can still change the result,
// it only gives them the response of a. Later, exchange.finish calls the judge through judgement.conclude.
func (x *exchange) sendJudged(ctx context.Context, a *attempt, decide judge) error {
	if !x.dependsOnMiddlewares(a) {
		return x.sendResponse(decide(ctx, a))
	}
	x.progress.handover.hold()
	j := &judgement{x: x, attempt: a, decide: decide, handlerErr: x.handlerErr}
	x.judgeLater(j)
	j.respondToMiddlewares()
	return nil
}

// dependsOnMiddlewares reports whether the middlewares before the inner layer can still change the result of an attempt.
func (x *exchange) dependsOnMiddlewares(a *attempt) bool {
	switch {
	case !x.progress.isInMiddlewares(), a.origin == fromAuthentication, x.postponement.isActive():
		return false
	case x.g.transactional != nil: // the guard has ended the transaction itself, but a middleware may turn an error into a 4xx
		return a.status >= http.StatusInternalServerError && x.canPassErrorOn(a) && !x.state.takenOver
	}
	return x.g.store != nil || !a.reportsSuccess() // without a store, the client gets a success as it would without the guard
}

// judgement is an attempt that waits for the middlewares, with the judge that will then choose its response.
type judgement struct {
	x          *exchange
	attempt    *attempt
	decide     judge
	handlerErr error

	// hasPassedError is true if the middlewares have got the handler's error in place of its response.
	hasPassedError bool
	// isIntact is true if the client can get the response that comes back from the middlewares.
	isIntact bool
	// panicked is the panic of the handler, if the middlewares must get it.
	panicked *panicError
}

// respondToMiddlewares gives the middlewares the same result that they would get without the guard.
func (j *judgement) respondToMiddlewares() {
	x := j.x
	j.hasPassedError = x.canPassErrorOn(j.attempt)
	if j.hasPassedError {
		x.state.passErrorOn()
	}
	if j.hasPassedError || j.attempt.status == http.StatusConflict {
		x.recovery.confirmConflict()
	}

	isCompressedLater := x.w.Header()["Content-Encoding"] != nil
	if j.hasPassedError {
		j.isIntact = true
	} else {
		j.isIntact = j.passResponseOn()
	}
	if isCompressedLater { // the body that the guard stores or sends again is not compressed
		delete(j.attempt.header, "Content-Encoding")
	}
}

// passResponseOn gives the middlewares the attempt's response, and reports whether the client can get that copy.
// They also get the handler's error or panic, because they might otherwise commit the half of a change. The
// router then writes a response of its own, so the guard must send the attempt's response again.
func (j *judgement) passResponseOn() (isIntact bool) {
	x := j.x
	if j.handlerErr == nil || j.attempt.succeeded || !x.state.position.wrapsServer() {
		err := x.writeResponse(j.attempt)
		return err == nil
	}
	if x.state.failure != nil {
		x.state.returnToRouter(j.handlerErr)
	} else if errors.As(j.handlerErr, &j.panicked) {
		x.progress.handover.hasHandlerPanic.Store(true)
		return false
	}
	_ = x.writeResponse(j.attempt) // it returns an error only for a success
	return false
}

// conclude calls the judge, which stores the outcome of a key in two-phase mode. If the judge chooses another response
// than that of the middlewares, conclude writes it as the replacement. result is nil if a timeout middleware has responded first.
func (j *judgement) conclude(result *middlewareResult) error {
	x := j.x
	if j.haveAllReturned(result) {
		x.progress.advanceTo(finishingAlone)
	}
	ctx := x.r.Context()
	if !j.attempt.reportsSuccess() { // the search for the true outcome must continue if the client has left
		var cancel context.CancelFunc
		ctx, cancel = x.detachedContext(x.g.cfg.ExecutionTimeout)
		defer cancel()
	}

	sent := j.decide(ctx, j.attemptAfter(result))
	if j.needsReplacement(sent, result) {
		return x.sendResponse(sent)
	}
	x.w.noteStatus(sent.status)
	x.report(sent.rule, sent.status, sent.err, sent.errLevel)
	return nil
}

// haveAllReturned reports whether all middlewares have returned for certain. The response of a timeout
// middleware does not show that, unless it stems from the handler's result.
func (j *judgement) haveAllReturned(result *middlewareResult) bool {
	if result == nil {
		return false
	}
	if !result.response.hasTimeoutStatus() || result.response.status == j.attempt.status {
		return true
	}
	return j.handlerErr != nil && errors.Is(result.err, j.handlerErr)
}

// needsReplacement reports whether the response that the outer layer holds differs from sent.
func (j *judgement) needsReplacement(sent *attempt, result *middlewareResult) bool {
	switch {
	case result == nil: // the client already has a response
		return false
	case sent == result.response:
		return false
	case sent == j.attempt:
		return !j.isIntact || sent.aborted
	}
	return true
}

// attemptAfter returns what the middlewares have made of the attempt. result may be nil.
func (j *judgement) attemptAfter(result *middlewareResult) *attempt {
	switch {
	case result == nil:
		return j.attemptAfterTimeout()
	case errors.Is(result.err, errMiddlewareRepeats): // the attempt is rolled back, so it needs no read and no event
		j.x.state.setPosition(position{layer: j.x.state.position.layer})
		j.x.lastEvent.skip()
		result.response.markRolledBack()
		return result.response
	case j.isSuccessOverruled(result):
		return j.failureAfterSuccess(result)
	case j.isSuccessDropped(result.response):
		return j.x.unconfirmedSuccess(errMiddlewareSilent)
	case j.isErrorNowRefusal(result.response):
		result.response.inheritTimeout(j.attempt)
		return result.response
	}
	return j.attempt
}

// isSuccessOverruled reports whether a middleware has failed after the handler's success.
func (j *judgement) isSuccessOverruled(result *middlewareResult) bool {
	if !j.attempt.succeeded {
		return false
	}
	status := result.response.status
	hasFailureStatus := status != j.attempt.status && !httpmsg.IsSuccess(status)
	return hasFailureStatus || result.err != nil
}

// isSuccessDropped reports whether a middleware has dropped the successful response. It may do so when it rolls back
// after the client has left. Some middlewares further out turn that silence into an empty 200.
func (j *judgement) isSuccessDropped(response *attempt) bool {
	if !j.attempt.reportsSuccess() {
		return false
	}
	if response.isSilent {
		return true
	}
	return response.isEmpty200() && !j.attempt.isEmpty200()
}

// isErrorNowRefusal reports whether a middleware has turned the handler's error into a 4xx.
func (j *judgement) isErrorNowRefusal(response *attempt) bool {
	if !j.hasPassedError || j.attempt.status < http.StatusInternalServerError {
		return false
	}
	return httpmsg.IsClientError(response.status) && !httpmsg.IsTimeout(response.status)
}

// failureAfterSuccess returns the result of a request in which a middleware has failed after the handler's success.
func (j *judgement) failureAfterSuccess(result *middlewareResult) *attempt {
	x := j.x
	failed := result.response
	// After any other refusal than a conflict, the client would delete the files of a commit that may be applied.
	isHarmfulRefusal := x.state.op.StateUnknown && failed.looksLikeFailure() && failed.status != http.StatusConflict
	if isHarmfulRefusal || httpmsg.IsSuccess(failed.status) {
		return x.unconfirmedSuccess(result.err)
	}
	failed.estimateOverrun(time.Since(x.startedAt), x.g.cfg.ExecutionTimeout)
	failed.markFailedAfterSuccess()
	return failed
}

// A middleware behind a timeout usually ends its transaction within commitDelay. A slow commit gets more time.
const (
	commitDelay     = 100 * time.Millisecond
	slowCommitDelay = 3 * time.Second
)

// attemptAfterTimeout returns the result of an attempt for which a timeout middleware has responded.
// Only a read can show that the middlewares behind that timeout have kept a success.
func (j *judgement) attemptAfterTimeout() *attempt {
	x := j.x
	if !j.attempt.succeeded || x.g.cfg.isReadOnly(x.state.op) {
		return j.attempt
	}
	if x.recovery.showsSuccess(j.attempt) {
		return j.attempt
	}
	err := wait.For(x.r.Context(), slowCommitDelay)
	if err == nil && x.recovery.showsSuccess(j.attempt) {
		return j.attempt
	}
	return x.unconfirmedSuccess(nil)
}
