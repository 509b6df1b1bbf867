// Package echov5 serves a generated API with Echo v5.
package echov5

import (
	"cmp"
	"errors"
	"net/http"
	"reflect"

	"github.com/labstack/echo/v5"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/mount"
)

// Register is like Mount, but serves the API at the root of e, behind e's middleware. Group
// middleware doesn't run for these routes, so use Mount if you authenticate on a group. Register
// panics if an API function would replace one of your routes, whose middleware it would drop.
func Register(e *echo.Echo, routes []codec.Route) { mountOn(e, e, routes, nil).RefuseConflicts() }

// HandleError writes a router or middleware error in Iceberg's format.
func HandleError(c *echo.Context, err error) {
	if isCommitted(c) || mount.RecordChoice(c.Response(), err) {
		return
	}
	if status := echo.StatusCode(err); status != 0 {
		_, message := statusOf(err)
		err = mount.RouterError(c.Request(), status, message, err)
	}
	runtime.WriteError(c.Response(), c.Request(), err)
}

func isCommitted(c *echo.Context) bool {
	response, _ := echo.UnwrapResponse(c.Response())
	return response != nil && response.Committed
}

func init() { entry.AddAdapter(entry.Adapter{StatusOf: statusOf, StopContextReuse: stopContextReuse}) }

// statusOf returns the status and message of an *echo.HTTPError or one of Echo's sentinel errors,
// such as echo.ErrNotFound. It returns zero for other errors, even those with a StatusCode method:
// clients of other services return such errors, and their 404 doesn't mean that a table is missing.
// Only the application's error handler can assign them a status.
func statusOf(err error) (status int, message string) {
	if e, ok := errors.AsType[*echo.HTTPError](err); ok && e != nil {
		return e.Code, cmp.Or(e.Message, http.StatusText(e.Code))
	}
	var coder echo.HTTPStatusCoder
	// Echo doesn't export the type of its sentinel errors.
	if errors.As(err, &coder) && reflect.TypeOf(coder) == reflect.TypeOf(echo.ErrNotFound) {
		return coder.StatusCode(), http.StatusText(coder.StatusCode())
	}
	return 0, ""
}
