package middleware

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/labstack/echo/v4"
	echo5 "github.com/labstack/echo/v5"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/runtime/echov5"
)

// This file covers transaction middleware behavior that the fault matrix doesn't model.

// The middleware commits unless the handler panics.
func TestPanicReachesMiddleware(t *testing.T) {
	t.Parallel()
	errHalfway := errors.New("failed halfway")
	for name, test := range map[string]struct {
		hasKey    bool
		value     error
		wantAbort bool // net/http must get the panic, so that it closes the connection
	}{
		"a keyed commit panics":   {hasKey: true, value: errHalfway},
		"a keyless commit panics": {value: errHalfway},
		"a keyed commit aborts":   {hasKey: true, value: http.ErrAbortHandler, wantAbort: true},
		"a keyless commit aborts": {value: http.ErrAbortHandler, wantAbort: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				catalog := &stagingCatalog{committed: emptyTable, afterChange: func() error { panic(test.value) }}
				guard := guardOn(t, newRecords(t), runtime.Config{})
				build := transactingHTTP(false, respondWith(500))
				server := withBody(build(guard, catalog), firstAppend)
				key := ""
				if test.hasKey {
					key = newKey()
				}

				var response *httptest.ResponseRecorder
				escaped := panicOf(func() { response = send(server, updateTable, key) })

				if catalog.runs != 1 || catalog.commits != 0 {
					t.Errorf("got %d runs and %d commits, want 1 run and no commit", catalog.runs, catalog.commits)
				}
				if test.wantAbort {
					if escaped != http.ErrAbortHandler.Error() {
						t.Errorf("server panicked with %q, want %q", escaped, http.ErrAbortHandler)
					}
					return
				}
				if response == nil {
					t.Fatalf("server panicked with %q, want a response", escaped)
				}
				if response.Code != 500 || !strings.Contains(response.Body.String(), runtime.TypeStateUnknown) {
					t.Errorf("got %d %s, want 500 %s", response.Code, response.Body, runtime.TypeStateUnknown)
				}
			})
		})
	}
}

// The middleware runs the transaction again after a serialization failure.
func TestMiddlewareRetriesTransaction(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"key", "keyless, then a refusal"} {
		synctest.Test(t, func(t *testing.T) {
			guard, c, errSerial := guardOn(t, newRecords(t), runtime.Config{}), &stagingCatalog{committed: emptyTable}, errors.New("40001")
			c.afterChange = func() error {
				if c.runs == 1 {
					c.staged = c.committed
					return errSerial
				} else if mode != "key" {
					return echo.NewHTTPError(400)
				}
				return nil
			}
			e := echo.New()
			e.Use(func(next echo.HandlerFunc) echo.HandlerFunc {
				return func(ctx echo.Context) (err error) {
					body, _ := io.ReadAll(ctx.Request().Body)
					for range 3 {
						ctx.Request().Body = httptest.NewRequest("POST", "/", bytes.NewReader(body)).Body
						if err = c.transact(func() error { return next(ctx) }); !errors.Is(err, errSerial) {
							break
						}
					}
					return err
				}
			})
			echov4.Protect(e, guard)
			e.Any("/v1/*", func(ctx echo.Context) error { return c.handle(ctx.Response(), ctx.Request()) })
			key, want, commits, start := "", 400, 0, time.Now()
			if mode == "key" {
				key, want, commits = newKey(), 200, 1
			}
			got := serve(e, newRequest(updateTable, key, []byte(firstAppend)))
			if got.Code != want || c.commits != commits {
				t.Errorf("%s: commit returned %d after %v, %d runs and %d commits, want %d and %d commits; body: %.150s",
					mode, got.Code, time.Since(start), c.runs, c.commits, want, commits, got.Body)
			}
		})
	}
}

// slowDatabase puts a transaction in each request's context. Ending one that has written takes 2 s.
type slowDatabase struct {
	mu            sync.Mutex
	table         string
	runs, commits int
	failsCommit   bool
}

type slowTransaction struct {
	table       string
	wrote, done atomic.Bool
}

type slowTransactionKey struct{}

