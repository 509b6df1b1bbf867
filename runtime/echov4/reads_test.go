package echov4_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
	"github.com/onceberg/onceberg/runtime/echov4"
)

// Middleware restores the values of a replaced context, which must not undo a derived one.
func TestClearedContextValueStaysClearedInRead(t *testing.T) {
	t.Parallel()
	type userKey struct{}
	guard, err := runtime.NewGuard(nil, runtime.Config{})
	if err != nil {
		t.Fatal(err)
	}
	operations := []*runtime.Operation{{ID: "run", Method: "POST", Path: "/jobs", Status: 204, Idempotent: true, KeyHeader: "Idempotency-Key"}}
	table := codec.NewRouteTable(operations)
	table.Add(operations[0], guard, codec.RespondEmpty)
	e := echo.New()
	echov4.Register(e, table.Routes())

	signOut := func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(c echo.Context) error {
			c.SetRequest(c.Request().WithContext(context.WithValue(c.Request().Context(), userKey{}, nil)))
			return next(c)
		}
	}
	e.GET("/user", func(c echo.Context) error {
		return c.JSON(http.StatusOK, c.Request().Context().Value(userKey{}))
	}, signOut, echov4.Middleware(guard, operations))

	w := httptest.NewRecorder()
	e.ServeHTTP(w, httptest.NewRequestWithContext(context.WithValue(t.Context(), userKey{}, "admin"), "GET", "/user", nil))
	if got := w.Body.String(); got != "null\n" {
		t.Errorf("GET /user returned %s, want null", got)
	}
}
