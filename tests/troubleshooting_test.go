package tests

import (
	"database/sql"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/sqlguard"
)

const troubleshootingPage = "docs/troubleshooting.md"

// TestTroubleshootingQueries checks that each query of the page finds the record of the page's commit.
func TestTroubleshootingQueries(t *testing.T) {
	t.Parallel()
	page, file := repositoryFiles(t)[troubleshootingPage], filepath.Join(t.TempDir(), "records.db")
	guard, closeGuard, err := sqlguard.Open(t.Context(), "sqlite:"+file, runtime.Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer closeGuard()
	server := runtime.Protect(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.Write([]byte("{}"))
	}), guard)
	request := httptest.NewRequest(http.MethodPost, "/v1/namespaces/sales/tables/orders", strings.NewReader(`{"requirements":[],"updates":[]}`))
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Idempotency-Key", regexp.MustCompile(`key=([\w-]{36})`).FindStringSubmatch(page)[1])
	response := httptest.NewRecorder()
	if server.ServeHTTP(response, request); response.Code != http.StatusOK {
		t.Fatalf("status %d: %s", response.Code, response.Body)
	}

	db, err := sql.Open("sqlite", file)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	count := 0
	for _, block := range codeBlock.FindAllStringSubmatch(page, -1) {
		if block[1] != "sql" {
			continue
		}
		count++
		var status int
		query := "SELECT http_status FROM (" + strings.TrimSuffix(block[2], ";\n") + ")"
		if err := db.QueryRowContext(t.Context(), query).Scan(&status); err != nil || status != http.StatusOK {
			t.Errorf("status %d, error %v from\n%s", status, err, block[2])
		}
	}
	if count == 0 {
		t.Error("the page has no queries")
	}
}

// TestTroubleshootingReason checks that the response and the log have the reason of a refusal, but never the token.
func TestTroubleshootingReason(t *testing.T) {
	t.Parallel()
	const token = "token-of-alice"
	text := func(body string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { http.Error(w, body, http.StatusUnauthorized) }
	}
	for name, test := range map[string]struct {
		refuse http.HandlerFunc
		want   string
	}{
		"text":          {text("Bearer token expired"), "Bearer token expired"},
		"has the token": {text("unknown: " + token), "401 Unauthorized"},
		"two lines":     {text("a\nb"), "401 Unauthorized"},
		"no body":       {func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(401) }, "401 Unauthorized"},
		"WriteError": {func(w http.ResponseWriter, r *http.Request) {
			runtime.WriteError(w, r, runtime.Errorf(401, "", "Unknown token"))
		}, "Unknown token"},
		"flush before the body": {func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(401)
			http.NewResponseController(w).Flush()
			io.WriteString(w, "late")
		}, "401 Unauthorized"},
	} {
		for _, hasMiddleware := range []bool{true, false} {
			for _, size := range []int{0, 32 << 10} { // without Middleware, the guard screens a large request
				var log strings.Builder
				guard, closeGuard, err := sqlguard.Open(t.Context(), "sqlite:"+filepath.Join(t.TempDir(), "keys.db")+"?_pragma=synchronous(OFF)",
					runtime.Config{Logger: slog.New(slog.NewTextHandler(&log, nil))})
				if err != nil {
					t.Fatal(err)
				}
				var inner http.Handler = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
					w.Header().Set("Content-Type", "application/json")
					io.WriteString(w, "{}")
				})
				if hasMiddleware {
					inner = runtime.Middleware(guard, runtime.IcebergOperations())(inner)
				}
				server := runtime.Protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if r.Header.Get("Authorization") == "Bearer valid" {
						inner.ServeHTTP(w, r)
					} else {
						test.refuse(w, r)
					}
				}), guard)
				var response *httptest.ResponseRecorder
				for _, sent := range []string{"valid", token} {
					body := strings.NewReader(`{"requirements":[],"updates":[]}` + strings.Repeat(" ", size))
					request := httptest.NewRequest(http.MethodPost, "/v1/namespaces/sales/tables/orders", body)
					request.Header = http.Header{
						"Content-Type": {"application/json"}, "Authorization": {"Bearer " + sent},
						"Idempotency-Key": {"00000000-0000-7000-8000-000000000001"},
					}
					response = httptest.NewRecorder()
					server.ServeHTTP(response, request)
				}
				closeGuard()
				want := "may have been applied: " + test.want + `"`
				if response.Code != 500 || !strings.Contains(response.Body.String(), want) || !strings.Contains(log.String(), want) || strings.Contains(log.String(), token) {
					t.Errorf("%s, Middleware %t, size %d: got %d %s, and the log\n%s", name, hasMiddleware, size, response.Code, response.Body, &log)
				}
			}
		}
	}
}
