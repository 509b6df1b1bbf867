package matrix

import (
	"cmp"
	"compress/gzip"
	"io"
	"net/http"
	"strings"

	"github.com/klauspost/compress/gzhttp"
	echo4 "github.com/labstack/echo/v4"
	middleware4 "github.com/labstack/echo/v4/middleware"
	echo5 "github.com/labstack/echo/v5"
	middleware5 "github.com/labstack/echo/v5/middleware"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/runtime/echov5"
)

// builder assembles a node's handler the way an application would.
type builder func(*node) http.Handler

// adoption is how a server integrates onceberg.
type adoption int

const (
	plain adoption = iota
	protect
	protectFirst // before the app adds middleware and routes; on net/http, Protect alone
	protectGroup // Protect, plus Middleware after a group's authentication
	middleware   // after the router's middleware and before a group's
	generatedHandlers
	protectedHandlers // generated handlers, with Protect around the middleware
	mounted           // generated handlers on a group
)

func (r reply) write(w http.ResponseWriter) {
	if r.status == 0 {
		return
	}
	if r.retryAfter {
		w.Header().Set("Retry-After", "1")
	}
	if r.body == "" {
		w.WriteHeader(r.status)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(r.status)
	io.WriteString(w, r.body)
}

// serve handles a routed request. It returns the error that an Echo handler would: a rejection if
// the backend returns those as errors, or on a stock backend the context's error if no response was
// written.
func (n *node) serve(w http.ResponseWriter, r *http.Request, rt *route, parameter func(string) string) error {
	in := call{route: rt, name: cmp.Or(parameter("name"), parameter("namespace")), token: r.Header.Get("Authorization")}
	in.requestID = r.Header.Get(requestIDHeader)
	if oneOf(rt.method, "POST PUT PATCH") {
		in.body = must(io.ReadAll(r.Body))
	}
	result := n.world.Load().handle(r.Context(), n, in, r.Header.Get("Idempotency-Key"))
	if result.status >= 400 && n.backend.tx.usesErrors {
		return replyError{result}
	}
	if result.write(w); result.status == 0 && n.backend.isStock {
		return r.Context().Err()
	}
	return nil
}

// admit authenticates the request if the backend does so at the given place. It either returns the
// request for the next handler or writes the rejection.
func (n *node) admit(at place, w http.ResponseWriter, r *http.Request) (_ *http.Request, ok bool) {
	if n.backend.auth != at {
		return r, true
	}
	if rejection := n.charge(r); rejection.status != 0 {
		rejection.write(w)
		return r, false
	}
	if failure, completed := n.backend.latency.roundTrip(r.Context(), n.backend.latency.authentication); !completed {
		failure.write(w)
		return r, false
	}
	token := r.Header.Get("Authorization")
	rejection := n.world.Load().authenticate(n, r.Method, token)
	rejection.write(w)
	if rejection.status == 0 && n.setup.authorizes {
		r = r.WithContext(runtime.WithPrincipal(r.Context(), principalOf(token)))
	}
	return r, rejection.status == 0
}

func (n *node) withAuth(at place, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if admitted, ok := n.admit(at, w, r); ok {
			next.ServeHTTP(w, admitted)
		}
	})
}

func onHTTP(a adoption) builder {
	return func(n *node) (h http.Handler) {
		n.adoption = a
		if a == generatedHandlers || a == protectedHandlers {
			h = n.generatedHandler()
		} else {
			mux := http.NewServeMux()
			var guard func(http.Handler) http.Handler
			if a == protectGroup {
				guard = runtime.Middleware(n.guard, n.spec.operationsOr(generated.Operations))
			}
			for pattern, rt := range n.spec.routes() {
				serve := func(w http.ResponseWriter, r *http.Request) { n.serve(w, r, rt, r.PathValue) }
				inGroup := n.withTransaction(onGroup, behindGuard, http.HandlerFunc(serve))
				if a == protectGroup {
					inGroup = guard(inGroup)
				}
				mux.Handle(pattern, n.withAuth(onGroup, n.withTransaction(onGroup, beforeGuard, inGroup)))
			}
			h = mux
		}
		h = n.withTransaction(onRouter, behindGuard, h)
		if a == middleware || a == protect {
			h = runtime.Middleware(n.guard, n.spec.operationsOr(generated.Operations))(h)
		}
		h = n.withAuth(onRouter, n.withTransaction(onRouter, beforeGuard, h))
		if n.backend.isStock {
			h = n.withRecovery(http.TimeoutHandler(h, serverTimeout, "timeout"))
		}
		if n.backend.compresses {
			h = must(gzhttp.NewWrapper(gzhttp.MinSize(1), gzhttp.CompressionLevel(gzip.HuffmanOnly)))(h)
		}
		if a == protect || a == protectFirst || a == protectGroup || a == protectedHandlers {
			h = runtime.Protect(h, n.guard, n.spec.operationsOr(nil)...)
		}
		return h
	}
}

func (n *node) withRecovery(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !n.world.Load().serveAndRecover(next, w, r) {
			w.WriteHeader(500)
		}
	})
}

