package middleware

import (
	"errors"
	"io"
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store"
)

func statusHandler(status int) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }
}

var htmlHandler = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "text/html")
	io.WriteString(w, "<html>")
})

// The page may be a login page, so the guard rolls the drop back.
func TestUncheckedPageInTransactionIsNotReportedAsApplied(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		mux := muxOf(statusHandler(500))
		mux.Handle("DELETE "+tableURL, htmlHandler)
		server := runtime.Protect(mux, newGuard(t, runtime.Config{Mode: runtime.ModeTransactional}))
		if got := send(server, "DELETE "+tableURL, newKey()); got.Code != 503 {
			t.Errorf("drop returned %d %s, want 503", got.Code, got.Body)
		}
	})
}

// For non-Iceberg APIs the guard must run after authentication, so the rejection is the handler's.
func TestNonIcebergAPIReplaysRejectionThatIgnoredBody(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		guard := newGuard(t, runtime.Config{Mode: runtime.ModeTransactional})
		server := runtime.Middleware(guard, shopOperations("POST", "/orders"))(statusHandler(412))
		wantResponse(t, send(server, "POST /orders", "V1StGXR8Z5jdHi6B"), 412, "", false)
		wantResponse(t, send(server, "POST /orders", "V1StGXR8Z5jdHi6B"), 412, "", true)
	})
}

// Alice sends no credentials, because the server identifies her by her connection.
func TestPrincipalDoesNotVouchForAnonymousCallers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		check := checkWith(func(r *http.Request) int {
			if runtime.Principal(r.Context()) == "" {
				return http.StatusBadRequest
			}
			return 0
		})
		records := newRecords(t)
		server := runtime.Protect(muxOf(check(&stubCatalog{})), guardOn(t, records, runtime.Config{}))
		alice := runtime.WithPrincipal(t.Context(), "alice")
		wantResponse(t, serve(server, newRequest(purge, newKey(), nil).WithContext(alice)), 204, "", false)

		key := newKey()
		wantResponse(t, send(server, purge, key), 400, "", false)
		if _, err := records.Load(t.Context(), key); !errors.Is(err, store.ErrNotFound) {
			t.Errorf("Load error = %v, want ErrNotFound", err)
		}
	})
}

// Echo's KeyAuth, among others, answers a missing token with 400.
func TestLoginDoesNotVouchForAnonymousCallers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const login = "POST /v1/oauth/tokens"
		mux := muxOf(onlyAlice(400)(&stubCatalog{}))
		mux.HandleFunc(login, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "{}") })
		server := runtime.Protect(mux, newGuard(t, runtime.Config{Mode: runtime.ModeTransactional}))
		wantResponse(t, send(server, login, ""), 200, "{}", false)

		key := newKey()
		wantResponse(t, send(server, purge, key), 400, "", false)
		wantResponse(t, send(server, purge, key, "Authorization", "alice"), 204, "", false)
	})
}

func TestKeyedOperationWithOAuthErrorsIsNotALogin(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		op := keyed(http.MethodPost, "/v1/jobs", http.StatusCreated, nil)
		op.OAuthErrors = true
		server := runtime.Protect(onlyAlice(302)(statusHandler(201)), guardOn(t, newRecords(t), runtime.Config{}), op)
		key := newKey()
		wantResponse(t, send(server, startJob, key, "Authorization", "expired"), 302, "", false)
		wantResponse(t, send(server, startJob, key, "Authorization", "alice"), 201, "", false)
	})
}

// The guard skips the load before a drop only for callers who have yet to be authenticated.
func TestDropWithPrincipalLoadsTableDespiteSingleUseTokens(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		requests := map[string]int{} // by principal
		singleUse := checkWith(func(r *http.Request) int {
			name := runtime.Principal(r.Context())
			requests[name]++
			if name == "" && requests[name] > 1 {
				return http.StatusUnauthorized
			}
			return 0
		})
		server := runtime.Protect(muxOf(singleUse(&stubCatalog{})), guardOn(t, newRecords(t), runtime.Config{}))
		if got := send(server, purge, newKey(), "Authorization", "once"); got.Code != 503 {
			t.Fatalf("drop with a single-use token returned %d, want 503", got.Code)
		}

		send(authenticate(server), purge, newKey(), "Authorization", "alice-1")
		if got := requests["alice"]; got != 2 {
			t.Errorf("server saw %d requests from Alice, want a load and a drop", got)
		}
	})
}

// An operation without a rule may succeed with a redirect, so the status alone proves nothing.
func TestLoginRedirectIsNotStoredAsSuccess(t *testing.T) {
	t.Parallel()
	for _, mode := range []runtime.Mode{runtime.ModeTwoPhase, runtime.ModeTransactional} {
		t.Run(string(mode), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				login := checkWith(func(r *http.Request) int {
					if r.Header.Get("Authorization") == "expired" {
						return http.StatusFound
					}
					return 0
				})
				operations := append(runtime.IcebergOperations(), keyed("POST", "/v1/compact", 204, nil))
				guard := newGuard(t, runtime.Config{Mode: mode})
				server := runtime.Protect(login(muxOf(statusHandler(204))), guard, operations...)
				key := newKey()
				wantResponse(t, send(server, "POST /v1/compact", key, "Authorization", "expired"), 302, "", false)
				wantResponse(t, send(server, "POST /v1/compact", key, "Authorization", "valid"), 204, "", false)
			})
		})
	}
}

// The session ends before the guard's subrequest, which is therefore sent to the login page.
func TestRedirectIsStoredUnlessItLeadsToLogin(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		location   string
		wantRecord bool
	}{
		"the handler redirects to its result": {location: "/jobs/1", wantRecord: true},
		"the session had already ended":       {location: "/login?next=jobs"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				mux := http.NewServeMux()
				mux.Handle(startJob, http.RedirectHandler(test.location, http.StatusSeeOther))
				mux.Handle("GET /", http.RedirectHandler("/login?next=namespaces", http.StatusFound))
				records := newRecords(t)
				server := runtime.Protect(mux, guardOn(t, records, runtime.Config{}), jobOperation)
				key := newKey()
				wantResponse(t, send(server, startJob, key), 303, "", false)

				if _, err := records.Load(t.Context(), key); (err == nil) != test.wantRecord {
					t.Errorf("Load error = %v, want a record = %t", err, test.wantRecord)
				}
			})
		})
	}
}
