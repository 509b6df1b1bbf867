package runtime

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/onceberg/onceberg/runtime/internal/entry"
)

// chain stands for the middlewares between the outer layer and the guard, for one request. One of them may hold a
// transaction, which it commits or rolls back after the handler. So the guard leaves work for the end of the chain.
//
// Behind a timeout middleware, the guard runs in another goroutine, and the chain can end first.
type handover struct {
	guard      *Guard
	entryPoint *entry.Point
	// lifetime is the context of the request at the outer layer. Middlewares cancel their own contexts when they return.
	lifetime context.Context
	// header has the response headers that were set before the outer layer.
	header http.Header
	// reads and key come from the previous pass, if the request passes the middlewares again; see postponedRead.
	reads []postponedRead
	key   *keptKey
	// hasHandlerPanic is true if the guard has passed a panic of the handler on to the middlewares.
	hasHandlerPanic atomic.Bool

	mu                   sync.Mutex
	hasStarted, hasEnded bool // hasStarted is about the response
	holds                bool
	err                  error
	waiting              func(*middlewareResult)
}

// middlewareResult is the result of the middlewares.
type middlewareResult struct {
	// response has a body only if the outer layer has held it back.
	response *attempt
	// err is set if a middleware has failed in a way that the response may not show.
	err error
	// replacement is sent instead of a response that was held back.
	replacement *attempt
	// If next is set, the request passes the middlewares again.
	next *nextPass
}

var (
	errMiddlewarePanicked = errors.New("a middleware has panicked")
	errMiddlewareSilent   = errors.New("a middleware has not passed the response on")
	errMiddlewareRepeats  = errors.New("a middleware has sent the request to the guard again")
)

type handoverKey struct{}

// handoverOf returns nil if the request has passed no outer layer.
func handoverOf(ctx context.Context) *handover {
	c, _ := ctx.Value(handoverKey{}).(*handover)
	return c
}

// hold makes the outer layer keep the response in memory until the end. It returns false if it is too late for that.
func (c *handover) hold() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.holds = c.holds || !c.hasStarted && !c.hasEnded
	return c.holds
}

// start records that the response begins, and reports whether the outer layer must hold it back.
func (c *handover) start() (isHeld bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.hasStarted = true
	return c.holds
}

// fail records the error of a middleware, if some work waits for the end.
func (c *handover) fail(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.waiting != nil {
		c.err = err
	}
}

// atEnd arranges that f is called when the middlewares have returned. It returns false if one of them has already responded.
func (c *handover) atEnd(f func(*middlewareResult)) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.hasEnded || !c.holds {
		return false
	}
	c.waiting = f
	return true
}

// end does the work that has waited for the middlewares.
func (c *handover) end(end *middlewareResult) {
	c.mu.Lock()
	c.hasEnded, end.err = true, c.err
	waiting := c.waiting
	c.waiting = nil
	if c.mu.Unlock(); waiting != nil {
		waiting(end)
	}
}

// follows reports whether all middlewares have returned after a handler with this result. The response of a timeout
// middleware does not show that, unless it stems from that result.
func (end *middlewareResult) follows(status int, handlerErr error) bool {
	if !end.response.hasTimeoutStatus() || end.response.status == status {
		return true
	}
	return handlerErr != nil && errors.Is(end.err, handlerErr)
}

// rejoinChain handles a middleware that runs its transaction again, for example after a serialization failure.
// It concludes the earlier attempt, which still holds the key, and lets this attempt take its place in the chain.
func (x *exchange) rejoinChain() {
	ctx := x.r.Context()
	c := handoverOf(ctx)
	if x.handover != nil || c == nil || c.guard != x.g || requestStateOf(ctx) != nil ||
		x.r.Method != c.entryPoint.Request.Method || x.r.RequestURI != c.entryPoint.Request.RequestURI {
		return
	}
	c.mu.Lock()
	waiting := c.waiting
	c.waiting, c.err = nil, nil
	if c.mu.Unlock(); waiting != nil {
		waiting(&middlewareResult{response: &attempt{status: http.StatusInternalServerError, header: http.Header{}}, err: errMiddlewareRepeats})
		x.handover, x.entryPoint = c, c.entryPoint
	}
}

// describesResponse reports whether a header must go when its response is replaced.
func describesResponse(name string, _ []string) bool {
	if strings.HasPrefix(name, "Content-") {
		return name != "Content-Security-Policy"
	}
	return isOneOf(name, "Www-Authenticate", "Location", "Retry-After", "ETag", "Etag", "Idempotency-Replayed")
}
