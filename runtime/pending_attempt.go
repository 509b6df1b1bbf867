package runtime

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/onceberg/onceberg/internal/wait"
	"github.com/onceberg/onceberg/runtime/internal/admission"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/subrequest"
)

// The guard believes only what leaves the server. While a middleware's transaction is open, a subrequest would see changes
// that may still be rolled back, and a corrected response would make the middleware commit them. So the handler's
// response passes the middlewares unchanged, and the guard settles the attempt when they have returned.

// settlement selects the method that checks the result of an attempt, and chooses the response to send.
type settlement int

const (
	asIs settlement = iota
	asFirstAttempt
	asRerun
	asTransaction
	asKeylessCommit
)

// settleAndSend settles an attempt, and sends the response. If the middlewares can still change the result, it only gives
// them the response of a. When they have returned, exchange.finish calls pendingAttempt.settle.
func (x *exchange) settleAndSend(ctx context.Context, a *attempt, as settlement) error {
	if !x.dependsOnMiddleware(a) {
		return x.sendResponse(x.settle(ctx, as, a, a))
	}
	x.progress.response.Hold()
	p := &pendingAttempt{x: x, attempt: a, settlement: as, handlerErr: x.handlerErr}
	x.settleLater(p)
	p.respondToMiddleware()
	return nil
}

// settle returns the response to send. result is what the middlewares have made of the attempt original.
func (x *exchange) settle(ctx context.Context, as settlement, original, result *attempt) *attempt {
	switch as {
	case asFirstAttempt:
		return x.keyed.settleFirstAttempt(ctx, result)
	case asRerun:
		return x.keyed.settleRerun(ctx, result)
	case asTransaction:
		return x.keyed.settleTransaction(result, result == original)
	case asKeylessCommit:
		return x.settleKeylessCommit(result)
	}
	return result
}

// dependsOnMiddleware reports whether the middlewares before the inner layer can still change the result of an attempt.
func (x *exchange) dependsOnMiddleware(a *attempt) bool {
	switch {
	case !x.progress.stage.IsInMiddlewares(), a.origin == admission.FromAuthentication, x.sender.IsPostponed():
		return false
	case x.g.transactional != nil: // the guard has ended the transaction itself, but a middleware may turn an error into a 4xx
		return a.status >= http.StatusInternalServerError && x.canPropagateError(a) && !x.state.takenOver
	}
	return x.g.store != nil || !a.reportsSuccess() // without a store, the client gets a success as it would without the guard
}

// pendingAttempt is an attempt that waits for the middlewares.
type pendingAttempt struct {
	x          *exchange
	attempt    *attempt
	settlement settlement
	handlerErr error

	// hasPassedError is true if the middlewares have got the handler's error in place of its response.
	hasPassedError bool
	// isIntact is true if the client can get the response that comes back from the middlewares.
	isIntact bool
	// panicked is the panic of the handler, if the middlewares must get it.
	panicked *panicError
}

// respondToMiddleware gives the middlewares the same result that they would get without the guard.
func (p *pendingAttempt) respondToMiddleware() {
	x := p.x
	p.hasPassedError = x.canPropagateError(p.attempt)
	if p.hasPassedError {
		x.state.propagateError()
	}
	if p.hasPassedError || p.attempt.status == http.StatusConflict {
		x.recovery().ConfirmConflict()
	}

	isCompressedLater := x.w.Header()["Content-Encoding"] != nil
	if p.hasPassedError {
		p.isIntact = true
	} else {
		p.isIntact = p.forwardResponse()
	}
	if isCompressedLater { // the body that the guard stores or sends again is not compressed
		delete(p.attempt.header, "Content-Encoding")
	}
}

// forwardResponse gives the middlewares the attempt's response, and reports whether the client can get that copy.
// They also get the handler's error or panic, because they might otherwise commit the half of a change. The
// router then writes a response of its own, so the guard must send the attempt's response again.
func (p *pendingAttempt) forwardResponse() (isIntact bool) {
	x := p.x
	if p.handlerErr == nil || p.attempt.succeeded || !x.state.position.WrapsServer() {
		err := x.writeResponse(p.attempt)
		return err == nil
	}
	if x.state.failure != nil {
		x.state.returnToRouter(p.handlerErr)
	} else if errors.As(p.handlerErr, &p.panicked) {
		x.progress.response.hasHandlerPanic.Store(true)
		return false
	}
	_ = x.writeResponse(p.attempt) // it returns an error only for a success
	return false
}

