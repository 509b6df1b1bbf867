// Package echov5 serves the operations of a generated API with Echo v5.
package echov5

import (
	"errors"

	"github.com/labstack/echo/v5"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
	"github.com/onceberg/onceberg/runtime/internal/entry"
)

// Register adds the routes to e, and sets its HTTPErrorHandler to HandleError. The routes get the
// protection that Protect describes.
func Register(e *echo.Echo, routes []codec.Route) {
	e.HTTPErrorHandler = HandleError
	for _, route := range codec.JoinRoutes(routes) {
		e.Add(route.Operation.Method, route.ColonPath(), echo.WrapHandler(route.Handler))
	}
	for _, route := range routes {
		if guarded, ok := route.Handler.(entry.Guarded); ok {
			pass := &entry.SecondPass{Router: e}
			wrapEcho(e, pass, guarded.WrapServer(pass))
			return
		}
	}
}

// HandleError writes an error of the router or of a middleware in Iceberg's form.
func HandleError(c *echo.Context, err error) {
	if response, _ := echo.UnwrapResponse(c.Response()); response != nil && response.Committed {
		return
	}
	if status := echo.StatusCode(err); status != 0 {
		var e *echo.HTTPError
		message := ""
		if errors.As(err, &e) {
			message = e.Message
		}
		err = codec.RouterError(c.Request(), status, message, err)
	}
	runtime.WriteError(c.Response(), c.Request(), err)
}
