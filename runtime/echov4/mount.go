package echov4

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/mount"
)

// Middlewares holds per-operation middleware, such as authorization checks. It runs after the
// group's middleware and before the guard, so it also runs on retries.
type Middlewares map[*runtime.Operation][]echo.MiddlewareFunc

// Mount serves a generated API on one of e's groups, under the group's path and behind its
// middleware. Call it after adding the group's authentication:
//
//	group := e.Group("/api", authenticate)
//	echov4.Mount(e, group, catalog.Routes(api, guard))
//
// The routes are protected as described for Protect, and their errors, including those from your
// middleware, use Iceberg's format. Your own routes are unaffected and keep your HTTPErrorHandler.
//
// Values stored with c.Set(name, value) are available to API functions as ctx.Value(name). In group
// and per-operation middleware, c.Param returns the same decoded names that the function receives.
//
// Mount panics if an API function would replace an existing route in the group, or if middlewares
// names an operation that is not in routes.
//
// # Overlapping routes
//
// When a request matches two routes, Echo compares them from left to right and prefers a static
// segment to a parameter. The catalog therefore gets /api/v1/namespaces/members even if you serve
// /api/v1/:org/members, but your own /api/v1/namespaces/mine would shadow a namespace called
// "mine". Mount panics only for a route with the same method and path, ignoring parameter names, as
// one of your functions or GET /v1/config.
//
// If you add such a route after Mount, Echo replaces the API's, and keyed requests for it get 500
// unless you have a Middleware for the operation. To notice that, Mount wraps
// e.OnAddRouteHandler (e.OnAddRoute on Echo 5), so set your own hook before calling it.
//
// Where a trailing parameter would hide another operation, Mount and Register end it at the next
// slash, even in your own routes that share it.
//
// # Non-ASCII paths
//
// c.Path() shows the spec's spelling of a path such as /café/:id, however the client encoded it. For
// such a path, add any e.Pre rewrite before Mount or Register, and read the client's own encoding
// from RequestURI, because URL.EscapedPath may decode %2F.
//
// # Unknown paths
//
// An unknown method or path gets 400 "No route for request" if the path starts with an operation's
// full path, as /api/v1/namespaces/sales/nope does, because clients would read a 404 as a missing
// table. Other unknown paths go to your error handler, or also get the 400 if you have no routes of
// your own. To see the 400 for a path outside /api/v1, Echo's RequestLogger needs its HandleError
// option. A non-Iceberg API sends 404 instead, or 405 with Allow for a wrong method.
//
// # Your own error types
//
// If a function returns an error other than a *runtime.Error, your HTTPErrorHandler chooses the
// status and can add headers. The guard rolls back and sends that status in Iceberg's format, or
// 500 if it isn't an error status. Your middleware then receives the error.
//
//   - Map errors in the error handler. The guard stores a mutation's response before middleware
//     sees the error, so middleware can only turn a 500 into a 503 or 504, as ContextTimeout does.
//   - The error handler runs before the transaction ends, so it must not wait on the database.
//   - A 4xx uses the error handler's message unless it includes the error's own text, which might
//     contain a secret and is only logged.
//   - An outage must never produce a 4xx, because the guard stores most of them. If the error
//     handler maps all unknown errors to a 4xx, a mutation may get 500 instead. The guard detects
//     that by calling it once with its own error. An *echo.HTTPError always keeps its 4xx.
//   - In two-phase mode, a 4xx must mean that the function changed nothing. Timeouts and broken
//     connections therefore remain 500s, as may errors with a StatusCode method, which some SDKs
//     return.
//   - A GET or HEAD that returns a driver's error, wrapped or not, during an outage of the store's
//     database gets 503. To override that, return a *runtime.Error, or choose a status other than
//     500 in the error handler or middleware.
func Mount(e *echo.Echo, group *echo.Group, routes []codec.Route, middlewares ...Middlewares) {
	m := mountOn(e, group, routes, middlewares)
	m.RefuseConflicts()
	e.Use(func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(c echo.Context) error {
			if decoded := m.DecodedParameters(c); decoded != nil {
				values := c.ParamValues()
				for i, name := range c.ParamNames() {
					values[i] = cmp.Or(decoded[name], values[i])
				}
				c.SetParamValues(values...)
			}
			return next(c)
		}
	})
}