var colonPath = strings.NewReplacer("/v1", "", "{", ":", "}", "").Replace

func onEcho4(a adoption) builder {
	return func(n *node) http.Handler {
		n.adoption = a
		login := func(at place) echo4.MiddlewareFunc {
			return func(next echo4.HandlerFunc) echo4.HandlerFunc {
				return func(c echo4.Context) error {
					r, ok := n.admit(at, c.Response(), c.Request())
					if !ok {
						return nil
					}
					c.SetRequest(r)
					return next(c)
				}
			}
		}
		e := echo4.New()
		e.Logger.SetOutput(io.Discard)
		n.handleReplyErrors4(e)
		if a == protectFirst {
			echov4.Protect(e, n.guard, n.spec.operationsOr(nil)...)
		}
		if n.backend.compresses {
			e.Use(middleware4.GzipWithConfig(middleware4.GzipConfig{Level: gzip.HuffmanOnly}))
		}
		if n.backend.isStock {
			e.Use(middleware4.RecoverWithConfig(middleware4.RecoverConfig{DisablePrintStack: true}), middleware4.ContextTimeout(serverTimeout))
		}
		e.Pre(login(beforeRouter))
		e.Use(login(onRouter))
		e.Use(n.transaction4(onRouter, beforeGuard)...)
		if a == mounted {
			echov4.Mount(e, e.Group("", append([]echo4.MiddlewareFunc{login(onGroup)}, n.transaction4(onGroup, beforeGuard)...)...), n.mountedRoutes())
			return e
		}
		if a == generatedHandlers {
			n.register(e)
			return e
		}
		group := e.Group(n.spec.base(), login(onGroup))
		group.Use(n.transaction4(onGroup, beforeGuard)...)
		if a == protectGroup {
			group.Use(echov4.Middleware(n.guard, n.spec.operationsOr(runtime.IcebergOperations())))
		}
		group.Use(n.transaction4(onGroup, behindGuard)...)
		for _, rt := range n.spec.routes() {
			serve := func(c echo4.Context) error { return n.serve(c.Response(), c.Request(), rt, c.Param) }
			if rt == routes["getConfig"] && n.spec.base() != "/v1" {
				e.GET(rt.path, serve)
			} else {
				group.Add(rt.method, colonPath(rt.path), serve)
			}
		}
		switch a {
		case protect, protectGroup:
			echov4.Protect(e, n.guard, n.spec.operationsOr(nil)...)
		case middleware:
			e.Use(echov4.Middleware(n.guard, n.spec.operationsOr(generated.Operations)))
		}
		e.Use(n.transaction4(onRouter, behindGuard)...)
		return e
	}
}

func onEcho5(a adoption) builder {
	return func(n *node) http.Handler {
		n.adoption = a
		login := func(at place) echo5.MiddlewareFunc {
			return func(next echo5.HandlerFunc) echo5.HandlerFunc {
				return func(c *echo5.Context) error {
					r, ok := n.admit(at, c.Response(), c.Request())
					if !ok {
						return nil
					}
					c.SetRequest(r)
					return next(c)
				}
			}
		}
		e := echo5.New()
		e.Logger = noLog
		n.handleReplyErrors5(e)
		if a == protectFirst {
			echov5.Protect(e, n.guard, n.spec.operationsOr(nil)...)
		}
		if n.backend.compresses {
			e.Use(middleware5.GzipWithConfig(middleware5.GzipConfig{Level: gzip.HuffmanOnly}))
		}
		if n.backend.isStock {
			e.Use(middleware5.RecoverWithConfig(middleware5.RecoverConfig{DisablePrintStack: true}), middleware5.ContextTimeout(serverTimeout))
		}
		e.Pre(login(beforeRouter))
		e.Use(login(onRouter))
		e.Use(n.transaction5(onRouter, beforeGuard)...)
		if a == mounted {
			echov5.Mount(e, e.Group("", append([]echo5.MiddlewareFunc{login(onGroup)}, n.transaction5(onGroup, beforeGuard)...)...), n.mountedRoutes())
			return e
		}
		group := e.Group(n.spec.base(), login(onGroup))
		group.Use(n.transaction5(onGroup, beforeGuard)...)
		if a == protectGroup {
			group.Use(echov5.Middleware(n.guard, n.spec.operationsOr(runtime.IcebergOperations())))
		}
		group.Use(n.transaction5(onGroup, behindGuard)...)
		for _, rt := range n.spec.routes() {
			serve := func(c *echo5.Context) error { return n.serve(c.Response(), c.Request(), rt, c.Param) }
			if rt == routes["getConfig"] && n.spec.base() != "/v1" {
				e.GET(rt.path, serve)
			} else {
				group.Add(rt.method, colonPath(rt.path), serve)
			}
		}
		switch a {
		case protect, protectGroup:
			echov5.Protect(e, n.guard, n.spec.operationsOr(nil)...)
		case middleware:
			e.Use(echov5.Middleware(n.guard, n.spec.operationsOr(generated.Operations)))
		}
		e.Use(n.transaction5(onRouter, behindGuard)...)
		return e
	}
}
