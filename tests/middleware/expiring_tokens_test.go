package middleware

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/runtime"
)

// expiringAt is a remote auth check that rejects every token after expiry.
func expiringAt(expiry *time.Time) middlewareFunc {
	return remoteCheck(300*time.Millisecond, func(*http.Request) int {
		if time.Now().After(*expiry) {
			return http.StatusUnauthorized
		}
		return 0
	})
}

// Another node may have applied the commit. The token expires between the repetition and the guard's load.
func TestConflictIsNotConfirmedWithAnExpiredToken(t *testing.T) {
	for agent, hasEarlierRead := range map[string]bool{"duckdb/v1.5.5(linux_amd64)": false, "PyIceberg/0.12.0": true} {
		synctest.Test(t, func(t *testing.T) {
			var log strings.Builder
			catalog, expiry := &stubCatalog{}, time.Now().Add(time.Hour)
			server := onGroup(loggedGuard(t, nil, &log), expiringAt(&expiry), http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodPost {
					w.WriteHeader(http.StatusConflict)
					return
				}
				catalog.ServeHTTP(w, r)
			}))
			send(server, "GET "+tableURL, "", "Authorization", "alice")
			if hasEarlierRead {
				send(server, "DELETE "+tableURL, newKey(), "Authorization", "bob")
			}
			expiry = time.Now().Add(400 * time.Millisecond)
			got := serve(server, newRequest(updateTable, "", []byte(firstAppend), "Authorization", "alice", "User-Agent", agent))
			wantError(t, got, 503, "ServiceUnavailableException")
		})
	}
}

// Conflicts are routine, so confirming one must not use the quota that the client needs to rebase.
func TestOrdinaryConflictIsAuthenticatedOnce(t *testing.T) {
	t.Parallel()
	const table = `{"metadata-location":"m.json","metadata":{"format-version":2,"table-uuid":"a",
		"last-sequence-number":1,"current-snapshot-id":8,"refs":{"main":{"type":"branch","snapshot-id":8}},
		"snapshots":[{"snapshot-id":8,"sequence-number":1}]}}`
	for name, conflict := range map[string]echo.HandlerFunc{
		"the handler writes 409":   func(c echo.Context) error { return c.NoContent(409) },
		"middleware maps an error": func(echo.Context) error { return errors.New("stale table") },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				checks := 0
				e := mappingServer(guardOn(t, newRecords(t), runtime.Config{}), 409, conflict)
				e.GET("/v1/*", func(c echo.Context) error { return c.JSONBlob(200, []byte(table)) })
				e.Pre(echo.WrapMiddleware(checkWith(func(*http.Request) int {
					checks++
					return 0
				})))
				if got := serve(e, aliceCommits(newKey())); got.Code != 409 || checks != 1 {
					t.Errorf("commit returned %d after %d token checks, want 409 after 1", got.Code, checks)
				}
			})
		})
	}
}

func TestExpiredTokenIsNotMistakenForSingleUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		key, expiry := newKey(), time.Now().Add(time.Hour)
		server := onGroup(loggedGuard(t, nil, &log), expiringAt(&expiry), &stubCatalog{})
		serve(server, aliceCommits(key))
		if got := serve(server, aliceCommits(key)); got.Code != 200 {
			t.Fatalf("replay returned %d, want 200", got.Code)
		}
		expiry = time.Now().Add(400 * time.Millisecond)
		wantError(t, serve(server, aliceCommits(key)), 500, "CommitStateUnknownException")
		if strings.Contains(log.String(), "consume clients' quotas") {
			t.Errorf("log = %s, want no quota warning", &log)
		}
	})
}
