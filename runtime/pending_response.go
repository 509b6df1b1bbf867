package runtime

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/onceberg/onceberg/runtime/internal/entry"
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
	// hasHandlerPanic is true if the inner layer propagated a handler's panic to the middleware.
	hasHandlerPanic atomic.Bool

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
	errMiddlewarePanicked = errors.New("a middleware has panicked")
	errMiddlewareSilent   = errors.New("a middleware has not passed the response on")
	errMiddlewareRepeats  = errors.New("a middleware has sent the request to the guard again")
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
// responded.
func (p *pendingResponse) accept(x *exchange) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.state != holding {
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
// request. It returns false if no exchange is waiting.
func (p *pendingResponse) endRolledBack() bool {
	p.mu.Lock()
	waiting := p.waiting
	p.waiting = nil
	p.err = nil
	p.mu.Unlock()

	if waiting == nil {
		return false
	}
	response := &attempt{status: http.StatusInternalServerError, header: http.Header{}}
	waiting.finish(&middlewareResult{response: response, err: errMiddlewareRepeats})
	return true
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