func (d *slowDatabase) server(guard *runtime.Guard, limit func(*http.Request) bool) http.Handler {
	inner := runtime.Middleware(guard, runtime.IcebergOperations())(muxOf(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		tx := r.Context().Value(slowTransactionKey{}).(*slowTransaction)
		if tx.done.Load() {
			w.WriteHeader(500)
			return
		}
		if r.Method != "GET" {
			d.mu.Lock()
			d.runs++
			first := d.runs == 1
			d.mu.Unlock()
			if first {
				<-time.After(6 * time.Second)
			}
			tx.table = tableWithFirstAppend
			tx.wrote.Store(true)
		}
		w.Header().Set("Content-Type", "application/json")
		io.WriteString(w, tx.table)
	})))
	return runtime.Protect(http.TimeoutHandler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if limit(r) {
			w.WriteHeader(429)
			return
		}
		d.mu.Lock()
		tx := &slowTransaction{table: d.table}
		d.mu.Unlock()
		defer tx.done.Store(true)
		buffer := httptest.NewRecorder()
		if inner.ServeHTTP(buffer, r.WithContext(context.WithValue(r.Context(), slowTransactionKey{}, tx))); tx.wrote.Load() && buffer.Code < 300 {
			<-time.After(2 * time.Second)
			if d.failsCommit {
				w.WriteHeader(500)
				return
			}
			d.mu.Lock()
			d.table = tx.table
			d.commits++
			d.mu.Unlock()
		}
		maps.Copy(w.Header(), buffer.Header())
		w.WriteHeader(buffer.Code)
		buffer.Body.WriteTo(w)
	}), 5*time.Second, ""), guard)
}

func TestSlowCommitBehindTimeoutRunsOnce(t *testing.T) {
	t.Parallel()
	for request, body := range map[string]string{updateTable: firstAppend, "DELETE " + tableURL: ""} {
		synctest.Test(t, func(t *testing.T) {
			d, key := &slowDatabase{table: emptyTable}, newKey()
			s := d.server(guardOn(t, newRecords(t), runtime.Config{}), func(*http.Request) bool { return false })
			first := serve(s, newRequest(request, key, []byte(body)))
			<-time.After(1500 * time.Millisecond)
			retry := serve(s, newRequest(request, key, []byte(body)))
			<-time.After(time.Minute)
			d.mu.Lock()
			defer d.mu.Unlock()
			if d.runs != 1 || d.commits != 1 {
				t.Errorf("%s returned %d, then %d, after %d runs and %d commits; want 1 run and 1 commit", request, first.Code, retry.Code, d.runs, d.commits)
			}
		})
	}
}

func TestRejectedSubrequestDoesNotUseOpenTransaction(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, key, start := &slowDatabase{table: emptyTable, failsCommit: true}, newKey(), time.Now()
		var n atomic.Int32
		s := d.server(guardOn(t, newRecords(t), runtime.Config{}), func(*http.Request) bool { return n.Add(1) > 1 && time.Since(start) < 10*time.Second })
		serve(s, newRequest(updateTable, key, []byte(firstAppend)))
		<-time.After(time.Minute)
		if got := serve(s, newRequest(updateTable, key, []byte(firstAppend))); got.Code != 500 {
			t.Errorf("retry returned %d %v, want 500 because no commit succeeded", got.Code, got.Header())
		}
	})
}

// The middleware sets Content-Encoding before the handler.
func TestErrorIsReplayedWithPresetContentEncoding(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e := echo.New()
		e.Use(func(next echo.HandlerFunc) echo.HandlerFunc {
			return func(c echo.Context) error {
				c.Response().Header().Set("Content-Encoding", "deflate")
				if err := next(c); err != nil {
					c.Error(err) // the compression itself is left out
				}
				return nil
			}
		})
		echov4.Protect(e, guardOn(t, newRecords(t), runtime.Config{}))
		e.Any("/v1/*", func(c echo.Context) error {
			if io.Copy(io.Discard, c.Request().Body); c.Request().Method == "GET" {
				return c.JSON(200, map[string]any{"namespaces": []string{}})
			}
			return echo.NewHTTPError(409, "exists")
		})
		key := newKey()
		first, retry := send(e, "POST /v1/namespaces", key), send(e, "POST /v1/namespaces", key)
		if retry.Code != first.Code || retry.Body.String() != first.Body.String() {
			t.Errorf("first request returned %d %s and the retry %d %s, want identical responses", first.Code, first.Body, retry.Code, retry.Body)
		}
	})
}

