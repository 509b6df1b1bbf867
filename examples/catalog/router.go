package main

import (
	"net/http"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/examples/internal/catalog"
)

// handler returns the catalog's routes, behind authentication.
func (s *server) handler() http.Handler {
	e := echo.New()
	e.Use(echo.WrapMiddleware(authenticate))
	catalog.Register(e, s.api(), s.guard)
	return e
}
