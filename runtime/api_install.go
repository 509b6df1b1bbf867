package runtime

import (
	"net/http"
	"slices"

	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/routers"
)

// Protect makes retries safe on an Iceberg REST server. server is the top-level handler that you
// would otherwise pass to http.Server. Install Middleware after authentication and before any
// middleware that begins a transaction:
//
//	handler := transaction(router) // without transaction middleware: http.Handler(router)
//	handler = runtime.Middleware(guard, runtime.IcebergOperations())(handler)
//	handler = authenticate(handler) // and your other middleware
//	handler = runtime.Protect(handler, guard)
//
// Middleware applies each keyed request once and advertises key support in GET /v1/config;
// generated handlers don't need it. Protect overrides the rejection of any commit that may have
// been applied, because clients would delete its files. It also lets the guard wait until all your
// middleware has returned before checking and storing a response.
//
// operations defaults to IcebergOperations. If your spec defines more, pass the generated package's
// Operations variable. Other routes ignore keys, and the guard logs one warning if a mutation on
// such a route carries a key. Protect panics if operations is invalid; see Guard.CheckOperations.
// With a nil guard, it returns server unchanged.
//
// # Routes without Middleware
//
// If neither Middleware nor a generated handler covers an operation, Protect guards it directly,
// ahead of your authentication. Replays then bypass your middleware, and the guard's subrequests
// count against your rate limits. Protect panics where this would be unsafe: when Config.Authorize
// is set, and for operations from non-Iceberg specs, whose keys depend on the principal.
//
// Once a server uses Middleware, Protect expects it on every route that serves the operations. If a
// keyed request succeeds without it, the guard logs an error naming the route, and this node
// answers its retries with 500 for five minutes. Where the rules above allow it, Protect then guards
// that operation directly until the node restarts.
//
// Anyone can reach a guard that runs ahead of authentication, so it reads at most 16 KiB of a
// request until the server has accepted that client's credentials. For a larger request, your
// handler may first run with a body whose Read fails, so it must read the body before changing
// anything.
//
// The subrequest that the guard sends before a drop can also consume the client's quota or one-time
// token. In that case the guard logs a warning and skips this subrequest for five minutes. If a
// drop or rename fails during that time, its retry may get "commit state unknown".
func Protect(server http.Handler, g *Guard, operations ...*Operation) http.Handler {
	if g == nil {
		return server
	}
	if len(operations) == 0 {
		operations = icebergTable
	}
	p := &protection{g: g, server: server}
	served := g.served.list() // before newMiddleware adds the operations
	if pass, ok := server.(*entry.SecondPass); ok {
		p.hasRouterLayer = true
		pass.Inner = g.newMiddleware(operations, entry.InRouter).wrap
		pass.Log = g.cfg.Logger
	} else {
		g.checkOutermost(operations, served)
	}
	if g.cfg.Authorize == nil {
		p.outermost = g.newMiddleware(operations, entry.InProtect).wrap(server)
	}
	p.routes = newRoutes(slices.Concat(operations, served, []*Operation{configOperation}))
	if p.hasRouterLayer || routers.IsRouter(server) {
		return g.warnAboutIgnoredKeys(p)
	}
	return &protectedServer{g.warnAboutIgnoredKeys(p)}
}

// Middleware returns the guard as HTTP middleware. Install it directly around your router, after
// authentication and rate limiting, and wrap the whole server in Protect. For operations, pass
// IcebergOperations() or a generated package's Operations variable:
//
//	handler = runtime.Middleware(guard, catalog.Operations)(handler)
//
// Requests are matched to operations by method and path suffix, so the server can have a base path,
// and {prefix} can span any number of segments. For matching requests, the middleware calls
// Config.Authorize and ensures that each keyed request is applied once. It also adds the key
// lifetime to the GET /v1/config response. All other requests pass through unchanged and skip
// Config.Authorize. With a nil guard, every request passes through.
//
// The longest matching template wins, so under the base path /base, a request for /x is mistaken
// for /{a}/{b} or /base/x. If you have such paths, set Config.BasePath. If decoding %2F would turn a
// path into another operation or object, as some routers do, Config.Authorize is called for both.
//
// The guard sends its own reads (subrequests), such as loadTable, using the caller's headers and
// context. It uses them to check whether a failed request was applied and whether the caller may
// see a replay, and to obtain fresh credentials for a replay. If next is a net/http, chi,
// gorilla/mux, Gin or Echo router, subrequests go straight to next. Any other handler might serve
// only one route, so they go through the whole server instead.
//
// Some subrequests, such as those after a handler failure, also pass through the middleware in
// front of the guard, which can identify them with IsGuardRequest. If one blocks there for two
// seconds, the guard logs one warning and sends the caller's request through that middleware a
// second time.
//
// Like http.ServeMux.Handle, Middleware panics if misconfigured; see Guard.CheckOperations.
func Middleware(g *Guard, operations []*Operation) func(next http.Handler) http.Handler {
	return g.newMiddleware(operations, entry.InMiddleware).wrap
}
