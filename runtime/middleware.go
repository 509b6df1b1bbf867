package runtime

import (
	"context"
	"net/http"
	"slices"

	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/routers"
)

// Middleware returns the guard as a middleware, for a position after your authentication. Prefer
// Protect, which also corrects the refusals of the authentication; the two can be combined.
// operations is IcebergOperations(), or the variable Operations of a generated package:
//
//	handler = runtime.Middleware(guard, catalog.Operations)(handler)
//
// The middleware finds the operation of a request by its method and the end of its path, so the
// server can have a base path. {prefix} can have any number of segments. For an operation, it calls
// Config.Authorize, and applies a request with a key once. It adds the lifetime of keys to the
// response to GET /v1/config. It passes all other requests on unchanged, without Config.Authorize.
//
// The reads that Protect describes go to the handler of the http.Server, because next may be the
// handler of a single route. A nil guard passes all requests on.
//
// Like http.ServeMux.Handle, Middleware panics if it is set up wrongly; see Guard.CheckOperations.
func Middleware(g *Guard, operations []*Operation) func(next http.Handler) http.Handler {
	return g.middleware(operations, inMiddleware)
}

// middleware implements Middleware, and Protect if l is inProtect.
func (g *Guard) middleware(operations []*Operation, l layer) func(next http.Handler) http.Handler {
	if err := g.CheckOperations(operations); err != nil {
		panic(err)
	}
	if !slices.ContainsFunc(operations, isConfig) { // clients send no keys without the lifetime
		operations = append(slices.Clone(operations), configOperation)
	}
	routes := newRoutes(operations)
	if g == nil {
		return func(next http.Handler) http.Handler { return next }
	}
	for _, route := range routes {
		g.served.add(route.endpoint)
	}
	return func(next http.Handler) http.Handler {
		_, isMux := next.(*http.ServeMux)
		isFiber := routers.IsFiberMiddleware()
		var guarded http.HandlerFunc
		guarded = func(w http.ResponseWriter, r *http.Request) {
			route, pathValues := routes.find(r.Method, escapedPath(r))
			if route == nil || g.isWrapping(r, route.op) {
				next.ServeHTTP(w, r)
				return
			}
			if isFiber {
				g.sendError(w, r, route.op, fiberMiddlewareError())
				return
			}
			if endsAtGuard(r) && l != inProtect {
				return
			}
			r = g.withErrorForm(r, route.op)
			if l == inProtect {
				r = entry.Mark(r, routerOf(next, r))
			} else if isMux { // the reads need Config.Authorize
				r = entry.Mark(r, routerOf(guarded, r))
			}
			e := g.served.prefer(*route)
			state := &requestState{endpoint: e, pathValues: pathValues, maxBody: g.cfg.maxRequestBody(e.op), position: position{layer: l}}
			g.serveWrapped(w, r.WithContext(context.WithValue(r.Context(), wrappingKey{}, wrapping{g, e.op, route.op})), state, next)
		}
		return guarded
	}
}

func (g *Guard) serveWrapped(w http.ResponseWriter, r *http.Request, state *requestState, next http.Handler) {
	if state.op.isMutation() {
		outer, handler := detectBypass(w, func(w http.ResponseWriter, r *http.Request) error {
			next.ServeHTTP(w, withSupportedCodings(r))
			return nil
		})
		g.serveOperation(outer, r, state, handler)
		return
	}
	// A read keeps its writer, so that it can stream, and the server handles its panics.
	authorized, err := g.authorize(r.WithContext(context.WithValue(withRequestHeader(r), requestStateKey{}, state)), state)
	switch {
	case err != nil:
		g.sendError(w, r, state.op, err)
	case isConfig(state.op) && g.Lifetime() > 0:
		g.serveConfig(w, withSupportedCodings(authorized), next)
	default:
		next.ServeHTTP(w, authorized)
	}
}

func (op *Operation) isMutation() bool {
	return op.Idempotent || !isOneOf(op.Method, http.MethodGet, http.MethodHead, http.MethodOptions)
}

// withSupportedCodings returns a deep copy of a request, which accepts only the codings that the
// guard can decode. A handler may change its copy, and still run again after a deadlock.
func withSupportedCodings(r *http.Request) *http.Request {
	r = r.Clone(r.Context())
	removeUnsupportedCodings(r.Header)
	return r
}

// RecordError is for routers whose handlers return errors, behind Middleware. It gives the error to
// the guard, which repeats a transaction after a deadlock. If the result is true, the caller must
// write the error response before it returns to the middleware. Otherwise the guard would take the
// empty response for a success.
func RecordError(ctx context.Context, err error) bool {
	state := requestStateOf(ctx)
	if state == nil || !state.position.wrapsServer() || !state.op.isMutation() {
		return false
	}
	if a, ok := ctx.Value(attemptKey{}).(*attempt); ok {
		a.recorded.CompareAndSwap(nil, &err)
	}
	return true
}

type wrappingKey struct{}

// wrapping is in the context of a request that has passed Middleware.
type wrapping struct {
	guard       *Guard
	op, matched *Operation // they differ after servedOperations.prefer
}

// isWrapping reports whether the guard already serves the request in Middleware. A second pass
// through the guard would wait for the request's own key.
func (g *Guard) isWrapping(r *http.Request, op *Operation) bool {
	outer, _ := r.Context().Value(wrappingKey{}).(wrapping)
	return outer.guard == g && (isSameOperation(outer.op, op) || outer.matched == op)
}

// serveBehindMiddleware runs a generated handler for a request that Middleware already guards.
func (g *Guard) serveBehindMiddleware(w http.ResponseWriter, r *http.Request, op *Operation, h Handler) {
	if err := callHandler(h, w, r); err != nil {
		RecordError(r.Context(), err)
		g.sendError(w, r, op, err)
	}
}
