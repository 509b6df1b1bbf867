package echov5

import (
	"net/http"

	"github.com/labstack/echo/v5"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/internal/entry"
)

// Protect is runtime.Protect for Echo. Call it once before the server starts. It wraps all middlewares
// and routes of e, also those that you add later:
//
//	echov5.Protect(e, guard)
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
		return func(c *echo.Context) error {
			if !pass.HasSent(c.Request()) {
				wrapped.ServeHTTP(c.Response(), c.Request())
				return nil
			}
			ctx := c.Request().Context()
			c.Set(entry.ContextName, ctx)
			err := next(c)
			if err != nil {
				runtime.RecordError(ctx, err)
			}
			return err
		}
	})
}

// prepend adds a middleware before all others. The authentication may already be in e.Pre.
func prepend(e *echo.Echo, middleware echo.MiddlewareFunc) {
	e.Pre(middleware)
	list := e.PreMiddlewares()
	copy(list[1:], list)
	list[0] = middleware
	e.Pre() // builds the chain again
}