// The middleware commits when the response begins, and panics if that fails.
func TestPanicDuringResponseWriteReleasesKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e, n := echo.New(), 0
		e.Use(func(next echo.HandlerFunc) echo.HandlerFunc {
			return func(c echo.Context) error {
				c.Response().Before(func() {
					if n++; n == 1 {
						panic("commit failed")
					}
				})
				return next(c)
			}
		})
		echov4.Protect(e, guardOn(t, newRecords(t), runtime.Config{}))
		e.Any("/v1/*", func(c echo.Context) error {
			if io.Copy(io.Discard, c.Request().Body); c.Request().Method == "GET" {
				return c.JSONBlob(200, []byte(emptyTable))
			}
			return c.JSONBlob(200, []byte(tableWithFirstAppend))
		})
		key := newKey()
		panicOf(func() { serve(e, newRequest(updateTable, key, []byte(firstAppend))) })
		if got := serve(e, newRequest(updateTable, key, []byte(firstAppend))); got.Code != 200 {
			t.Errorf("retry returned %d %.120s, want 200", got.Code, got.Body)
		}
	})
}

// The middleware is behind the guard, and does not buffer the response. So the handler has written its success when the commit fails.
func TestFailedInnerCommitIsNotStoredAsSuccess(t *testing.T) {
	t.Parallel()
	for name, build := range map[string]func(*runtime.Guard, *stagingCatalog) http.Handler{
		"echo4": func(guard *runtime.Guard, c *stagingCatalog) http.Handler {
			e := echo.New()
			echov4.Protect(e, guard)
			e.Any("/v1/*", func(ctx echo.Context) error {
				return c.transact(func() error { return c.handle(ctx.Response(), ctx.Request()) })
			})
			return e
		},
		"echo5": func(guard *runtime.Guard, c *stagingCatalog) http.Handler {
			e := echo5.New()
			echov5.Protect(e, guard)
			e.Any("/v1/*", func(ctx *echo5.Context) error {
				return c.transact(func() error { return c.handle(ctx.Response(), ctx.Request()) })
			})
			return e
		},
		"http": func(guard *runtime.Guard, c *stagingCatalog) http.Handler {
			return runtime.Protect(runtime.Middleware(guard, runtime.IcebergOperations())(muxOf(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if c.transact(func() error { return c.handle(w, r) }) != nil {
					respondWith(500)(w)
				}
			}))), guard)
		},
	} {
		for _, request := range []string{updateTable, "DELETE " + tableURL} {
			synctest.Test(t, func(t *testing.T) {
				c := &stagingCatalog{committed: emptyTable, beforeCommit: func() error { return io.ErrClosedPipe }}
				h, key := withBody(build(guardOn(t, newRecords(t), runtime.Config{}), c), firstAppend), newKey()
				wantError(t, send(h, request, key), 500, runtime.TypeStateUnknown)
				c.beforeCommit = nil
				for _, replayed := range []string{"", "true"} {
					if got := send(h, request, key); got.Code > 204 || got.Header().Get("Idempotency-Replayed") != replayed || c.commits != 1 {
						t.Errorf("%s, %s: retry returned %d %v after %d commits, want success with Idempotency-Replayed %q after 1",
							name, request, got.Code, got.Header(), c.commits, replayed)
					}
				}
			})
		}
	}
}

// Echo returns an error if a handler gives a 204 a body. That is no failure of the request.
func TestBodyOn204IsNotAFailure(t *testing.T) {
	t.Parallel()
	e, key := echo.New(), newKey()
	echov4.Protect(e, guardOn(t, newRecords(t), runtime.Config{}))
	e.DELETE("/v1/*", func(c echo.Context) error { return c.JSON(http.StatusNoContent, nil) })
	for _, isReplay := range []bool{false, true} {
		wantResponse(t, send(e, "DELETE "+tableURL, key), 204, "", isReplay)
	}
}
