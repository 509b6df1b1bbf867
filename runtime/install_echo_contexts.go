package runtime

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/routers"
)

// echoContexts keeps Echo from giving a running handler's context to another request; see
// entry.StopContextReuse.
type echoContexts struct {
	// routers maps each router that the guard was given to a func() bool, which reports whether it
	// creates a context for each request.
	routers sync.Map
	// isOutermostSafe is true if the outer layer wraps an Echo that does.
	isOutermostSafe atomic.Bool
}

// stopReuse calls entry.StopContextReuse once for each router, because gorilla/mux applies
// middleware on every request.
func (c *echoContexts) stopReuse(server http.Handler) bool {
	router := server
	if reentry, ok := server.(*entry.Reentry); ok {
		router = reentry.Router
	}
	if !routers.IsRouter(router) {
		return false
	}
	stop, _ := c.routers.LoadOrStore(router, sync.OnceValue(func() bool { return entry.StopContextReuse(server) }))
	return stop.(func() bool)()
}

// protect is stopReuse for a server that the outer layer wraps.
func (c *echoContexts) protect(server http.Handler) {
	if c.stopReuse(server) {
		c.isOutermostSafe.Store(true)
	}
}

// enterOuterLayer is entry.MarkedContext for the outer layer. A new point notes whether the request comes
// from timeout middleware in an Echo around that layer.
func enterOuterLayer(r *http.Request, server http.Handler) context.Context {
	ctx := entry.MarkedContext(r, routerOf(server, r))
	if point := entry.Of(ctx); point != entry.Of(r.Context()) {
		stack, _ := stackUnderTimeout(r)
		point.HasLeftEcho = stack.StartsInEcho
	}
	return ctx
}

// check refuses a mutation that runs behind timeout middleware in an Echo that reuses its contexts.
// pooledBy is the Echo whose adapter passed the request to the guard with such a context. It and point
// may be nil.
func (c *echoContexts) check(r *http.Request, pooledBy http.Handler, point *entry.Point) error {
	_, isKnown := c.routers.Load(pooledBy) // then the application's middleware replaced the context
	isPooled := pooledBy != nil && !isKnown
	isOutermostSafe := c.isOutermostSafe.Load()
	hasLeftEcho := point != nil && point.HasLeftEcho
	if !hasLeftEcho && (isPooled || !isOutermostSafe) {
		stack, ok := stackUnderTimeout(r)
		hasLeftOutermost := stack.StartsInEcho && !isOutermostSafe
		hasLeftInnermost := ok && isPooled && !stack.ServesEcho
		hasLeftEcho = hasLeftOutermost || hasLeftInnermost
	}
	if !hasLeftEcho {
		return nil
	}
	return misconfiguredError("Echo would reuse the context of a handler that outlives its timeout middleware; " +
		"use middleware.ContextTimeout instead, or import echov4 or echov5 and pass the *echo.Echo itself to runtime.Protect")
}

// stackUnderTimeout describes the calling goroutine, if timeout middleware in an Echo may have started it.
func stackUnderTimeout(r *http.Request) (_ routers.Stack, ok bool) {
	if _, hasDeadline := r.Context().Deadline(); !hasDeadline || !routers.MayHaveEcho() { // reading the stack is slow
		return routers.Stack{}, false
	}
	stack := routers.ReadStack()
	if !stack.StartsInTimeoutHandler && entry.HTTPServerOf(r) == nil { // perhaps a test that calls middleware directly
		return routers.Stack{}, false
	}
	return stack, true
}
