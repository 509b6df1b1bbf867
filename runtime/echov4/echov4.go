// Package echov4 serves the operations of a generated API with Echo v4.
package echov4

import (
	"errors"

	"github.com/labstack/echo/v4"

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
func HandleError(err error, c echo.Context) {
	if c.Response().Committed {
		return
	}
	var e *echo.HTTPError
	if errors.As(err, &e) {
		message, _ := e.Message.(string)
		err = codec.RouterError(c.Request(), e.Code, message, err)
	}
	runtime.WriteError(c.Response(), c.Request(), err)
}
