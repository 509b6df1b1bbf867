package runtime

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/onceberg/onceberg/internal/wait"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/reservation"
	"github.com/onceberg/onceberg/runtime/internal/subrequest"
)

// pendingResponse links the outer and inner layers for one pass of a request. Middleware between
// them may hold a transaction that it commits or rolls back after the handler returns, so the inner
// layer leaves its unfinished exchange here, and the outer layer finishes it once the middleware
// has returned.
//
// Behind timeout middleware, the inner layer runs in another goroutine, and the outer layer may end
// first.
type pendingResponse struct {
	guard      *Guard
	entryPoint *entry.Point
	// lifetime is the request's context at the outer layer. Middleware cancels its own contexts
	// when it returns.
	lifetime context.Context
	// header holds the response headers that were set before the outer layer ran.
	header http.Header
	// previous is the state from the previous pass, if any.
	previous nextPass
	// tracked is optional; see trackKeylessCommit.
	tracked *trackedCommit
	// hasHandlerPanic is true if the inner layer propagated a handler's panic to the middleware.
	hasHandlerPanic atomic.Bool
	// isRunning is true once a keyed request outlives a disconnect. Until then it must be canceled, or
	// an abandoned drop could be applied much later.
	isRunning atomic.Bool
	// commitBody is set once a keyless commit runs, in case the outer layer has to report its timeout.
	commitBody atomic.Pointer[[]byte]

	mu      sync.Mutex
	state   holdState
	waiting *exchange
	err     error // a middleware error reported while the exchange was waiting
}

// holdState tracks whether the outer layer buffers the response.
//
//	undecided -- Hold -->                 holding -- end --> holdEnded
//	undecided -- startResponse or end --> tooLateToHold
type holdState int

const (
	undecided holdState = iota
	holding
	holdEnded
	tooLateToHold
)

// middlewareResult is what the middleware returned to the outer layer.
type middlewareResult struct {
	// response has a body only if the outer layer buffered it.
	response *attempt
	// err is set if middleware failed in a way that the response may not show.
	err error
}

// nextStep tells the outer layer what to do after exchange.finish. The zero value means to send the
// middleware's response.
type nextStep struct {
	// replacement, if set, is sent instead.
	replacement *attempt
	// pass, if set, sends the request through the server again before the client gets a response.
	pass *nextPass
}

var (
	errMiddlewarePanicked = errors.New("middleware panicked")
	errMiddlewareSilent   = errors.New("middleware did not forward the response")
	errMiddlewareRepeats  = errors.New("middleware sent the request to the guard again")
)

type pendingResponseKey struct{}

// pendingResponseOf returns nil if the request didn't pass through an outer layer.
func pendingResponseOf(ctx context.Context) *pendingResponse {
	p, _ := ctx.Value(pendingResponseKey{}).(*pendingResponse)
	return p
}

// Hold makes the outer layer buffer the response until the middleware has returned. It returns
// false if it is too late to do so.
func (p *pendingResponse) Hold() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.state == undecided {
		p.state = holding
	}
	return p.state != tooLateToHold
}

// startResponse records that the response has started, and reports whether it must be buffered.
func (p *pendingResponse) startResponse() (isHeld bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.state == undecided {
		p.state = tooLateToHold
	}
	return p.state != tooLateToHold
}

// fail records a middleware error if an exchange is waiting.
func (p *pendingResponse) fail(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.waiting != nil {
		p.err = err
	}
}

// accept keeps x until the outer layer calls end. It returns false if middleware has already
// responded, or if another run of the request overlapped this one and is waiting.
func (p *pendingResponse) accept(x *exchange) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.state != holding || p.waiting != nil {
		return false
	}
	p.waiting = x
	return true
}

// end finishes the waiting exchange, if any. The outer layer calls it with the middleware's
// response.
func (p *pendingResponse) end(response *attempt) nextStep {
	p.mu.Lock()
	switch p.state {
	case undecided:
		p.state = tooLateToHold
	case holding:
		p.state = holdEnded
	}
	err := p.err
	waiting := p.waiting
	p.waiting = nil
	p.mu.Unlock()

	if waiting == nil {
		return nextStep{}
	}
	return waiting.finish(&middlewareResult{response: response, err: err})
}

// endRolledBack finishes the waiting exchange as rolled back, because middleware is rerunning the
// request. It does nothing if no exchange is waiting.
func (p *pendingResponse) endRolledBack() {
	p.mu.Lock()
	waiting := p.waiting
	p.waiting = nil
	p.err = nil
	p.mu.Unlock()

	if waiting == nil {
		return
	}
	if waiting.progress.isLateSuccess { // the rerun may follow a timeout rather than a rollback
		waiting.finishInBackground()
		return
	}
	response := &attempt{status: http.StatusInternalServerError, header: http.Header{}}
	waiting.finish(&middlewareResult{response: response, err: errMiddlewareRepeats})
}

