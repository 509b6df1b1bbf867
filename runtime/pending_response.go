package runtime

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/onceberg/onceberg/runtime/internal/entry"
)

// pendingResponse connects the outer layer with the inner layer, for one pass of a request. A middleware between them may hold a
// transaction, which it commits or rolls back after the handler. So the inner layer leaves its unfinished exchange here,
// and the outer layer finishes it when the middlewares have returned.
//
// Behind a timeout middleware, the inner layer runs in another goroutine, and the outer layer can end first.
type pendingResponse struct {
	guard      *Guard
	entryPoint *entry.Point
	// lifetime is the context of the request at the outer layer. Middlewares cancel their own contexts when they return.
	lifetime context.Context
	// header has the response headers that were set before the outer layer.
	header http.Header
	// previous comes from the previous pass, if there was one.
	previous nextPass
	// hasHandlerPanic is true if the inner layer has given the middlewares a panic of the handler.
	hasHandlerPanic atomic.Bool

	mu      sync.Mutex
	state   holdState
	waiting *exchange
	err     error // of a middleware, since the exchange waits
}

// holdState says whether the outer layer holds the response back.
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

// middlewareResult is what the middlewares have returned to the outer layer.
type middlewareResult struct {
	// response has a body only if the outer layer has held it back.
	response *attempt
	// err is set if a middleware has failed in a way that the response may not show.
	err error
}

// nextStep tells the outer layer what to do after exchange.finish. With the zero value, it sends the response of the middlewares.
type nextStep struct {
	// replacement is sent instead of that response.
	replacement *attempt
	// If pass is set, the client gets no response yet, and the request enters the server again.
	pass *nextPass
}

var (
	errMiddlewarePanicked = errors.New("a middleware has panicked")
	errMiddlewareSilent   = errors.New("a middleware has not passed the response on")
	errMiddlewareRepeats  = errors.New("a middleware has sent the request to the guard again")
)

type pendingResponseKey struct{}

// pendingResponseOf returns nil if the request has passed no outer layer.
func pendingResponseOf(ctx context.Context) *pendingResponse {
	p, _ := ctx.Value(pendingResponseKey{}).(*pendingResponse)
	return p
}

// Hold makes the outer layer keep the response in memory until the middlewares have returned.
// It returns false if it is too late for that.
func (p *pendingResponse) Hold() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.state == undecided {
		p.state = holding
	}
	return p.state != tooLateToHold
}

// startResponse records that the response begins, and reports whether the outer layer must hold it back.
func (p *pendingResponse) startResponse() (isHeld bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.state == undecided {
		p.state = tooLateToHold
	}
	return p.state != tooLateToHold
}

// fail records the error of a middleware, if an exchange waits.
func (p *pendingResponse) fail(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.waiting != nil {
		p.err = err
	}
}

// accept keeps an exchange until the outer layer calls end. It returns false if a middleware has already responded.
func (p *pendingResponse) accept(x *exchange) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.state != holding {
		return false
	}
	p.waiting = x
	return true
}

// end finishes the waiting exchange, if there is one. The outer layer calls it with the response of the middlewares.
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

// endRolledBack finishes the waiting exchange as rolled back, because a middleware repeats its request.
// It returns false if no exchange waits.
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

// isFor reports whether r is the request of this pending response, and not another one that a handler or a middleware has sent.
func (p *pendingResponse) isFor(r *http.Request) bool {
	if requestStateOf(r.Context()) != nil {
		return false
	}
	entered := p.entryPoint.Request
	return r.Method == entered.Method && r.RequestURI == entered.RequestURI
}

// allowsNextPass reports whether the middlewares have returned normally, and the client still waits. result may be nil.
func (p *pendingResponse) allowsNextPass(result *middlewareResult) bool {
	if result == nil || p.lifetime.Err() != nil {
		return false
	}
	return !errors.Is(result.err, errMiddlewarePanicked) && !errors.Is(result.err, errMiddlewareRepeats)
}
