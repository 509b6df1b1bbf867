// Package echov4 serves a generated API with Echo v4.
//
// It wraps echo.NotFoundHandler so that your middleware sees the same 400 that a client gets for an
// unknown path under that API. All other requests keep Echo's 404.
package echov4

import (
	"cmp"
	"encoding/json"
	"errors"
	"net/http"

	"github.com/labstack/echo/v4"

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
func HandleError(err error, c echo.Context) {
	if c.Response().Committed || mount.RecordChoice(c.Response(), err) {
		return
	}
	if status, message := statusOf(err); status != 0 {
		err = mount.RouterError(c.Request(), status, message, err)
	}
	runtime.WriteError(c.Response(), c.Request(), err)
}

func init() { entry.AddAdapter(entry.Adapter{StatusOf: statusOf, StopContextReuse: stopContextReuse}) }

// statusOf returns the status and message of an *echo.HTTPError, or zero for any other error.
func statusOf(err error) (status int, message string) {
	e, ok := errors.AsType[*echo.HTTPError](err)
	if !ok || e == nil {
		return 0, ""
	}
	switch value := e.Message.(type) {
	case string:
		message = value
	case error:
		message = value.Error()
	case nil:
	default: // Echo would send the value as JSON
		text, _ := json.Marshal(value)
		message = string(text)
	}
	return e.Code, cmp.Or(message, http.StatusText(e.Code))
}