// isFor reports whether r is the request that p belongs to, rather than a nested one sent by a
// handler or middleware.
func (p *pendingResponse) isFor(r *http.Request) bool {
	if requestStateOf(r.Context()) != nil {
		return false
	}
	entered := p.entryPoint.Request
	return r.Method == entered.Method && r.RequestURI == entered.RequestURI
}

// allowsNextPass reports whether the middleware returned normally and the client is still waiting.
// result may be nil.
func (p *pendingResponse) allowsNextPass(result *middlewareResult) bool {
	if result == nil || p.lifetime.Err() != nil {
		return false
	}
	return !errors.Is(result.err, errMiddlewarePanicked) && !errors.Is(result.err, errMiddlewareRepeats)
}

// progress tracks how far an exchange has come on its way back to the outer layer.
type progress struct {
	stage    subrequest.Stage
	response *pendingResponse // nil at stage NoOuterLayer
	cleanups []func()         // see finally
	// isLateSuccess is true if the handler succeeded after the middleware's context was done.
	isLateSuccess bool
}

// join attaches the exchange to the outer layer.
func (p *progress) join(response *pendingResponse) {
	p.response = response
	p.stage = subrequest.InMiddlewares
}

func (p *progress) advanceTo(later subrequest.Stage) { p.stage = later }

// setRunning sets pendingResponse.isRunning, if there is an outer layer.
func (p *progress) setRunning(isRunning bool) {
	if p.response != nil {
		p.response.isRunning.Store(isRunning)
	}
}

// endsInFinish reports whether exchange.finish is running or will run.
func (p *progress) endsInFinish() bool { return p.stage >= subrequest.AwaitingMiddlewares }

// finally calls f now or, if exchange.finish has work left, at the end of finish.
func (p *progress) finally(f func()) {
	if p.endsInFinish() {
		p.cleanups = append(p.cleanups, f)
	} else {
		f()
	}
}

// keptKey returns the reservation kept from the previous pass, or nil.
func (p *progress) keptKey() *reservation.Kept {
	if p.response == nil {
		return nil
	}
	return p.response.previous.key
}

// handOffToOuterLayer passes the exchange to the outer layer if it has work left.
// pendingResponse.end calls finish later.
func (x *exchange) handOffToOuterLayer() {
	if !x.progress.endsInFinish() {
		return
	}
	x.progress.isLateSuccess = x.pending != nil && x.pending.attempt.succeeded && x.r.Context().Err() != nil
	isAccepted := x.progress.response.accept(x)
	if !isAccepted {
		x.finishInBackground()
	}
}

// finishInBackground finishes an exchange after timeout middleware has already responded. It can't
// do so synchronously, because other middleware ends its transaction only after the inner layer
// returns.
func (x *exchange) finishInBackground() {
	isCounted := x.g.work.Start()
	go func() {
		if isCounted {
			defer x.g.work.End()
		}
		// Ignore the error: the key must be freed even if the guard is closed.
		_ = wait.For(x.g.work.Context(), commitDelay)
		x.finish(nil)
	}()
}

// finish is the second half of a request, which runs once all middleware has returned. It usually
// settles the attempt and finalizes the key. From here on, the exchange writes to a replacement for
// the server's response, and its subrequests enter the server like new requests. result is nil if
// timeout middleware responded first.
func (x *exchange) finish(result *middlewareResult) nextStep {
	for _, cleanup := range slices.Backward(x.progress.cleanups) {
		defer cleanup()
	}
	isInBackground := result == nil
	lifetime := x.progress.response.lifetime
	if isInBackground {
		lifetime = x.g.work.Context()
	}
	replacement := &attempt{header: x.progress.response.header.Clone()}
	x.leaveMiddleware(lifetime, replacement)

	pass, err := x.runRemainingWork(result)
	switch {
	case err == nil:
	// There is no connection left to close, and the panic would crash the process.
	case isInBackground && isAbort(err):
	default:
		x.sendError(err)
	}

	if replacement.status == 0 {
		return nextStep{pass: pass}
	}
	return nextStep{pass: pass, replacement: replacement}
}

// runRemainingWork settles the pending attempt or prepares the next pass. It converts a panic to an
// error.
func (x *exchange) runRemainingWork(result *middlewareResult) (pass *nextPass, err error) {
	defer func() {
		if value := recover(); value != nil {
			err = newPanicError(value)
		}
	}()
	if x.sender.IsPostponed() {
		return x.prepareNextPass(result), nil
	}
	return nil, x.pending.settle(result)
}