func mountOn(e *echo.Echo, group routeAdder, routes []codec.Route, middlewares []Middlewares) mounted {
	m := mounted{mount.Add[echo.Context](router{e, group}, routes, mount.Wrappers[echo.Context, echo.HandlerFunc](middlewares)), e}
	e.Pre(m.layer)
	applicationHandler := e.HTTPErrorHandler
	e.HTTPErrorHandler = func(err error, c echo.Context) {
		switch {
		case mount.IsRecorder(c.Response()):
			applicationHandler(err, c)
		case m.NeedsErrorWriter(c):
			m.serve(c, func(echo.Context) error { return err })
		case !m.HandleError(c, err):
			applicationHandler(err, c)
			m.ShowStatus(c)
		}
	}
	if m.Guarded != nil {
		prepend(e, m.layer) // to cover rejections by earlier e.Pre middleware
		reentry := &entry.Reentry{Router: e}
		wrapEcho(e, reentry, m.Guarded.WrapServer(reentry, m.IsShadowed))
	}
	applicationHook := e.OnAddRouteHandler
	e.OnAddRouteHandler = func(host string, route echo.Route, handler echo.HandlerFunc, middleware []echo.MiddlewareFunc) {
		m.NoteRoute(mount.Route{Host: host, Method: route.Method, Path: route.Path})
		if applicationHook != nil {
			applicationHook(host, route, handler, middleware)
		}
	}
	return m
}

// mounted is a generated API in an Echo application.
type mounted struct {
	*mount.API[echo.Context]
	e *echo.Echo
}

// layer is middleware for e.Pre that calls serve for the requests that the API covers.
func (m mounted) layer(next echo.HandlerFunc) echo.HandlerFunc {
	return func(c echo.Context) error {
		m.UseDeclaredPath(c.Request())
		if mount.HasErrorWriter(c) {
			return next(c)
		}
		c.Set(entry.MountedName, m.API)
		if !m.Covers(c.Request()) {
			return next(c)
		}
		m.serve(c, next)
		return nil
	}
}

// serve runs the remaining middleware and the handler, and converts an error response to the API's
// format.
func (m mounted) serve(c echo.Context, next echo.HandlerFunc) {
	w := m.NewErrorWriter(c, c.Response().Writer)
	ctx := c.Request().Context()
	c.Response().Writer = w
	defer w.Finish()
	if err := next(c); err != nil {
		runtime.RecordError(ctx, err)
		w.Fail(err)
		if !w.HasFailure() {
			m.e.HTTPErrorHandler(err, c)
		}
	}
}

// routeAdder is an *echo.Echo or an *echo.Group.
type routeAdder interface {
	Add(method, path string, handler echo.HandlerFunc, middlewares ...echo.MiddlewareFunc) *echo.Route
}

// router implements mount.Router.
type router struct {
	e     *echo.Echo
	group routeAdder
}

func (r router) Add(method, path string, handler func(echo.Context) error) mount.Route {
	added := r.group.Add(method, path, handler)
	for host, table := range r.e.Routers() {
		if slices.Contains(table.Routes(), added) {
			return mount.Route{Host: host, Method: method, Path: added.Path}
		}
	}
	return mount.Route{Method: method, Path: added.Path}
}

func (r router) Routes() (routes []mount.Route) {
	add := func(host string, table *echo.Router) {
		for _, route := range table.Routes() {
			routes = append(routes, mount.Route{Host: host, Method: route.Method, Path: route.Path})
		}
	}
	add("", r.e.Router())
	for host, table := range r.e.Routers() {
		add(host, table)
	}
	return routes
}

func (r router) Find(request *http.Request) mount.Route {
	c := r.e.NewContext(request, nil)
	return mount.Route{Host: route(r.e, c), Method: request.Method, Path: c.Path()}
}

func (r router) Response(c echo.Context) http.ResponseWriter { return c.Response() }

func (r router) IsCommitted(c echo.Context) bool { return c.Response().Committed }

func (r router) SetStatus(c echo.Context, status int) { c.Response().Status = status }

func (r router) NewError(status int, message string, cause error) error {
	return echo.NewHTTPError(status, message).SetInternal(cause)
}

func (r router) NewContext(request *http.Request) echo.Context {
	c := r.e.NewContext(request, nil)
	route(r.e, c)
	return c
}

func (r router) HandleError(c echo.Context, w http.ResponseWriter, err error) {
	defer c.SetResponse(c.Response())
	c.SetResponse(echo.NewResponse(w, r.e))
	c.Error(err)
}

// route runs Echo's router on c's request. It returns the request's host if that host has its own
// routes.
func route(e *echo.Echo, c echo.Context) (host string) {
	r := c.Request()
	table := e.Router()
	if own := e.Routers()[r.Host]; own != nil {
		host = r.Host
		table = own
	}
	table.Find(r.Method, echo.GetPath(r), c)
	return host
}
