package runtime

import (
	"fmt"
	"net/http"
	"slices"
)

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
	outermost := g.middleware(operations, true)(server)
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
