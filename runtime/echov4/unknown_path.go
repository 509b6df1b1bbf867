package echov4

import (
	"errors"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/mount"
)

// echo.NotFoundHandler is the only hook that runs behind all middleware, including a group's. A
// group copies the variable when it gets its first middleware, so wrapping it in Mount would be too
// late. Requests for paths outside the API keep their error.
func init() {
	notFound := echo.NotFoundHandler
	echo.NotFoundHandler = func(c echo.Context) error {
		err := notFound(c)
		if api, ok := c.Get(entry.MountedName).(*mount.API[echo.Context]); ok && errors.Is(err, echo.ErrNotFound) {
			return api.UnknownPath(c, err)
		}
		return err
	}
}
