package echov4

import (
	"context"
	"net/http"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/internal/entry"
)

// Middleware is runtime.Middleware for Echo. Prefer Protect, which needs no position. Add Middleware
// after your authentication:
//
//	e.Use(echov4.Middleware(guard, catalog.Operations))
//
// If the handler of a mutation returns an error, the middleware calls your HTTPErrorHandler, so that
// the guard can store the response. Earlier middlewares then see the status, but get no error.
func Middleware(guard *runtime.Guard, operations []*runtime.Operation) echo.MiddlewareFunc {
	wrap := runtime.Middleware(guard, operations)
	return func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(c echo.Context) (err error) {
			if passed, ok := c.Get(entry.ContextName).(context.Context); ok {
				c.SetRequest(entry.Restore(passed, c.Request()))
			}
			request, response := entry.Mark(c.Request(), c.Echo()), c.Response()
			wrap(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r == request { // the guard passes the request on
					if err = next(c); err != nil {
						runtime.RecordError(r.Context(), err)
					}
					return
				}
				c.SetRequest(r)
				if w != response {
					c.SetResponse(echo.NewResponse(w, c.Echo()))
					defer c.SetResponse(response)
					defer c.SetRequest(request) // the context of r ends with its transaction
				}
				if err = next(c); err != nil && runtime.RecordError(r.Context(), err) {
					c.Error(err)
					HandleError(err, c) // if the error handler has written no response
					err = nil
				}
			})).ServeHTTP(response, request)
			return err
		}
	}
}
