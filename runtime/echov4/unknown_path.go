package echov4

import (
	"errors"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/runtime/internal/mount"
)

// mountedName is the name under which a request's context has the API that may respond to an unknown path.
const mountedName = "onceberg.api"

// Only echo.NotFoundHandler runs behind all middlewares, also those of a group. A group copies that variable when it
// gets its first middleware, so it is too late to wrap it in Mount. Requests for other paths keep their error.
func init() {
	notFound := echo.NotFoundHandler
	echo.NotFoundHandler = func(c echo.Context) error {
		err := notFound(c)
		if api, ok := c.Get(mountedName).(*mount.API[echo.Context]); ok && errors.Is(err, echo.ErrNotFound) {
			return api.UnknownPath(c, err)
		}
		return err
	}
}
