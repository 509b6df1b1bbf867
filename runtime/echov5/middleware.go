package echov5

import (
	"context"
	"maps"
	"net/http"

	"github.com/labstack/echo/v5"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/internal/entry"
)

// Middleware is runtime.Middleware for Echo. If a group authenticates, call Protect, and also add Middleware to
// the group, after its authentication and before its routes:
//
//	v1.Use(echov5.Middleware(guard, runtime.IcebergOperations()))
//
// If the handler of a mutation returns an error, the middleware calls your HTTPErrorHandler, so that the guard
// can store the response. With Protect, earlier middlewares then get the error, unless the guard replaces the
// response. Without Protect, they see only the status.
func Middleware(guard *runtime.Guard, operations []*runtime.Operation) echo.MiddlewareFunc {
	wrap := runtime.Middleware(guard, operations)
	return func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(c *echo.Context) error { return serve(c, wrap, next, nil) }
	}
}

// serve lets a request pass the guard on its way to next. reads is optional; see entry.Chain.
func serve(c *echo.Context, wrap func(http.Handler) http.Handler, next echo.HandlerFunc, reads http.Handler) (err error) {
	if passed, ok := c.Get(entry.ContextName).(context.Context); ok {
		c.SetRequest(entry.Restore(passed, c.Request()))
	}
	var failure entry.Failure
	var failed error
	var header http.Header // before the error handler ran
	request, response := entry.Mark(c.Request(), c.Echo()), c.Response()
	request = request.WithContext(entry.WithFailure(request.Context(), &failure))
	wrap(&entry.Chain{Reads: reads, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r == request { // the guard passes the request on
			if err = next(c); err != nil {
				runtime.RecordError(r.Context(), err)
			}
			return
		}
		c.SetRequest(r)
		inner := echo.NewResponse(w, c.Logger())
		c.SetResponse(inner)
		defer c.SetResponse(response)
		defer c.SetRequest(request) // the context of r ends with its transaction
		if err = next(c); err == nil || !runtime.RecordError(r.Context(), err) || entry.PassError(w) {
			return
		}
		if !inner.Committed {
			failure.Writer, failed, header = w, err, w.Header().Clone()
		}
		c.Echo().HTTPErrorHandler(c, err)
		HandleError(c, err) // if the error handler has written no response
		err = nil
	})}).ServeHTTP(response, request)
	if failure.IsPassedOn {
		maps.Copy(response.Header(), header)
		return failed
	}
	if failure.Err != nil {
		return failure.Err
	}
	return err
}
