package runtime

import (
	"fmt"
	"net/http"
	"slices"
)

// Protect makes retries safe on an Iceberg REST server. server is the whole handler that you would
// give to http.Server: the router, with authentication and all other middlewares.
//
//	handler = runtime.Protect(handler, guard)
//
// Each request with a key is applied once, and GET /v1/config advertises keys. The guard sends reads
// such as loadTable to server, with the headers of the caller. They show whether a failed request was
// applied and whether the caller may see a replay, and they give a replay new credentials.
//
// The default of operations is IcebergOperations. For a spec with more operations, pass the variable
// Operations of the generated package. Other routes ignore keys, and the guard logs one warning if a
// mutation on such a route has a key. With a nil guard, Protect returns server.
//
// Config.Authorize must run after your authentication. If it is set, server must contain Middleware
// or generated handlers with the same guard. Protect panics otherwise; see also Guard.CheckOperations.
// The same holds for the operations of other specs than Iceberg's, whose keys depend on the principal.
func Protect(server http.Handler, g *Guard, operations ...*Operation) http.Handler {
	switch {
	case g == nil:
		return server
	case g.cfg.Authorize == nil:
		if len(operations) == 0 {
			operations = icebergOperations()
		}
		return withSafeReads(g.warnOfIgnoredKeys(g.wrapOutermost(server, operations)), server)
	case len(g.served.list()) == 0:
		panic("runtime: Protect would call Config.Authorize before your authentication; " +
			"also add runtime.Middleware(guard, runtime.IcebergOperations()) after the authentication")
	}
	return withSafeReads(g.warnOfIgnoredKeys(g.wrapServer(server)), server)
}

// needsPrincipal reports whether the guard must run after the authentication. That is so for other specs than
// Iceberg's: a key such as order-1234 is separate for each principal, and no read shows that a token is revoked.
func (op *Operation) needsPrincipal() bool { return op != nil && op.Idempotent && op.CheckKey != nil }

// wrapOutermost puts the guard around a server. It leaves the operations that need the principal to the
// guard within the server, and panics if there is none.
func (g *Guard) wrapOutermost(server http.Handler, operations []*Operation) http.Handler {
	served := g.served.list() // before middleware adds the operations
	for _, op := range operations {
		if op.needsPrincipal() && !slices.Contains(served, op) {
			panic(fmt.Sprintf("runtime: Protect runs before your authentication, so all clients would share the keys of %s; "+
				"use the generated handlers, or runtime.Middleware(guard, Operations) after the authentication", op.ID))
		}
	}
	outermost := g.middleware(operations, inProtect)(server)
	if !slices.ContainsFunc(operations, (*Operation).needsPrincipal) {
		return outermost
	}
	routes, inner := newRoutes(operations), g.wrapServer(server)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if route, _ := routes.find(r.Method, escapedPath(r)); route != nil && route.op.needsPrincipal() {
			inner.ServeHTTP(w, g.withErrorForm(r, route.op))
			return
		}
		outermost.ServeHTTP(w, r)
	})
}

// guardedHandler is the result of Guard.Handler. Router adapters find the guard through it.
type guardedHandler struct {
	http.HandlerFunc
	g  *Guard
	op *Operation
}

// WrapServer implements entry.Guarded.
func (h *guardedHandler) WrapServer(server http.Handler) http.Handler {
	server = h.g.warnOfIgnoredKeys(h.g.wrapServer(server))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { server.ServeHTTP(w, h.WithErrorForm(r)) })
}

// WithErrorForm implements entry.Guarded.
func (h *guardedHandler) WithErrorForm(r *http.Request) *http.Request {
	return h.g.withErrorForm(r, h.op)
}
