package middleware

import (
	"context"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	echo4 "github.com/labstack/echo/v4"
	"github.com/labstack/echo/v4/middleware"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/echov4"
)

func TestProtectWarnsAboutIgnoredKey(t *testing.T) {
	t.Parallel()
	own := &runtime.Operation{ID: "own", Method: "POST", Path: "/v1/own", Status: 200, Idempotent: true, KeyHeader: "Idempotency-Key"}
	for _, name := range []string{"http", "echo", "authorize"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var log strings.Builder
				cfg := runtime.Config{Logger: slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))}
				if name == "authorize" {
					cfg.Authorize = func(context.Context, *runtime.Request) error { return nil }
				}
				guard, runs := newGuard(t, cfg), 0
				e := echo4.New()
				e.Pre(middleware.Rewrite(map[string]string{"/alias": "/v1/own"}))
				e.Use(echo4.WrapMiddleware(authenticate))
				e.POST(own.Path, echo4.WrapHandler(guard.Handler(own, own.Path, succeed)))
				e.Any("/*", func(c echo4.Context) error {
					runs++
					return c.NoContent(http.StatusNoContent)
				})
				var server http.Handler = e
				if name == "http" {
					server = runtime.Protect(e, guard)
				} else {
					echov4.Protect(e, guard)
				}

				const unknown = "/v1/namespaces/n/private?token=private"
				send(server, "POST "+unknown, "", "Authorization", "alice-1")
				for _, request := range []string{"GET " + unknown, "POST /v1/namespaces", "POST " + tableURL + "/metrics", "POST /v1/own", "POST /alias"} {
					if got := send(server, request, newKey(), "Authorization", "alice-1"); got.Code/100 != 2 {
						t.Errorf("%s returned %d %s, want 2xx", request, got.Code, got.Body)
					}
				}
				send(server, "POST /v1/own", newKey()) // refused before its handler
				if log.Len() > 0 {
					t.Fatalf("log = %s, want it empty because no key was ignored", &log)
				}

				key, before := newKey(), runs
				for range 2 {
					wantResponse(t, send(server, "POST "+unknown, key, "Authorization", "alice-1"), http.StatusNoContent, "", false)
				}
				text := log.String()
				if runs != before+2 || strings.Count(text, "\n") != 1 || !strings.Contains(text, "pass its Operations to Protect") {
					t.Errorf("the handler ran %d times, want 2 with a single warning; log: %s", runs-before, text)
				}
				if strings.Contains(text, "private") || strings.Contains(text, key) {
					t.Errorf("the log leaks the URL or the key: %s", text)
				}
			})
		})
	}
}

// The record has the rewritten path, while the outer layer sees the one that the client sent.
func TestRejectedRetryOnRewrittenPathIsUnknown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e := echo4.New()
		e.Pre(middleware.Rewrite(map[string]string{"^/v1/*": "/catalog/v1/$1"}))
		e.Use(echo4.WrapMiddleware(onlyAlice(401)))
		echov4.Protect(e, guardOn(t, newRecords(t), runtime.Config{}))
		e.Any("/catalog/v1/*", echo4.WrapHandler(&stubCatalog{}))
		key := newKey()
		if got := serve(e, newRequest(updateTable, key, []byte(keylessAppend), "Authorization", "alice")); got.Code != 200 {
			t.Fatalf("commit returned %d %s, want 200", got.Code, got.Body)
		}

		retry := serve(e, newRequest(updateTable, key, []byte(keylessAppend), "Authorization", "expired"))
		wantError(t, retry, 500, runtime.TypeStateUnknown)
	})
}

// A guard before authentication tolerates another principal's record, but not another table's.
func TestKeyReusedForAnotherTableIsRejected(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := runtime.Protect(onlyAlice(401)(&stubCatalog{}), guardOn(t, newRecords(t), runtime.Config{}))
		key := newKey()
		serve(server, aliceCommits(key))

		for _, other := range []string{updateTable + "2", "POST /other-catalog" + tableURL} {
			got := serve(server, newRequest(other, key, []byte(firstAppend), "Authorization", "alice"))
			wantError(t, got, 422, runtime.TypeKeyReused)
		}
	})
}
