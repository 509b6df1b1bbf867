package middleware

import (
	"database/sql"
	"io"
	"log/slog"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/runtime/sqlguard"
)

// This file covers how a handler's failure passes through middleware before the guard.

func TestMiddlewareRewritesErrorWithAndWithoutKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		conflict := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, "private", http.StatusConflict)
		})
		redact := interceptor(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			http.Error(w, "redacted", serve(next, r).Code)
		})
		for _, key := range []string{"", newKey()} {
			server := aroundMux(guardOn(t, newRecords(t), runtime.Config{}), redact.onFirstMutation, conflict)
			wantResponse(t, send(server, "POST /v1/namespaces", key), 409, "redacted", false)
		}
	})
}

func TestPanicResponseOmitsOutputOfUnwindingMiddleware(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		crash := http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic("halfway") })
		addFooter := interceptor(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			defer io.WriteString(w, "footer") // like closing a gzip.Writer
			next.ServeHTTP(w, r)
		})
		server := aroundMux(guardOn(t, newRecords(t), runtime.Config{}), addFooter.onFirstMutation, crash)

		got := serve(server, aliceCommits(newKey()))
		body := got.Body.String()
		if got.Code != 500 || !strings.Contains(body, runtime.TypeStateUnknown) || strings.Contains(body, "footer") {
			t.Errorf("commit returned %d %s, want only a 500 %s", got.Code, body, runtime.TypeStateUnknown)
		}
	})
}

// mappingServer has middleware that turns handler errors into status, with Retry-After. Loads fail.
func mappingServer(guard *runtime.Guard, status int, mutate echo.HandlerFunc) *echo.Echo {
	e := echo.New()
	e.Use(func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(c echo.Context) error {
			if next(c) != nil {
				c.Response().Header().Set("Retry-After", "1")
				return c.NoContent(status)
			}
			return nil
		}
	})
	echov4.Protect(e, guard)
	e.GET("/v1/*", func(c echo.Context) error { return c.NoContent(http.StatusInternalServerError) })
	e.POST("/v1/*", mutate)
	return e
}

func loseConnection(echo.Context) error { return io.ErrUnexpectedEOF }

func TestMiddlewareCannotDeclareFailedAttemptUnapplied(t *testing.T) {
	t.Parallel()
	for name, build := range map[string]func(*runtime.Guard) http.Handler{
		"an error becomes 503 with Retry-After": func(guard *runtime.Guard) http.Handler {
			return mappingServer(guard, http.StatusServiceUnavailable, loseConnection)
		},
		"a 500 becomes 400": func(guard *runtime.Guard) http.Handler {
			fail := statusHandler(http.StatusInternalServerError)
			return aroundMux(guard, replaceStatus(http.StatusBadRequest).onFirstMutation, fail)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				records := newRecords(t)
				key := newKey()
				send(build(guardOn(t, records, runtime.Config{})), "POST /v1/namespaces", key)

				if record, _ := records.Load(t.Context(), key); record == nil || record.Final() {
					t.Errorf("record = %+v, want the reservation of a lost attempt", record)
				}
			})
		})
	}
}

func TestCommitErrorMappedToTimeoutIsStateUnknown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := mappingServer(guardOn(t, newRecords(t), runtime.Config{}), http.StatusRequestTimeout, loseConnection)
		wantError(t, serve(server, aliceCommits("")), 500, runtime.TypeStateUnknown)
	})
}

// A node in two-phase mode applies a commit and fails. The table is then renamed, and the retry
// reaches a node in transactional mode, whose middleware turns the handler's error into a 404.
func TestMappedErrorDoesNotRejectCommitAfterTakeover(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dsn := "sqlite:" + filepath.Join(t.TempDir(), "keys.db") + "?_pragma=synchronous(OFF)"
		open := func(mode runtime.Mode) *runtime.Guard {
			cfg := runtime.Config{Mode: mode, Logger: slog.New(slog.DiscardHandler)}
			guard, closeGuard, err := sqlguard.Open(t.Context(), dsn, cfg)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { closeGuard() })
			return guard
		}
		key := newKey()
		serve(mappingServer(open(runtime.ModeTwoPhase), 500, loseConnection), aliceCommits(key))

		missing := func(echo.Context) error { return sql.ErrNoRows }
		second := mappingServer(open(runtime.ModeTransactional), http.StatusNotFound, missing)
		second.GET(tableURL, missing)
		wantResponse(t, serve(second, aliceCommits(key)), 500, echoFailure, false)
	})
}

func TestMiddlewareRollsBackWithoutStore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &stagingCatalog{committed: emptyTable, afterChange: func() error { return io.ErrClosedPipe }}
		server := transactingEcho4(guardOn(t, nil, runtime.Config{}), c)

		wantResponse(t, serve(server, aliceCommits("")), 500, echoFailure, false)
		if c.commits != 0 {
			t.Errorf("the middleware committed %d times, want 0", c.commits)
		}
	})
}

func TestMiddlewareRollsBackWhenHandlerRespondsAndReturnsError(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &stagingCatalog{committed: emptyTable}
		e := transactingEcho4(guardOn(t, newRecords(t), runtime.Config{}), c).(*echo.Echo)
		e.POST("/v1/*", func(ctx echo.Context) error {
			c.staged = tableWithFirstAppend
			ctx.String(http.StatusInternalServerError, "halfway")
			return io.ErrClosedPipe
		})

		wantResponse(t, serve(e, aliceCommits(newKey())), 500, "halfway", false)
		if c.commits != 0 {
			t.Errorf("the middleware committed %d times, want 0", c.commits)
		}
	})
}

// The commit uses the last of the caller's quota, so the rate limiter rejects the guard's load.
func TestFailedCommitIsFoundDespiteRateLimit(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ fromHandler, fromMiddleware int }{
		"the handler returns 503":       {fromHandler: 503, fromMiddleware: 503},
		"middleware turns 500 into 502": {fromHandler: 500, fromMiddleware: 502},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				before := func(next http.Handler) http.Handler {
					return throttleLoads(replaceStatus(test.fromMiddleware).onFirstMutation(next))
				}
				catalog := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if r.Method == http.MethodPost {
						w.WriteHeader(test.fromHandler)
						return
					}
					io.WriteString(w, tableWithFirstAppend)
				})
				server := aroundMux(guardOn(t, newRecords(t), runtime.Config{}), before, catalog)

				wantResponse(t, serve(server, aliceCommits(newKey())), 200, tableWithFirstAppend, false)
			})
		})
	}
}

var throttleLoads = checkWith(func(r *http.Request) int {
	if r.Method == http.MethodGet {
		return http.StatusTooManyRequests
	}
	return 0
})

func TestGeneratedHandlerAbortsConnectionInsideProtect(t *testing.T) {
	t.Parallel()
	guard := guardOn(t, newRecords(t), runtime.Config{})
	abort := func(http.ResponseWriter, *http.Request) error { panic(http.ErrAbortHandler) }
	server := runtime.Protect(jobHandler(guard, abort), guard, jobOperation)

	if got := panicOf(func() { send(server, startJob, newKey()) }); got != http.ErrAbortHandler.Error() {
		t.Errorf("the request panicked with %s, want %v", got, http.ErrAbortHandler)
	}
}
