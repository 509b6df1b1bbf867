//go:build echo5

package team

import (
	"net/http"

	"github.com/labstack/echo/v5"

	"example.com/team/catalog"
	"github.com/onceberg/onceberg/runtime"
)

func newHandler(api catalog.API, guard *runtime.Guard) http.Handler {
	e := echo.New()
	catalog.Register(e, api, guard)
	return e
}
