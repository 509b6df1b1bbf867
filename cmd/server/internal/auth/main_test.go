package auth_test

import (
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/labstack/echo/v4"
	"go.uber.org/goleak"

	"github.com/onceberg/onceberg/cmd/server/internal/auth"
	"github.com/onceberg/onceberg/cmd/server/internal/settings"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/echov4"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// clock is a fake clock that moves only when a test calls advance.
type clock struct {
	mu sync.Mutex
	at time.Time
}

func newClock() *clock { return &clock{at: time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)} }

func (c *clock) now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.at
}

func (c *clock) advance(by time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.at = c.at.Add(by)
}

// writeFile writes a temporary file and returns its path.
func writeFile(t testing.TB, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	overwrite(t, path, content)
	return path
}

func overwrite(t testing.TB, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

// testServer responds to authenticated requests with their principal.
type testServer struct {
	t testing.TB
	*auth.Auth
	handler http.Handler
}

// open returns a test server with the given settings.
func open(t testing.TB, s settings.Auth, now func() time.Time) testServer {
	t.Helper()
	a, err := auth.Open(s, now, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return newTestServer(t, a)
}

func newTestServer(t testing.TB, a *auth.Auth) testServer {
	t.Cleanup(a.Close)
	e := echo.New()
	e.HTTPErrorHandler = echov4.HandleError
	e.GET("/", func(c echo.Context) error {
		return c.String(http.StatusOK, runtime.Principal(c.Request().Context()))
	}, a.Authenticate)
	return testServer{t, a, e}
}

// request sends a request and returns the status, and the principal or the error message.
func (sv testServer) request(token string) (status int, text string, header http.Header) {
	sv.t.Helper()
	r := httptest.NewRequest(http.MethodGet, "/", nil)
	r.Header.Set("Authorization", "Bearer "+token)
	w := httptest.NewRecorder()
	sv.handler.ServeHTTP(w, r)
	text = w.Body.String()
	if token != "" && strings.Contains(text, token) {
		sv.t.Errorf("the response contains the token: %s", text)
	}
	if w.Code != http.StatusOK {
		var body struct{ Error struct{ Message string } }
		if err := json.Unmarshal(w.Body.Bytes(), &body); err != nil {
			sv.t.Errorf("decode response %s: %v", text, err)
		}
		text = body.Error.Message
	}
	return w.Code, text, w.Header()
}
