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

// The guard settles an attempt only after all middleware has returned, because middleware can still
// roll back. While its transaction is open, a subrequest would see uncommitted changes, and an
// overridden response could make the middleware commit them. The handler's response therefore
// passes through the middleware unchanged.

// settlement selects the method that checks an attempt's result and chooses the response.
type settlement int

const (
	asIs settlement = iota
	asFirstAttempt
	asRerun
	asTransaction
	asKeylessCommit
)

// settleAndSend settles an attempt and sends the response. If middleware can still change the
// result, it only passes a's response to the middleware, and exchange.finish calls
// pendingAttempt.settle later.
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

// settle returns the response to send. original is the handler's attempt, and result is what the
// middleware turned it into.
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

// dependsOnMiddleware reports whether middleware before the inner layer can still change the
// attempt's result.
func (x *exchange) dependsOnMiddleware(a *attempt) bool {
	switch {
	case !x.progress.stage.IsInMiddlewares(), a.origin == admission.FromAuthentication, x.sender.IsPostponed():
		return false
	// The guard has already ended the transaction, but middleware may turn an error into a 4xx.
	case x.g.transactional != nil:
		return a.status >= http.StatusInternalServerError && x.canPropagateError(a) && !x.state.takenOver
	}
	// Without a store, a success reaches the client just as it would without the guard.
	return x.g.store != nil || !a.reportsSuccess()
}

// pendingAttempt is an attempt that is waiting for the middleware to return.
type pendingAttempt struct {
	x          *exchange
	attempt    *attempt
	settlement settlement
	handlerErr error

	// hasPassedError is true if the middleware received the handler's error instead of its
	// response.
	hasPassedError bool
	// isIntact is true if the response that comes back from the middleware can be sent as is.
	isIntact bool
	// panicked is the handler's panic, if it must propagate to the middleware.
	panicked *panicError
}

// respondToMiddleware gives the middleware the same result it would get without the guard.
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
	if isCompressedLater { // the guard stores or resends the uncompressed body
		delete(p.attempt.header, "Content-Encoding")
	}
}

// forwardResponse writes the attempt's response to the middleware, and reports whether that copy
// can go to the client. The middleware also receives the handler's error or panic, because it might
// otherwise commit half of a change. The router then writes its own response, so the guard has to
// resend the attempt's.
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
	_ = x.writeResponse(p.attempt) // only a success can fail to encode
	return false
}

// settle calls exchange.settle, which finalizes the key in two-phase mode. If the chosen response
// differs from the middleware's, settle writes it as the replacement. result is nil if timeout
// middleware responded first.
func (p *pendingAttempt) settle(result *middlewareResult) error {
	x := p.x
	if p.allMiddlewareReturned(result) {
		x.progress.advanceTo(subrequest.FinishingAlone)
	}
	ctx := x.r.Context()
	if !p.attempt.reportsSuccess() { // keep looking for the outcome even after a disconnect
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

// allMiddlewareReturned reports whether all middleware has definitely returned. A timeout response
// doesn't prove that, unless it was derived from the handler's result.
func (p *pendingAttempt) allMiddlewareReturned(result *middlewareResult) bool {
	if result == nil {
		return false
	}
	if !result.response.hasTimeoutStatus() || result.response.status == p.attempt.status {
		return true
	}
	return p.handlerErr != nil && errors.Is(result.err, p.handlerErr)
}

// needsReplacement reports whether the response buffered in the outer layer differs from sent.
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

// attemptAfter returns the attempt as the middleware left it. result may be nil.
func (p *pendingAttempt) attemptAfter(result *middlewareResult) *attempt {
	switch {
	case result == nil:
		return p.attemptAfterTimeout()
	// The attempt was rolled back, so it needs no subrequest or event.
	case errors.Is(result.err, errMiddlewareRepeats):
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

// isSuccessOverruled reports whether middleware failed after the handler succeeded.
func (p *pendingAttempt) isSuccessOverruled(result *middlewareResult) bool {
	if !p.attempt.succeeded {
		return false
	}
	status := result.response.status
	hasFailureStatus := status != p.attempt.status && !httpmsg.IsSuccess(status)
	return hasFailureStatus || result.err != nil
}

// isSuccessDropped reports whether middleware discarded the success response, as it may when
// rolling back after a disconnect. Middleware further out may then turn the missing response into
// an empty 200.
func (p *pendingAttempt) isSuccessDropped(response *attempt) bool {
	if !p.attempt.reportsSuccess() {
		return false
	}
	if response.isSilent {
		return true
	}
	return response.isEmpty200() && !p.attempt.isEmpty200()
}

// errorBecameRejection reports whether middleware turned the handler's error into a 4xx.
func (p *pendingAttempt) errorBecameRejection(response *attempt) bool {
	if !p.hasPassedError || p.attempt.status < http.StatusInternalServerError {
		return false
	}
	return httpmsg.IsClientError(response.status) && !httpmsg.IsTimeout(response.status)
}

// failureAfterSuccess returns the result of a request whose middleware failed after the handler
// succeeded.
func (p *pendingAttempt) failureAfterSuccess(result *middlewareResult) *attempt {
	x := p.x
	failed := result.response
	// Any rejection other than a conflict would make the client delete the files of a commit that
	// may have been applied.
	isHarmfulRejection := x.state.op.StateUnknown && failed.looksLikeFailure() && failed.status != http.StatusConflict
	looksLikeSuccess := httpmsg.IsSuccess(failed.status) || failed.status == p.attempt.status
	if isHarmfulRejection || looksLikeSuccess {
		return x.unconfirmedSuccess(result.err)
	}
	failed.estimateOverrun(time.Since(x.startedAt), x.g.cfg.ExecutionTimeout)
	failed.markFailedAfterSuccess()
	return failed
}

// Middleware behind a timeout usually ends its transaction within commitDelay. A slow commit gets
// slowCommitDelay in addition.
const (
	commitDelay     = 100 * time.Millisecond
	slowCommitDelay = 3 * time.Second
)

// attemptAfterTimeout returns the result of an attempt after timeout middleware has responded in
// its place. Only a subrequest can show whether the middleware behind that timeout committed a
// success.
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
