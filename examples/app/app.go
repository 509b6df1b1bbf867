package main

// This file contains the application as it would be without the catalog.

import (
	"database/sql"
	"errors"
	"net/http"
	"strconv"

	"github.com/labstack/echo/v4"
	"github.com/labstack/echo/v4/middleware"
	"github.com/uptrace/bun"
)

type report struct {
	ID    int64  `bun:",pk,autoincrement" json:"id"`
	Title string `json:"title"`
}

// newApp returns the application, and its group for authenticated users.
func newApp(db *bun.DB, secret []byte) (*echo.Echo, *echo.Group) {
	e := echo.New()
	e.HTTPErrorHandler = handleError
	e.Pre(middleware.RemoveTrailingSlash())
	e.Use(middleware.Recover(), middleware.BodyLimit("16M"))
	e.GET("/healthz", func(c echo.Context) error { return c.String(http.StatusOK, "ok") })

	group := e.Group("/api", authenticate(secret))
	group.POST("/v1/reports", func(c echo.Context) error {
		var r report
		if err := c.Bind(&r); err != nil {
			return err
		}
		if _, err := db.NewInsert().Model(&r).ExcludeColumn("id").Returning("id").Exec(c.Request().Context()); err != nil {
			return err
		}
		return c.JSON(http.StatusCreated, r)
	})
	group.GET("/v1/reports/:id", func(c echo.Context) error {
		var r report
		id, _ := strconv.ParseInt(c.Param("id"), 10, 64) // an invalid ID matches no report
		err := db.NewSelect().Model(&r).Where("id = ?", id).Scan(c.Request().Context())
		if errors.Is(err, sql.ErrNoRows) {
			return echo.NewHTTPError(http.StatusNotFound, "no such report")
		}
		if err != nil {
			return err
		}
		return c.JSON(http.StatusOK, r)
	})
	return e, group
}

// handleError writes error responses for the application's own routes.
func handleError(err error, c echo.Context) {
	response, ok := errors.AsType[*echo.HTTPError](err)
	if !ok {
		c.Logger().Error(err)
		response = echo.ErrInternalServerError
	}
	if !c.Response().Committed {
		// This fails only if the client has disconnected.
		_ = c.JSON(response.Code, echo.Map{"problem": response.Message})
	}
}
