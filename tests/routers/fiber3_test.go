package routers

import (
	"bytes"
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/gofiber/fiber/v3"
	"github.com/gofiber/fiber/v3/middleware/adaptor"

	"github.com/onceberg/onceberg/runtime"
)

func onFiber3(b *backend, guard *runtime.Guard) *http.Server {
	app := fiber.New()
	addFiber3Routes(app, b)
	handler := http.MaxBytesHandler(adaptor.FiberApp(app), int64(app.Config().BodyLimit))
	server := &http.Server{Handler: runtime.Protect(handler, guard)}
	return server
}

func addFiber3Routes(app *fiber.App, b *backend) {
	group := app.Group("/v1", func(c fiber.Ctx) error {
		if !b.Accepts(c.Get("Authorization")) {
			return fiber.ErrUnauthorized
		}
		return c.Next()
	})
	for _, route := range b.routes() {
		group.Add([]string{route.Method}, withColons.Replace(route.Path), func(c fiber.Ctx) error {
			status, response := b.serve(route, c.Method(), unescape(c.Params("namespace")), unescape(c.Params("table")), bytes.Clone(c.Body()))
			if status == noResponse {
				return nil
			}
			return c.Status(status).JSON(response)
		})
	}
}

func TestFiber3MiddlewareIsRejected(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		wantFiberRejection(t, func(b *backend, middleware func(http.Handler) http.Handler) http.Handler {
			app := fiber.New()
			app.Use(adaptor.HTTPMiddleware(middleware))
			addFiber3Routes(app, b)
			return adaptor.FiberApp(app)
		})
	})
}
