package echov4

import (
	"net/http"
	"reflect"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/internal/entry"
)

// Protect is runtime.Protect for Echo. Call it once before the server starts. It wraps all middlewares
// and routes of e, also those that you add later:
//
//	echov4.Protect(e, guard)
//
// If Config.Authorize is set, it runs after the middlewares that e has at this time.
func Protect(e *echo.Echo, guard *runtime.Guard, operations ...*runtime.Operation) {
	if len(operations) == 0 {
		operations = runtime.IcebergOperations()
	}
	e.Use(Middleware(guard, operations)) // for Config.Authorize, and for paths that e.Pre rewrites
	wrapEcho(e, func(server http.Handler) http.Handler { return runtime.Protect(server, guard, operations...) })
}

// wrapEcho lets all requests of e pass a wrapper before they reach the first middleware.
func wrapEcho(e *echo.Echo, wrap func(server http.Handler) http.Handler) {
	pass := &entry.SecondPass{Router: e}
	wrapped := wrap(pass)
	prepend(e, func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(c echo.Context) error {
			if !pass.HasSent(c.Request()) {
				wrapped.ServeHTTP(c.Response().Writer, c.Request())
				return nil
			}
			// Echo reuses its contexts, also while a handler behind middleware.Timeout still writes to one.
			// That response would be stored for another request.
			c = e.NewContext(c.Request(), c.Response().Writer)
			ctx := c.Request().Context()
			c.Set(entry.ContextName, ctx)
			if err := next(c); err != nil {
				runtime.RecordError(ctx, err)
				e.HTTPErrorHandler(err, c)
			}
			return nil
		}
	})
}

// prepend adds a middleware before all others. The authentication may already be in e.Pre.
func prepend(e *echo.Echo, middleware echo.MiddlewareFunc) {
	e.Pre(middleware)
	// Echo v4 has no method that returns this list.
	field := reflect.ValueOf(e).Elem().FieldByName("premiddleware")
	if !field.IsValid() || field.Type() != reflect.TypeFor[[]echo.MiddlewareFunc]() {
		panic("echov4: this version of Echo is not supported; use runtime.Protect(e, guard) as the handler of your http.Server")
	}
	list := *(*[]echo.MiddlewareFunc)(field.Addr().UnsafePointer())
	copy(list[1:], list)
	list[0] = middleware
}
