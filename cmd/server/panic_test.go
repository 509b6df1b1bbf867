package main

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/cmd/server/internal/logging"
	"github.com/onceberg/onceberg/cmd/server/internal/middleware"
	"github.com/onceberg/onceberg/cmd/server/internal/settings"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store/memory"
)

// TestPanics checks that panics in middleware and in the catalog return 500, and that the panic
// value appears only in the log.
func TestPanics(t *testing.T) {
	t.Parallel()
	log := new(testproc.Log)
	logger := logging.New(&settings.Settings{}, log)
	records, err := memory.New(memory.Options{})
	if err != nil {
		t.Fatal(err)
	}
	guard, err := runtime.NewGuard(records, runtime.Config{Logger: logger})
	if err != nil {
		t.Fatal(err)
	}
	e := middleware.NewRouter(logger)
	e.Use(func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(c echo.Context) error {
			if c.Request().Method == http.MethodGet && c.Path() == "/v1/namespaces" {
				panic("s3cr3t")
			}
			return next(c)
		}
	})
	generated.Register(e, generated.API{
		CreateNamespace: func(context.Context, generated.CreateNamespaceInput) (*generated.CreateNamespaceResponse, error) {
			panic("s3cr3t")
		},
	}, guard)
	for _, c := range []struct{ method, body, key string }{
		{http.MethodGet, "", ""},
		{http.MethodPost, `{"namespace":["a"]}`, ""},
		{http.MethodPost, `{"namespace":["a"]}`, newKey(t)},
	} {
		r := httptest.NewRequest(c.method, "/v1/namespaces", strings.NewReader(c.body))
		r.Header.Set("Content-Type", "application/json")
		if c.key != "" {
			r.Header.Set("Idempotency-Key", c.key)
		}
		w := httptest.NewRecorder()
		e.ServeHTTP(w, r)
		if w.Code != 500 || w.Header().Get("Content-Type") != "application/json" ||
			!strings.Contains(w.Body.String(), `"type":"InternalServerException","code":500`) || strings.Contains(w.Body.String(), "s3cr3t") {
			t.Errorf("%s returned %d %v %s, want a JSON 500 InternalServerException without the panic value", c.method, w.Code, w.Header(), w.Body)
		}
	}
	if got := strings.Count(log.String(), "stack="); got != 3 {
		t.Errorf("%d of 3 panics are in the log:\n%s", got, log)
	}
}
