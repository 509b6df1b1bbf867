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
// If a function returns an error other than a *runtime.Error, your HTTPErrorHandler chooses the
// status. It runs before your middleware sees the error, because the guard stores the response
// first.
//
// Mount panics if an API function would replace an existing route in the group, or if middlewares
// names an operation that is not in routes.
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
		pass := &entry.SecondPass{Router: e}
		wrapEcho(e, pass, m.Guarded.WrapServer(pass))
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
