package middleware

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/uuid"
	echo4 "github.com/labstack/echo/v4"
	echo5 "github.com/labstack/echo/v5"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/runtime/echov5"
	"github.com/onceberg/onceberg/runtime/sqlguard"
)

// A router returns a server with the middleware and a handler for all paths. The server's own error
// handler responds with 409 and the text of the error.
type router func(*runtime.Guard, runtime.Handler) http.Handler

var routers = map[string]router{
	"http": func(guard *runtime.Guard, h runtime.Handler) http.Handler {
		return runtime.Middleware(guard, generated.Operations)(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if err := h(w, r); err != nil {
				http.Error(w, err.Error(), http.StatusConflict)
			}
		}))
	},
	"echo": func(guard *runtime.Guard, h runtime.Handler) http.Handler {
		e := echo4.New()
		e.HTTPErrorHandler = func(err error, c echo4.Context) { c.String(http.StatusConflict, err.Error()+"\n") }
		e.Use(echov4.Middleware(guard, generated.Operations))
		e.Any("/*", func(c echo4.Context) error { return h(c.Response(), c.Request()) })
		return e
	},
	"echo5": func(guard *runtime.Guard, h runtime.Handler) http.Handler {
		e := echo5.New()
		e.HTTPErrorHandler = func(c *echo5.Context, err error) { c.String(http.StatusConflict, err.Error()+"\n") }
		e.Use(echov5.Middleware(guard, generated.Operations))
		e.Any("/*", func(c *echo5.Context) error { return h(c.Response(), c.Request()) })
		return e
	},
}

func newGuard(t *testing.T, cfg runtime.Config) *runtime.Guard {
	t.Helper()
	guard, closeGuard, err := sqlguard.Open(t.Context(), "sqlite:"+filepath.Join(t.TempDir(), "keys.db"), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := closeGuard(); err != nil {
			t.Error(err)
		}
	})
	return guard
}

type wrapper func(runtime.Handler) http.Handler

// forEachServer runs a test with each router and mode.
func forEachServer(t *testing.T, cfg runtime.Config, test func(*testing.T, wrapper)) {
	t.Parallel()
	for _, cfg.Mode = range []runtime.Mode{runtime.ModeTwoPhase, runtime.ModeTransactional} {
		guard := newGuard(t, cfg)
		for name, router := range routers {
			t.Run(name+" "+string(cfg.Mode), func(t *testing.T) {
				test(t, func(h runtime.Handler) http.Handler { return router(guard, h) })
			})
		}
	}
}

func newKey() string { return uuid.Must(uuid.NewV7()).String() }

const requestBody = `{"namespace": ["sales"]}`

// send sends a request such as "GET /v1/config". headers has names and values in turn.
func send(h http.Handler, request, key string, headers ...string) *httptest.ResponseRecorder {
	method, path, _ := strings.Cut(request, " ")
	r := httptest.NewRequest(method, path, strings.NewReader(requestBody))
	r.Header.Set("Content-Type", "application/json")
	if key != "" {
		r.Header.Set("Idempotency-Key", key)
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

func wantResponse(t *testing.T, got *httptest.ResponseRecorder, status int, body string, replayed bool) {
	t.Helper()
	if got.Code != status || strings.TrimSpace(got.Body.String()) != body || (got.Header().Get("Idempotency-Replayed") == "true") != replayed {
		t.Errorf("got %d %q %v; want %d %q, replayed: %t", got.Code, got.Body, got.Header(), status, body, replayed)
	}
}