// settle calls exchange.settle, which finalizes a key in two-phase mode. If that method chooses another response
// than that of the middlewares, settle writes it as the replacement. result is nil if a timeout middleware has responded first.
func (p *pendingAttempt) settle(result *middlewareResult) error {
	x := p.x
	if p.allMiddlewareReturned(result) {
		x.progress.advanceTo(subrequest.FinishingAlone)
	}
	ctx := x.r.Context()
	if !p.attempt.reportsSuccess() { // the search for the true outcome must continue if the client has left
		var cancel context.CancelFunc
		ctx, cancel = x.detachedContext(x.g.cfg.ExecutionTimeout)
		defer cancel()
	}

	sent := x.settle(ctx, p.settlement, p.attempt, p.attemptAfter(result))
	if p.needsReplacement(sent, result) {
		return x.sendResponse(sent)
	}
	x.w.noteStatus(sent.status)
	x.report(sent.reason, sent.status, sent.err, sent.errLevel)
	return nil
}

// allMiddlewareReturned reports whether all middlewares have returned for certain. The response of a timeout
// middleware does not show that, unless it stems from the handler's result.
func (p *pendingAttempt) allMiddlewareReturned(result *middlewareResult) bool {
	if result == nil {
		return false
	}
	if !result.response.hasTimeoutStatus() || result.response.status == p.attempt.status {
		return true
	}
	return p.handlerErr != nil && errors.Is(result.err, p.handlerErr)
}

// needsReplacement reports whether the response that the outer layer holds differs from sent.
func (p *pendingAttempt) needsReplacement(sent *attempt, result *middlewareResult) bool {
	switch {
	case result == nil: // the client already has a response
		return false
	case sent == result.response:
		return false
	case sent == p.attempt:
		return !p.isIntact || sent.aborted
	}
	return true
}

// attemptAfter returns what the middlewares have made of the attempt. result may be nil.
func (p *pendingAttempt) attemptAfter(result *middlewareResult) *attempt {
	switch {
	case result == nil:
		return p.attemptAfterTimeout()
	case errors.Is(result.err, errMiddlewareRepeats): // the attempt is rolled back, so it needs no subrequest and no event
		p.x.state.setPosition(entry.Position{Layer: p.x.state.position.Layer})
		p.x.terminalEvent.skip()
		result.response.markRolledBack()
		return result.response
	case p.isSuccessOverruled(result):
		return p.failureAfterSuccess(result)
	case p.isSuccessDropped(result.response):
		return p.x.unconfirmedSuccess(errMiddlewareSilent)
	case p.errorBecameRejection(result.response):
		result.response.inheritTimeout(p.attempt)
		return result.response
	}
	return p.attempt
}

// isSuccessOverruled reports whether a middleware has failed after the handler's success.
func (p *pendingAttempt) isSuccessOverruled(result *middlewareResult) bool {
	if !p.attempt.succeeded {
		return false
	}
	status := result.response.status
	hasFailureStatus := status != p.attempt.status && !httpmsg.IsSuccess(status)
	return hasFailureStatus || result.err != nil
}

// isSuccessDropped reports whether a middleware has dropped the successful response. It may do so when it rolls back
// after the client has left. Some middlewares further out turn that silence into an empty 200.
func (p *pendingAttempt) isSuccessDropped(response *attempt) bool {
	if !p.attempt.reportsSuccess() {
		return false
	}
	if response.isSilent {
		return true
	}
	return response.isEmpty200() && !p.attempt.isEmpty200()
}

// errorBecameRejection reports whether a middleware has turned the handler's error into a 4xx.
func (p *pendingAttempt) errorBecameRejection(response *attempt) bool {
	if !p.hasPassedError || p.attempt.status < http.StatusInternalServerError {
		return false
	}
	return httpmsg.IsClientError(response.status) && !httpmsg.IsTimeout(response.status)
}

// failureAfterSuccess returns the result of a request in which a middleware has failed after the handler's success.
func (p *pendingAttempt) failureAfterSuccess(result *middlewareResult) *attempt {
	x := p.x
	failed := result.response
	// After any other refusal than a conflict, the client would delete the files of a commit that may be applied.
	isHarmfulRejection := x.state.op.StateUnknown && failed.looksLikeFailure() && failed.status != http.StatusConflict
	if isHarmfulRejection || httpmsg.IsSuccess(failed.status) {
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
// Only a subrequest can show that the middlewares behind that timeout have kept a success.
func (p *pendingAttempt) attemptAfterTimeout() *attempt {
	x := p.x
	if !p.attempt.succeeded || x.g.cfg.isReadOnly(x.state.op) {
		return p.attempt
	}
	if x.showsSuccess(p.attempt) {
		return p.attempt
	}
	err := wait.For(x.r.Context(), slowCommitDelay)
	if err == nil && x.showsSuccess(p.attempt) {
		return p.attempt
	}
	return x.unconfirmedSuccess(nil)
}
