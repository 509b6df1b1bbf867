package echov5

import (
	"net/http"
	"slices"
	"sync"

	"github.com/labstack/echo/v5"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/routers"
)

// Protect is runtime.Protect for Echo. Call it once before starting the server, after adding your
// authentication and rate limiting:
//
//	e.Use(authenticate)
//	echov5.Protect(e, guard)
//
// The guard and Config.Authorize run after the middleware already registered on e, and the guard's
// subrequests bypass that middleware. Protect covers all routes, including those added later. If
// you authenticate on a group, see Middleware.
//
// operations defaults to Iceberg's. For a non-Iceberg API, pass its generated Operations, or its
// keys are ignored and retries run again.
//
// # Migrating to generated handlers
//
// To move one route at a time, replace "router: none" in onceberg.yaml with your router, and call
// [Mount] with the same guard:
//
//	echov5.Mount(e, group, api.Routes(functions, guard))
//
// List each moved route under oapi-codegen's exclude-operation-ids, because Mount panics rather
// than replace it. Keep Protect, and Middleware on the routes that you still serve. A moved route's
// errors use the generated format, and in two-phase mode the guard opens no transaction for it.
func Protect(e *echo.Echo, guard *runtime.Guard, operations ...*runtime.Operation) {
	if guard == nil {
		return
	}
	reentry := &entry.Reentry{Router: e}
	outer := runtime.Protect(reentry, guard, operations...)
	position := len(e.Middlewares())
	// later is a subrequest's chain: the middleware behind the guard, followed by the handler for
	// the subrequest's route.
	later := sync.OnceValue(func() echo.HandlerFunc {
		h := func(c *echo.Context) error {
			if handler, ok := c.Get(subrequestHandlerName).(echo.HandlerFunc); ok {
				return handler(c)
			}
			return echo.ErrNotFound
		}
		for _, middleware := range slices.Backward(e.Middlewares()[position+1:]) {
			h = middleware(h)
		}
		return h
	})
	e.Use(func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(c *echo.Context) error { return serve(c, reentry.Inner, next, subrequestRouter(c, reentry, later)) }
	})
	wrapEcho(e, reentry, outer)
}

// subrequestHandlerName is the name under which a subrequest's echo.Context stores its route's
// handler.
const subrequestHandlerName = "onceberg.read"

// subrequestRouter returns a handler that sends a subrequest through the middleware behind the
// guard, with the values that earlier middleware set in c. It returns nil if those values can't be
// read.
func subrequestRouter(c *echo.Context, reentry *entry.Reentry, later func() echo.HandlerFunc) http.Handler {
	if method := c.Request().Method; method == http.MethodGet || method == http.MethodHead {
		return nil
	}
	values, ok := routers.ValuesOf(c)
	if !ok {
		return nil
	}
	e := c.Echo()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		sub := e.NewContext(r, w)
		for _, v := range values {
			sub.Set(v.Name, v.Value)
		}
		sub.Set(subrequestHandlerName, e.Router().Route(sub))
		sub.Set(entry.ContextName, r.Context())
		if err := serve(sub, reentry.Inner, later(), nil); err != nil {
			entry.SubrequestOf(r.Context()).HasError.Store(true)
			e.HTTPErrorHandler(sub, err)
		}
	})
}

// wrapEcho sends all of e's requests through the outer layer before they reach any middleware.
// outer must end in reentry.
func wrapEcho(e *echo.Echo, reentry *entry.Reentry, outer http.Handler) {
	prepend(e, func(next echo.HandlerFunc) echo.HandlerFunc {
		inner := withOwnContext(func(c *echo.Context) error {
			ctx := c.Request().Context()
			c.Set(entry.ContextName, ctx)
			err := next(c)
			if err != nil {
				runtime.RecordError(ctx, err)
			}
			return err
		})
		return func(c *echo.Context) error {
			if !reentry.IsNeeded(c.Request()) {
				return inner(c)
			}
			outer.ServeHTTP(plainWriter(c), c.Request())
			return nil
		}
	})
}

// plainWriter returns c's writer without Echo's wrapper, because a new context adds its own.
func plainWriter(c *echo.Context) http.ResponseWriter {
	if response, ok := c.Response().(*echo.Response); ok {
		return response.ResponseWriter
	}
	return c.Response()
}

// withOwnContext replaces a context from Echo's pool with a new one; see entry.StopContextReuse.
func withOwnContext(next echo.HandlerFunc) echo.HandlerFunc {
	return func(c *echo.Context) error {
		if c.Get(entry.ContextName) != nil {
			return next(c)
		}
		c = c.Echo().NewContext(c.Request(), plainWriter(c))
		c.Response().(*echo.Response).Status = http.StatusOK // the default of a reused context
		c.Set(entry.ContextName, true)
		if err := next(c); err != nil {
			c.Echo().HTTPErrorHandler(c, err)
		}
		return nil
	}
}

// stopContextReuse implements entry.Adapter.
func stopContextReuse(router http.Handler) bool {
	e, ok := router.(*echo.Echo)
	if ok {
		prepend(e, withOwnContext)
	}
	return ok
}

// prepend installs middleware ahead of everything else, because the application may already have
// registered its authentication with e.Pre.
func prepend(e *echo.Echo, middleware echo.MiddlewareFunc) {
	e.Pre(middleware)
	list := e.PreMiddlewares()
	copy(list[1:], list)
	list[0] = middleware
	e.Pre() // rebuilds the chain
}
