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
// middleware has returned before checking and storing a response. If server is an *echo.Echo and
// your program imports echov4 or echov5, Protect adds e.Pre middleware that stops Echo from reusing a
// running handler's context.
//
// operations defaults to IcebergOperations. For a non-Iceberg API, or if your spec defines more,
// pass the generated package's Operations variable. Other routes ignore keys, so their retries run
// again, and the guard logs one warning if a mutation on such a route carries a key. Protect panics
// if operations is invalid; see Guard.CheckOperations. With a nil guard, it returns server
// unchanged.
//
// # Several APIs on one server
//
// The guard recognizes operations by method and path suffix, under any base path. If a second API's
// paths end the same way, wrap only the guarded API and its authentication in Protect, and mount the
// result in your outer router.
//
// If you serve several versions of an API, give Protect one version's operations, and keep each
// version's Middleware on its own group, because a keyed request gets 500 if two generated packages
// guard it. IcebergOperations can wrap generated Iceberg handlers if they all come from one package.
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
// # Authentication behind the guard
//
// Anyone can reach a guard that runs ahead of authentication, so it reads at most 16 KiB of a
// request until the server has accepted that client's credentials, which it tests with
// listNamespaces. If you reject that call, your handler may first run with a body whose Read fails,
// so it must read the body before changing anything.
//
// The subrequest that the guard sends before a drop can also consume the client's quota or one-time
// token. In that case the guard logs a warning and skips this subrequest for five minutes. If a
// drop or rename fails during that time, its retry may get "commit state unknown".
//
// Signed requests get "commit state unknown" instead of a replay, because a SigV4 or DPoP signature
// isn't valid for a subrequest. In transactional mode, token lookups must use the request's
// transaction or a separate pool, or they can block on its connection.
//
// Reject unauthenticated requests with 401 or 403. The guard can mistake a 400, 404 or redirect for
// the handler's response and store it, so that a retry with a valid token needs a new key. That can
// happen if the token was accepted in the last five minutes, reads are public, or authentication
// reads the body in transactional mode. A custom operation's redirect to a login page is safe only
// if all of these hold:
//
//   - It always leads to the same path. If the login page needs the request's path, put it in the
//     query.
//   - Unauthenticated reads on every route are redirected there too, not rejected or allowed.
//   - In transactional mode, authentication doesn't use the request's transaction, and you use
//     onceberg's SQL store.
func Protect(server http.Handler, g *Guard, operations ...*Operation) http.Handler {
	if g == nil {
		return server
	}
	if len(operations) == 0 {
		operations = icebergTable
	}
	g.hasOuterLayer.Store(true)
	g.echoContexts.protect(server)
	p := &protection{g: g, server: server}
	served := g.served.list() // before newMiddleware adds the operations
	if reentry, ok := server.(*entry.Reentry); ok {
		p.hasRouterLayer = true
		reentry.Inner = g.newMiddleware(operations, entry.InRouter).wrap
		reentry.Log = g.cfg.Logger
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
// lifetime to the GET /v1/config response, but for a caller with credentials only if the server has
// Protect. All other requests pass through unchanged and skip Config.Authorize. With a nil guard,
// every request passes through.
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
//
// # Middleware in the wrong order
//
// Put transaction middleware after the guard. If it runs before the guard:
//
//   - A request that it rolls back can be replayed as a success. That applies to any request in
//     transactional mode, and to a staged createTable after a timeout.
//   - With a single database connection, Java 1.11 can report "state unknown" for a slow commit.
//   - If the handler succeeds after the middleware's own deadline, and the middleware rolls back and
//     retries, the guard doesn't rerun the request. It gets 409 (503 for a commit), and its retry
//     can get "state unknown"; planTableScan gets a replay.
//
// Put caches after the guard too. If middleware before it answers a keyed request with a 2xx, the
// route looks unguarded, and retries get 500.
//
// Add Echo's RequestLogger before Protect. If it runs after the guard, and your error handler turns
// a custom operation's error into a redirect, the client gets 500. Writing the redirect in the
// handler also avoids that.
func Middleware(g *Guard, operations []*Operation) func(next http.Handler) http.Handler {
	return g.newMiddleware(operations, entry.InMiddleware).wrap
}
