package echov4

import (
	"cmp"
	"errors"
	"slices"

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

// hasNoRoute reports whether err came from Echo's router. A handler can return the same errors.
func hasNoRoute(c echo.Context, err error) bool {
	if errors.Is(err, echo.ErrMethodNotAllowed) {
		return c.Get(echo.ContextKeyHeaderAllow) != nil
	}
	if !errors.Is(err, echo.ErrNotFound) {
		return false
	}
	routes := cmp.Or(c.Echo().Routers()[c.Request().Host], c.Echo().Router()).Routes()
	has := func(method string) bool {
		return slices.ContainsFunc(routes, func(r *echo.Route) bool { return r.Method == method && r.Path == c.Path() })
	}
	return c.Path() == "" || has(echo.RouteNotFound) && !has(c.Request().Method) // a group with middleware adds that route
}
