package runtime

import (
	"bytes"
	"context"
	"hash/maphash"
	"io"
	"net/http"
	"strings"
	"sync"

	"github.com/onceberg/onceberg/store"
)

// A guard knows that the team has made a Middleware, but only a request shows whether a route has it. Until then, the
// route is unproven, and Protect watches each request with a key. If one succeeds without the guard, Protect stores the
// response before the client gets it.
//
// Protect does not use the store before that success. The caller may be a stranger, and almost all routes have their
// Middleware. So a retry on another node, or after a failure, is protected only once that node has seen such a success.

// maxCopiedRequest is the size of the largest body that is kept while it passes an unproven route. The response
// to a larger request without Middleware is not stored.
const maxCopiedRequest = 128 << 10

// routeIDOf returns a hash of the operation, host, base path and prefix of a request. Routers choose middlewares by these.
func routeIDOf(r *http.Request, op *Operation) callerID {
	base, tail := fullPath(r), op.Path
	if _, rest, hasPrefix := strings.Cut(tail, "{prefix}"); hasPrefix {
		tail = rest
	}
	for range strings.Count(tail, "/") {
		base = base[:max(strings.LastIndexByte(base, '/'), 0)]
	}
	return callerID(maphash.Comparable(callerSeed, [3]string{op.ID, r.Host, base}))
}

// watchedKey is in the context of a request that Protect watches. A second Protect would wait for the request's own key.
type watchedKey struct{ guard *Guard }

// serveUnproven serves a request with a key on an unproven route.
func (h *wrappedHandler) serveUnproven(w http.ResponseWriter, r *http.Request, route *endpoint, pathValues []pathValue) {
	x := h.g.newExchange(w, r, newState(route.op))
	// Without a chain, no outer layer would show the result. That happens if a middleware has changed the path.
	canWatch, release := x.chain != nil && r.Context().Value(watchedKey{h.g}) == nil, func() {}
	if canWatch {
		if release = x.awaitUnprovenDuplicates(); release == nil {
			x.sendError(unavailableError("in-progress", "The first request with this key is still in progress", nil))
			return
		}
	}
	if !h.isLeftToInner(route) {
		release()
		h.serveGuarded(w, r, route, pathValues, h.next)
		return
	}
	if h.notePosition(r, route); canWatch {
		r = h.watch(x, route, pathValues, release)
	}
	h.next.ServeHTTP(w, r)
}

// awaitUnprovenDuplicates waits while this node watches another request with the same key. Further requests with
// that key then wait until release is called. release is nil if the request cannot wait so long.
func (x *exchange) awaitUnprovenDuplicates() (release func()) {
	id := callID{strings.ToLower(x.r.Header.Get(x.state.op.KeyHeader)), store.Binding{Operation: "unproven route"}}
	ctx, cancel := context.WithTimeout(x.r.Context(), x.g.cfg.WaitTimeout)
	defer cancel()
	for {
		call, first := x.g.calls.join(id)
		if first {
			return sync.OnceFunc(func() { x.g.calls.finish(id, call, nil) })
		}
		select {
		case <-call.done:
		case <-ctx.Done():
			return nil
		}
	}
}

// watch returns the request to pass on. It calls release when that request reaches the guard or ends.
func (h *wrappedHandler) watch(x *exchange, route *endpoint, pathValues []pathValue, release func()) *http.Request {
	ctx, id := x.r.Context(), routeIDOf(x.r, route.op)
	sent, passed := x.r.Clone(ctx), x.r.WithContext(context.WithValue(ctx, watchedKey{h.g}, true))
	body := &limitedCopy{free: maxCopiedRequest}
	var rest io.Reader = http.NoBody
	if passed.Body != nil && passed.Body != http.NoBody {
		rest = io.TeeReader(passed.Body, body)
		passed.Body = io.NopCloser(rest)
	}
	x.chain.onReach = func() {
		h.g.provenRoutes.add(id)
		release()
	}
	x.chain.holdUnguardedSuccess()
	x.chain.atEnd(func(end *chainEnd) {
		defer release()
		if end == nil || !end.isSuccess() || x.outer.IsClaimed() || !h.isUnproven(sent, route) {
			return
		}
		if _, err := io.Copy(io.Discard, io.LimitReader(rest, maxCopiedRequest+1)); err == nil && body.free >= 0 {
			// The guard stores the success, with a handler that only repeats the response.
			sent.Body = io.NopCloser(bytes.NewReader(body.data))
			x.noteAccepted()
			repeat := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { end.response.copyTo(w) })
			h.serveGuarded(&attempt{header: http.Header{}}, sent, route, pathValues, repeat)
		}
		h.noteMissingLayer(route, x.outer) // before the release, so that a duplicate gets the replay
	})
	return passed
}

// isSuccess reports whether the server has responded with a success that is no login page.
func (end *chainEnd) isSuccess() bool {
	return end.err == nil && isSuccess(end.response.status) && !isPage(end.response.status, end.response.header)
}
