// Command existing is an Echo server from plain oapi-codegen, without onceberg.
// TestHeavyDocumentedExistingServer adds the manual's Protect snippet to a copy of it.
package main

//go:generate go run github.com/oapi-codegen/oapi-codegen/v2/cmd/oapi-codegen -generate types,echo-server,strict-server -package main -o api.gen.go openapi.yaml

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"strings"

	"github.com/labstack/echo/v4"
	"github.com/labstack/echo/v4/middleware"
)

func main() {
	if err := run(context.Background()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context) error {
	e := echo.New()
	e.HTTPErrorHandler = writeError
	e.Use(authenticate)
	e.Use(middleware.Gzip())
	RegisterHandlersWithBaseURL(e, NewStrictHandler(&handlers{}, nil), "/iceberg")
	// Another process stores the tables, so that they survive a crash of this one.
	if host := os.Getenv("BACKEND"); host != "" {
		backend := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: host})
		e.Any("/iceberg/v1/namespaces/:name/tables*", echo.WrapHandler(backend))
	}

	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	fmt.Fprintf(os.Stdout, "http://%s/iceberg\n", listener.Addr())
	return http.Serve(listener, e)
}

func authenticate(next echo.HandlerFunc) echo.HandlerFunc {
	return func(c echo.Context) error {
		r := c.Request()
		user, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer token-of-")
		if !ok {
			return echo.NewHTTPError(http.StatusUnauthorized, "NotAuthorizedException")
		}
		c.Set("user", user)
		return next(c)
	}
}
