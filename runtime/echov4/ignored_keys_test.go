package echov4_test

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/google/uuid"
	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/store/memory"
)

func TestRegisterWarnsAboutKeyOnUnknownRoute(t *testing.T) {
	records, err := memory.New(memory.Options{})
	if err != nil {
		t.Fatal(err)
	}
	var log strings.Builder
	guard, err := runtime.NewGuard(records, runtime.Config{Logger: slog.New(slog.NewTextHandler(&log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	defer guard.Close(t.Context())
	op := &runtime.Operation{ID: "known", Method: http.MethodPost, Path: "/known", Status: 204, Idempotent: true, KeyHeader: "Idempotency-Key"}
	e := echo.New()
	echov4.Register(e, []codec.Route{{Operation: op, Path: op.Path, Handler: guard.Handler(op, op.Path, func(w http.ResponseWriter, _ *http.Request) error {
		w.WriteHeader(http.StatusNoContent)
		return nil
	})}})
	e.POST("/own", func(c echo.Context) error { return c.NoContent(http.StatusNoContent) })

	for _, step := range []struct {
		path     string
		warnings int
	}{{"/known", 0}, {"/own", 1}, {"/own", 1}} {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, step.path, nil)
		r.Header.Set("Idempotency-Key", uuid.Must(uuid.NewV7()).String())
		e.ServeHTTP(w, r)
		if got := strings.Count(log.String(), "Idempotency-Key ignored"); w.Code != http.StatusNoContent || got != step.warnings {
			t.Errorf("POST %s returned %d with %d warnings logged, want 204 with %d\n%s", step.path, w.Code, got, step.warnings, &log)
		}
	}
}
