package middleware

import (
	"encoding/binary"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"
	echo4 "github.com/labstack/echo/v4"
	echo5 "github.com/labstack/echo/v5"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/runtime/echov5"
	"github.com/onceberg/onceberg/runtime/sqlguard"
)

// A router builds a server with the middleware and a catch-all handler. The server's own error
// handler responds with 409 and the error text.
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
	cfg.SealKey = make([]byte, 32)
	guard, closeGuard, err := sqlguard.Open(t.Context(), "sqlite:"+filepath.Join(t.TempDir(), "keys.db")+"?_pragma=synchronous(OFF)", cfg)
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

// forEachServer runs a test with each router and mode, on synctest's fake clock.
func forEachServer(t *testing.T, cfg runtime.Config, test func(*testing.T, wrapper)) {
	t.Parallel()
	for _, cfg.Mode = range []runtime.Mode{runtime.ModeTwoPhase, runtime.ModeTransactional} {
		for name, router := range routers {
			t.Run(name+" "+string(cfg.Mode), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					guard := newGuard(t, cfg)
					test(t, func(h runtime.Handler) http.Handler { return router(guard, h) })
				})
			})
		}
	}
}

// newKey returns a key for the current time. uuid.NewV7 is monotonic, so it wouldn't follow
// synctest's clock.
func newKey() string {
	key := uuid.Must(uuid.NewV7())
	copy(key[:], binary.BigEndian.AppendUint64(nil, uint64(time.Now().UnixMilli()))[2:])
	return key.String()
}

const requestBody = `{"namespace": ["sales"]}`

// send sends a request such as "GET /v1/config". headers is a list of alternating names and values.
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

// wantError checks the status and type of a deliberate guard error. The response to a panic or an
// unexpected error can have the same status and type, so its message fails the check.
func wantError(t *testing.T, got *httptest.ResponseRecorder, status int, typ string) {
	t.Helper()
	var body struct {
		Error struct{ Message, Type string }
	}
	err := json.Unmarshal(got.Body.Bytes(), &body)
	if err != nil || got.Code != status || body.Error.Type != typ || body.Error.Message == "Internal server error" {
		t.Errorf("got %d %s, want %d %s", got.Code, got.Body, status, typ)
	}
}
