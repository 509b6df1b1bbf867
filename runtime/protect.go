package runtime

import (
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/runtime/internal/entry"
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

// routerOf returns a server for the guard's reads. It returns nil if the server is mounted for a single
// method: it may then take a read for the mutation.
func routerOf(server http.Handler, r *http.Request) http.Handler {
	if strings.Contains(r.Pattern, " ") {
		return nil
	}
	return server
}

// wrapServer returns the outer layer for a server in which the guard runs after the authentication.
// The layer corrects the refusals of requests that do not reach the guard; see Guard.Refuse.
func (g *Guard) wrapServer(server http.Handler) http.Handler {
	routes := newRoutes(slices.DeleteFunc(g.served.list(), func(op *Operation) bool { return !op.isMutation() }))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		route, _ := routes.find(r.Method, escapedPath(r))
		if route == nil || g.isWrapping(r, route.op) {
			server.ServeHTTP(w, r)
			return
		}
		r = entry.Mark(r, routerOf(server, r))
		if point := entry.Of(r.Context()); point != nil && route.op.StateUnknown {
			var leave func()
			r, leave = g.arrive(r, route.op)
			defer leave()
			w = &refusalWriter{ResponseWriter: w, g: g, r: point.Request.WithContext(r.Context()), op: route.op, point: point, outer: w.Header().Clone()}
		}
		server.ServeHTTP(w, r)
	})
}

// refusalWriter replaces a 4xx that a middleware writes for a commit that may have been applied.
type refusalWriter struct {
	http.ResponseWriter
	g        *Guard
	r        *http.Request
	op       *Operation
	point    *entry.Point
	outer    http.Header // the headers before the server ran
	replaced bool
}

func (w *refusalWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// Flush implements http.Flusher.
func (w *refusalWriter) Flush() { _ = http.NewResponseController(w.ResponseWriter).Flush() }

func (w *refusalWriter) WriteHeader(status int) {
	if w.replaced {
		return
	}
	e := statusError(status)
	switch {
	case isTimeout(status):
		e = timeoutError()
	case status == http.StatusForbidden && !w.point.IsClaimed() && w.g.repeatsSuccess(w.r):
		w.replaced = true
		clear(w.Header())
		maps.Copy(w.Header(), w.outer)
		w.ResponseWriter.WriteHeader(http.StatusNoContent)
		return
	case isOneOf(status, http.StatusUnauthorized, http.StatusForbidden, statusAuthenticationTimeout) &&
		!w.point.IsClaimed() && w.g.repeatsJavaCommit(w.r, w.op):
		e = refusedRetryError(e)
	case isClientError(status) && !w.point.IsClaimed():
		e = toError(w.g.Refuse(w.r, w.op, e))
	}
	if w.replaced = e.Status != status; !w.replaced {
		w.ResponseWriter.WriteHeader(status)
		return
	}
	clear(w.Header())
	maps.Copy(w.Header(), w.outer)
	w.g.sendError(&responseWriter{ResponseWriter: w.ResponseWriter}, w.r, w.op, e)
}

func (w *refusalWriter) Write(p []byte) (int, error) {
	if w.replaced {
		return len(p), nil
	}
	return w.ResponseWriter.Write(p)
}

// guardedHandler is the result of Guard.Handler. Router adapters find the guard through it.
type guardedHandler struct {
	http.HandlerFunc
	g  *Guard
	op *Operation
}

// WrapServer implements entry.Guarded.
func (h *guardedHandler) WrapServer(server http.Handler) http.Handler {
	server = h.g.wrapServer(server)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { server.ServeHTTP(w, h.WithErrorForm(r)) })
}

// WithErrorForm implements entry.Guarded.
func (h *guardedHandler) WithErrorForm(r *http.Request) *http.Request {
	return h.g.withErrorForm(r, h.op)
}

// maxAnonymousBody is the size of the largest body that is read before the sender is authenticated.
const maxAnonymousBody = 1 << 20

// authenticateLargeRequest returns the 401 for a large request. Protect runs before the server's
// authentication, so anybody could otherwise fill the memory with request bodies.
func (x *exchange) authenticateLargeRequest() error {
	if size := x.r.ContentLength; !x.state.outermost || !x.state.op.Idempotent || size >= 0 && size <= maxAnonymousBody {
		return nil
	}
	if found := x.read(namespacesPath); found.result == readDenied && found.status != http.StatusForbidden {
		return x.g.Refuse(x.r, x.state.op, x.refusalOf(found))
	}
	return nil
}
