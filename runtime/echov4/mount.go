package echov4

import (
	"context"
	"net/http"
	"slices"
	"sync"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/mount"
	"github.com/onceberg/onceberg/runtime/internal/routers"
)

// Middlewares has middlewares for single operations, such as a check of rights. They run after those of the group and before the
// guard, so they also run for a retry.
type Middlewares map[*runtime.Operation][]echo.MiddlewareFunc

// Mount adds a generated API to a group of e, below the group's path and behind its middlewares. Call it after you have added
// the group's authentication:
//
//	group := e.Group("/api", authenticate)
//	echov4.Mount(e, group, catalog.Routes(api, guard))
//
// The routes get the protection that Protect describes, and their errors have Iceberg's form, also those of your middlewares.
// Your own routes stay as they are, with your HTTPErrorHandler. A function of the API gets the value of c.Set(name, value)
// as ctx.Value(name), and may return an *echo.HTTPError.
//
// If a middleware in e.Pre authenticates, add it after Mount, so that the guard sees all its refusals.
// Mount panics if middlewares has an operation that is not among the routes.
func Mount(e *echo.Echo, group *echo.Group, routes []codec.Route, middlewares ...Middlewares) {
	m := newMounted(e, group, routes, middlewares)
	if m.Guarded != nil {
		m.pass = &entry.SecondPass{Router: http.HandlerFunc(m.resume)}
		m.outer = m.Guarded.WrapServer(m.pass)
	}
}

// mounted is a generated API in an Echo application.
type mounted struct {
	*mount.API[echo.Context]
	e *echo.Echo
	// outer is the guard's outer layer, which ends in pass. It is nil without a guard, and if wrapEcho has added that layer.
	outer    http.Handler
	pass     *entry.SecondPass
	warnOnce sync.Once
}

// newMounted adds the routes to a group, and lets their errors bypass the team's error handler.
func newMounted(e *echo.Echo, group routeAdder, routes []codec.Route, middlewares []Middlewares) *mounted {
	m := &mounted{API: mount.Add(newRouter(e, group), routes, mount.Wrappers[echo.Context, echo.HandlerFunc](middlewares)), e: e}
	e.Pre(m.layer)
	// Loggers call the error handler themselves, and earlier middlewares of e.Pre fail before the layer.
	teams := e.HTTPErrorHandler
	e.HTTPErrorHandler = func(err error, c echo.Context) {
		if isCommitted := c.Response().Committed; !isCommitted && !mount.HasErrorWriter(c.Response()) && m.Owns(c.Request()) {
			_ = m.layer(func(echo.Context) error { return err })(c) // the layer handles the error
		} else if !m.HandleError(c, err, isCommitted) {
			teams(err, c)
		}
	}
	return m
}

// layer is the middleware in e.Pre. It passes the requests that the API covers through the guard's outer layer.
func (m *mounted) layer(next echo.HandlerFunc) echo.HandlerFunc {
	return func(c echo.Context) error {
		switch r := c.Request(); {
		case !m.Covers(r):
			return next(c)
		case m.outer == nil:
			m.serve(c, next)
		case m.pass.HasSent(r):
			m.serve(m.newContext(c, c.Response(), r), next)
		default:
			m.warnOfEarlyAuthentication(c)
			m.outer.ServeHTTP(c.Response(), r.WithContext(context.WithValue(r.Context(), pausedKey{}, paused{c, next, r.Method})))
		}
		return nil
	}
}

// paused is a request that waits in the layer while it passes the guard's outer layer.
type paused struct {
	c      echo.Context
	next   echo.HandlerFunc
	method string
}

type pausedKey struct{}

// resume continues a paused request, so that it passes no middleware twice. The guard's own reads enter Echo as new requests.
func (m *mounted) resume(w http.ResponseWriter, r *http.Request) {
	if p, ok := r.Context().Value(pausedKey{}).(paused); ok && p.method == r.Method {
		m.serve(m.newContext(p.c, w, r), p.next)
	} else {
		m.e.ServeHTTP(w, r)
	}
}

// newContext returns a context with the values of c. Echo reuses its own contexts, also while a handler behind
// middleware.Timeout still writes to one. That response would be stored for another request.
func (m *mounted) newContext(c echo.Context, w http.ResponseWriter, r *http.Request) echo.Context {
	fresh := m.e.NewContext(r, w)
	values, _ := routers.ValuesOf(c, "")
	for _, v := range values {
		fresh.Set(v.Name, v.Value)
	}
	return fresh
}

// serve runs the remaining middlewares and the handler, and writes the response for their error.
func (m *mounted) serve(c echo.Context, next echo.HandlerFunc) {
	w := m.NewErrorWriter(c.Response().Writer, c.Request())
	c.Response().Writer = w
	defer w.Finish()
	ctx := c.Request().Context()
	if err := next(c); err != nil {
		runtime.RecordError(ctx, err)
		if !m.HandleError(c, err, c.Response().Committed) {
			m.e.HTTPErrorHandler(err, c)
		}
	}
}

// warnOfEarlyAuthentication logs once that a middleware before the layer has recognised the caller.
func (m *mounted) warnOfEarlyAuthentication(c echo.Context) {
	if runtime.Principal(c.Request().Context()) != "" {
		m.warnOnce.Do(func() {
			m.Logger().Warn("a middleware of e.Pre authenticates before the guard; if it writes the refusal of a retried commit itself, " +
				"clients delete files of the table; call e.Pre after Mount (logged once)")
		})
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
	// table is the router of the group. A group of e.Host has its own.
	table *echo.Router
}

func newRouter(e *echo.Echo, group routeAdder) mount.Router[echo.Context] {
	return &router{e, group, e.Router()}
}

func (r *router) Add(route mount.Route, handler func(echo.Context) error) string {
	added := r.group.Add(route.Method, route.Path, handler)
	for _, table := range r.e.Routers() {
		if slices.Contains(table.Routes(), added) {
			r.table = table
		}
	}
	return added.Path
}

func (r *router) Routes() (routes []mount.Route) {
	for _, route := range r.table.Routes() {
		routes = append(routes, mount.Route{Method: route.Method, Path: route.Path})
	}
	return routes
}

func (r *router) Find(request *http.Request) (path string, isSameRouter bool) {
	c, table := r.e.NewContext(request, nil), routerFor(r.e, request)
	table.Find(request.Method, echo.GetPath(request), c)
	return c.Path(), table == r.table
}

func (r *router) Response(c echo.Context) http.ResponseWriter { return c.Response() }

// routerFor returns the router for the host of a request.
func routerFor(e *echo.Echo, r *http.Request) *echo.Router {
	if table := e.Routers()[r.Host]; table != nil {
		return table
	}
	return e.Router()
}
