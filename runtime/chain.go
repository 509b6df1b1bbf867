package runtime

import (
	"context"
	"strings"
	"sync"

	"github.com/onceberg/onceberg/runtime/internal/entry"
)

// chain stands for the middlewares between the outer layer and the guard, for one request. A middleware can still
// fail after the handler, for example when it commits a transaction. So the guard leaves work for the end of the chain.
//
// Behind a timeout middleware, the guard runs in another goroutine, and the chain can end first.
type chain struct {
	guard *Guard
	point *entry.Point

	mu                   sync.Mutex
	hasStarted, hasEnded bool // hasStarted is about the response
	holds, holdsSuccess  bool
	err                  error
	waiting              []func(*chainEnd)
	// onReach is called when the request reaches Middleware or a generated handler. It is set before the request is passed on.
	onReach func()
}

// chainEnd is the result of the middlewares.
type chainEnd struct {
	// response has a body only if the outer layer has held it back.
	response *attempt
	// err is set if a middleware has failed in a way that the response may not show.
	err error
	// replacement is sent instead of a response that was held back.
	replacement *attempt
}

type chainKey struct{}

// chainOf returns nil if the request has passed no outer layer.
func chainOf(ctx context.Context) *chain {
	c, _ := ctx.Value(chainKey{}).(*chain)
	return c
}

// hold makes the outer layer keep the response in memory until the end. It returns false if it is too late for that.
func (c *chain) hold() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.holds = !c.hasStarted && !c.hasEnded
	return c.holds
}

// holdUnguardedSuccess is like hold, but only for the success of a request that does not reach the guard.
func (c *chain) holdUnguardedSuccess() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.holdsSuccess = true
}

// reach records that the request has reached the guard in a layer. c may be nil.
func (c *chain) reach(l layer) {
	if c != nil && isOneOf(l, inHandler, inMiddleware) && c.onReach != nil {
		c.onReach()
	}
}

// start records that the response begins, and reports whether the outer layer must hold it back.
func (c *chain) start(status int) (isHeld bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.hasStarted = true
	return c.holds || c.holdsSuccess && isSuccess(status) && !c.point.IsClaimed()
}

// fail records the error of a middleware, if some work waits for the end.
func (c *chain) fail(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.waiting) > 0 {
		c.err = err
	}
}

// atEnd calls f when the middlewares have returned. If that has already happened, or if c is nil, it calls f(nil) at once.
func (c *chain) atEnd(f func(*chainEnd)) {
	if c != nil {
		c.mu.Lock()
		isWaiting := !c.hasEnded
		c.waiting = append(c.waiting, f)
		if c.mu.Unlock(); isWaiting {
			return
		}
	}
	f(nil)
}

// end does the work that has waited for the middlewares. It returns the response to send instead of theirs, or nil.
func (c *chain) end(response *attempt) (replacement *attempt) {
	c.mu.Lock()
	c.hasEnded = true
	waiting, err := c.waiting, c.err
	c.mu.Unlock()
	if len(waiting) == 0 {
		return nil
	}
	end := &chainEnd{response: response, err: err}
	for _, f := range waiting {
		f(end)
	}
	return end.replacement
}

// confirms reports whether the middlewares have kept a success with this status. If they have returned
// before the handler, end is nil, and the handler's success is the only fact.
func (end *chainEnd) confirms(status int) bool {
	return end == nil || end.err == nil && (end.response.status == status || isSuccess(end.response.status))
}

// describesResponse reports whether a header must go when its response is replaced.
func describesResponse(name string, _ []string) bool {
	return strings.HasPrefix(name, "Content-") && name != "Content-Security-Policy" ||
		isOneOf(name, "Www-Authenticate", "Location", "Retry-After", "ETag", "Etag", "Idempotency-Replayed")
}

// afterChain calls f when the middlewares before the guard have returned, and the guard has left the request.
func (x *exchange) afterChain(f func(*chainEnd)) { x.leftToChain = append(x.leftToChain, f) }

// holdResponse reports whether the outer layer keeps the response until the middlewares have returned. In transactional
// mode the guard commits the change itself, so no middleware can undo it.
func (x *exchange) holdResponse() bool {
	return x.chain != nil && x.g.store != nil && x.g.transactional == nil && x.chain.hold()
}
