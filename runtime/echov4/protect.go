package echov4

import (
	"context"
	"net/http"
	"reflect"
	"sync"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/routers"
)

// Protect is runtime.Protect for Echo. Call it once before starting the server, after adding your
// authentication and rate limiting:
//
//	e.Use(authenticate)
//	echov4.Protect(e, guard)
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
//	echov4.Mount(e, group, api.Routes(functions, guard))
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
	e.Use(func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(c echo.Context) error { return serve(c, reentry.Inner, next, subrequestRouter(c, reentry, next)) }
	})
	// Every request passes the outer layer before Echo reads its middleware list, so the first
	// request can still append to it.
	addDispatch := sync.OnceFunc(func() { e.Use(dispatchSubrequests) })
	wrapEcho(e, reentry, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		addDispatch()
		outer.ServeHTTP(w, r)
	}))
}

// subrequestHandlerName is the name under which a subrequest's echo.Context stores its route's
// handler.
const subrequestHandlerName = "onceberg.read"

// subrequestHandlerKey is the key for the same handler in the subrequest's context.Context.
type subrequestHandlerKey struct{}

// subrequestRouter returns a handler that sends a subrequest through the middleware behind the
// guard, with the values that earlier middleware set in c. It returns nil if c has an
// application-defined type, which only that earlier middleware can construct.
func subrequestRouter(c echo.Context, reentry *entry.Reentry, next echo.HandlerFunc) http.Handler {
	if method := c.Request().Method; method == http.MethodGet || method == http.MethodHead {
		return nil
	}
	values, ok := routers.ValuesOf(c)
	if !ok {
		return nil
	}
	e := c.Echo()
	api := c.Get(entry.MountedName)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		sub := e.NewContext(r, w)
		for _, v := range values {
			sub.Set(v.Name, v.Value)
		}
		if api != nil { // ValuesOf omits it
			sub.Set(entry.MountedName, api)
		}
		route(e, sub)
		sub.Set(subrequestHandlerName, sub.Handler())
		sub.SetRequest(r.WithContext(context.WithValue(r.Context(), subrequestHandlerKey{}, sub.Handler())))
		sub.Set(entry.ContextName, sub.Request().Context())
		if err := serve(sub, reentry.Inner, next, nil); err != nil {
			entry.SubrequestOf(r.Context()).HasError.Store(true)
			e.HTTPErrorHandler(err, sub)
		}
	})
}

// dispatchSubrequests is the last middleware, and sends a subrequest to its own route's handler. A
// subrequest reuses its parent's chain, which ends in the mutation's handler.
func dispatchSubrequests(next echo.HandlerFunc) echo.HandlerFunc {
	return func(c echo.Context) error {
		if handler, ok := c.Get(subrequestHandlerName).(echo.HandlerFunc); ok {
			return handler(c)
		}
		if handler, ok := c.Request().Context().Value(subrequestHandlerKey{}).(echo.HandlerFunc); ok && c.Get(entry.ContextName) == nil {
			return handler(c) // middleware replaced c
		}
		return next(c)
	}
}

// wrapEcho sends all of e's requests through the outer layer before they reach any middleware.
// outer must end in reentry.
func wrapEcho(e *echo.Echo, reentry *entry.Reentry, outer http.Handler) {
	isFirst := prepend(e, func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(c echo.Context) error {
			if reentry.IsNeeded(c.Request()) {
				outer.ServeHTTP(c.Response().Writer, c.Request())
				return nil
			}
			c = ownContext(c)
			ctx := c.Request().Context()
			c.Set(entry.ContextName, ctx)
			if err := next(c); err != nil {
				runtime.RecordError(ctx, err)
				e.HTTPErrorHandler(err, c)
			}
			return nil
		}
	})
	if !isFirst {
		reentry.Log.Warn("echov4: in this version of Echo, the guard cannot see rejections by middleware already added with e.Pre, " +
			"and that middleware runs twice; if you have any, call e.Pre after Protect or Register")
	}
}

// ownContext returns a new context for c's request; see entry.StopContextReuse.
func ownContext(c echo.Context) echo.Context {
	c = c.Echo().NewContext(c.Request(), c.Response().Writer)
	c.Response().Status = http.StatusOK // the default of a reused context
	return c
}

// stopContextReuse implements entry.Adapter.
func stopContextReuse(router http.Handler) bool {
	e, ok := router.(*echo.Echo)
	return ok && prepend(e, func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(c echo.Context) error {
			if c.Get(entry.ContextName) != nil {
				return next(c)
			}
			c = ownContext(c)
			c.Set(entry.ContextName, true)
			if err := next(c); err != nil {
				e.HTTPErrorHandler(err, c)
			}
			return nil
		}
	})
}

// prepend installs middleware ahead of everything else, and reports whether it succeeded. The
// application may already have registered its authentication with e.Pre, and Echo v4 has no public
// hook that runs earlier.
func prepend(e *echo.Echo, middleware echo.MiddlewareFunc) bool {
	e.Pre(middleware)
	return moveLastToFront(reflect.ValueOf(e).Elem().FieldByName("premiddleware"))
}

// moveLastToFront reorders Echo's private middleware slice. It returns false if field is not such a
// slice.
func moveLastToFront(field reflect.Value) bool {
	if !field.IsValid() || field.Type() != reflect.TypeFor[[]echo.MiddlewareFunc]() || field.Len() == 0 {
		return false
	}
	if field.Len() > 1 {
		list := *(*[]echo.MiddlewareFunc)(field.Addr().UnsafePointer())
		last := list[len(list)-1]
		copy(list[1:], list)
		list[0] = last
	}
	return true
}
