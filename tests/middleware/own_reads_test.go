package middleware

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/labstack/echo/v4"
	"github.com/labstack/echo/v4/middleware"
	echo5 "github.com/labstack/echo/v5"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/runtime/echov5"
)

// Each request of the client has one slot of a quota, or one token that is valid once.
func TestSubrequestsDoNotSpendCallerQuotaOrToken(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, p := range positions {
			for _, rejection := range []int{http.StatusTooManyRequests, http.StatusUnauthorized} {
				var log strings.Builder
				catalog, key, isUsed := &stubCatalog{}, newKey(), false
				server := p.build(loggedGuard(t, nil, &log), checkWith(func(*http.Request) int {
					if isUsed {
						return rejection
					}
					isUsed = true
					return 0
				}), catalog)
				send(server, "GET /v1/config", "") // as each client does first
				var statuses []int
				for len(statuses) < 2 && !slices.Contains(statuses, 204) {
					isUsed = false
					token := fmt.Sprint("token-", len(statuses)*(rejection%429))
					statuses = append(statuses, send(server, "DELETE "+tableURL, key, "Authorization", token).Code)
				}
				hasWarned := strings.Contains(log.String(), "runtime.Middleware(guard")
				if statuses[len(statuses)-1] != 204 || statuses[0] == 401 || hasWarned == p.isAfter || p.isAfter && len(statuses) > 1 {
					t.Errorf("%s, rejection status %d: got statuses %v, want a final 204, no initial 401, and a retry or warning only if the guard precedes authentication; log: %s",
						p.name, rejection, statuses, &log)
				}
				if isUsed = false; p.isAfter {
					wantResponse(t, send(server, "DELETE "+tableURL, key, "Authorization", "token-0"), 204, "", true)
				}
			}
		}
	})
}

func TestSubrequestsAreMarked(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, p := range positions {
			var seen []string
			server := p.build(guardOn(t, newRecords(t), runtime.Config{}), onlyAlice(401), http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				seen = append(seen, fmt.Sprint(r.Method, " ", runtime.IsGuardRequest(r.Context())))
				(&stubCatalog{}).ServeHTTP(w, r)
			}))
			send(server, "DELETE "+tableURL, newKey(), "Authorization", "alice")
			send(server, "GET "+tableURL, "", "Authorization", "alice", "Cache-Control", "no-cache")
			if want := []string{"GET true", "DELETE false", "GET false"}; !slices.Equal(seen, want) {
				t.Errorf("%s: got %q, want %q", p.name, seen, want)
			}
		}
	})
}

func TestRateLimiterCanSkipSubrequests(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e := echo.New()
		echov4.Protect(e, guardOn(t, newRecords(t), runtime.Config{}))
		e.Use(middleware.RateLimiterWithConfig(middleware.RateLimiterConfig{
			Store:   middleware.NewRateLimiterMemoryStore(1),
			Skipper: func(c echo.Context) bool { return runtime.IsGuardRequest(c.Request().Context()) },
		}))
		e.Any("/v1/*", echo.WrapHandler(&stubCatalog{}))
		wantResponse(t, send(e, "DELETE "+tableURL, newKey()), 204, "", false)
		if got := send(e, "GET "+tableURL, ""); got.Code != http.StatusTooManyRequests {
			t.Errorf("the client's second request returned %d, want 429", got.Code)
		}
	})
}

type teamContext struct{ echo.Context }

// A subrequest skips the middleware before the guard, but its handler needs the values that this
// middleware put in Echo's context.
func TestSubrequestsKeepEchoContextValues(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var servers []http.Handler
		for _, hasOwnType := range []bool{false, true} {
			e := echo.New()
			e.Use(func(next echo.HandlerFunc) echo.HandlerFunc {
				return func(c echo.Context) error {
					if c.Set("user", "alice"); hasOwnType {
						c = teamContext{c}
					}
					return next(c)
				}
			})
			echov4.Protect(e, guardOn(t, newRecords(t), runtime.Config{}))
			e.Any("/v1/namespaces/:namespace/tables/:table", func(c echo.Context) error {
				if hasOwnType {
					c = c.(teamContext)
				}
				return c.String(200, tableJSON(c.Param("table"), c.Get("user").(string)))
			})
			servers = append(servers, e)
		}
		e := echo5.New()
		e.Use(func(next echo5.HandlerFunc) echo5.HandlerFunc {
			return func(c *echo5.Context) error { c.Set("user", "alice"); return next(c) }
		})
		echov5.Protect(e, guardOn(t, newRecords(t), runtime.Config{}))
		e.Any("/v1/namespaces/:namespace/tables/:table", func(c *echo5.Context) error {
			return c.String(200, tableJSON(c.Param("table"), c.Get("user").(string)))
		})
		for _, server := range append(servers, e) {
			key := newKey()
			send(server, updateTable, key, "Authorization", "first")
			wantResponse(t, send(server, updateTable, key, "Authorization", "renewed"), 200, tableJSON("t", "alice"), true)
		}
	})
}

func TestGuardResponsesPassThroughMiddleware(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e, key := echo.New(), newKey()
		var logged []string
		e.Use(func(next echo.HandlerFunc) echo.HandlerFunc {
			return func(c echo.Context) error {
				err := next(c)
				logged = append(logged, fmt.Sprint(c.Request().Method, " ", c.Response().Status))
				return err
			}
		}, middleware.CORS(), echo.WrapMiddleware(onlyAlice(401)))
		echov4.Protect(e, guardOn(t, newRecords(t), runtime.Config{}))
		e.Any("/v1/*", echo.WrapHandler(&stubCatalog{}))
		for _, c := range []struct {
			request, token string
			want           int
		}{{updateTable, "alice", 200}, {updateTable, "alice", 200}, {createTable, "alice", 422}, {updateTable, "expired", 500}} {
			got := send(e, c.request, key, "Authorization", c.token, "Origin", "http://ui.test")
			if got.Code != c.want || got.Header().Get("Access-Control-Allow-Origin") == "" {
				t.Errorf("case %+v returned %d %v, want %d with a CORS header", c, got.Code, got.Header(), c.want)
			}
			if c.want == 500 {
				wantError(t, got, 500, runtime.TypeStateUnknown)
			}
		}
		// The outer layer replaces the refusal after the log has seen it.
		if want := []string{"POST 200", "POST 200", "POST 422", "POST 401"}; !slices.Equal(logged, want) {
			t.Errorf("the log has %q, want %q", logged, want)
		}
	})
}

// A middleware before the guard turns the errors of all handlers into responses.
func TestMiddlewareMapsCommitErrors(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const missing = `{"error":{"type":"NoSuchTableException"}}`
		table, failure := "", error(nil)
		e := echo.New()
		e.Use(func(next echo.HandlerFunc) echo.HandlerFunc {
			return func(c echo.Context) error {
				switch err := next(c); {
				case errors.Is(err, io.EOF):
					return c.String(404, missing)
				case errors.Is(err, io.ErrShortWrite):
					return c.String(409, "conflict")
				default:
					return err
				}
			}
		})
		echov4.Protect(e, guardOn(t, newRecords(t), runtime.Config{}))
		e.POST(tableURL, func(echo.Context) error { return failure })
		e.GET(tableURL, func(c echo.Context) error {
			if table == "" {
				return io.EOF
			}
			return c.String(200, table)
		})
		for _, key := range []string{newKey(), ""} {
			table, failure = "", io.EOF
			wantResponse(t, send(withBody(e, firstAppend), updateTable, key), 404, missing, false)
			wantResponse(t, send(withBody(e, firstAppend), updateTable, key), 404, missing, key != "")
		}
		table, failure = tableJSON("a", ""), io.ErrShortWrite
		wantResponse(t, send(withBody(e, firstAppend), updateTable, newKey()), 409, "conflict", false)
		table = tableWithFirstAppend
		if got := send(withBody(e, firstAppend), updateTable, ""); got.Code != 200 {
			t.Errorf("retry of an applied commit returned %d %s, want 200", got.Code, got.Body)
		}
	})
}

// The application has added Middleware to its group too late, so the routes lack it.
func TestProtectTakesOverFromMissingMiddleware(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		e, guard, catalog, key := echo.New(), loggedGuard(t, nil, &log), &stubCatalog{}, newKey()
		group := e.Group("/v1")
		group.POST("/namespaces/n/tables/t", echo.WrapHandler(catalog))
		group.Use(echov4.Middleware(guard, runtime.IcebergOperations()))
		echov4.Protect(e, guard)
		send(e, updateTable, newKey())
		send(e, updateTable, key)
		if got := send(e, updateTable, key); got.Header().Get("Idempotency-Replayed") != "true" || !strings.Contains(log.String(), "add Middleware to all routes") {
			t.Errorf("retry returned %d %v, want a replay and logged advice to add Middleware; log: %s", got.Code, got.Header(), &log)
		}
	})
}
