package middleware

import (
	"errors"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	echo4 "github.com/labstack/echo/v4"
	"github.com/labstack/echo/v4/middleware"
	echo5 "github.com/labstack/echo/v5"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/runtime/echov5"
)

// stagingCatalog has one table. A change is visible at once to the request that made it, and to
// others after the commit.
type stagingCatalog struct {
	committed, staged string // loadTable responses; empty if the table is missing
	runs, commits     int
	afterChange       func() error // optional
	beforeCommit      func() error // optional
}

func (c *stagingCatalog) handle(w http.ResponseWriter, r *http.Request) error {
	io.Copy(io.Discard, r.Body)
	if r.Method != http.MethodGet {
		c.runs++
		c.staged = map[string]string{http.MethodPost: tableWithFirstAppend}[r.Method]
		if c.afterChange != nil {
			if err := c.afterChange(); err != nil {
				return err
			}
		}
	}
	w.Header().Set("Content-Type", "application/json")
	switch {
	case r.Method == http.MethodDelete:
		w.WriteHeader(http.StatusNoContent)
	case c.staged == "":
		http.Error(w, `{"error":{"type":"NoSuchTableException"}}`, http.StatusNotFound)
	default:
		io.WriteString(w, c.staged)
	}
	return nil
}

// transact commits run's changes unless run fails.
func (c *stagingCatalog) transact(run func() error) error {
	defer func() { c.staged = c.committed }()
	c.staged = c.committed
	if err := run(); err != nil || c.staged == c.committed {
		return err
	}
	if c.beforeCommit != nil {
		if err := c.beforeCommit(); err != nil {
			return err
		}
	}
	c.committed = c.staged
	c.commits++
	return nil
}

func transactingEcho4(guard *runtime.Guard, c *stagingCatalog) http.Handler {
	e := echo4.New()
	e.Logger.SetOutput(io.Discard)
	e.Use(middleware.Recover(), func(next echo4.HandlerFunc) echo4.HandlerFunc {
		return func(ctx echo4.Context) error { return c.transact(func() error { return next(ctx) }) }
	})
	echov4.Protect(e, guard)
	e.Any("/v1/*", func(ctx echo4.Context) error { return c.handle(ctx.Response(), ctx.Request()) })
	return e
}

func transactingEcho5(guard *runtime.Guard, c *stagingCatalog) http.Handler {
	e := echo5.New()
	e.Use(func(next echo5.HandlerFunc) echo5.HandlerFunc {
		return func(ctx *echo5.Context) error { return c.transact(func() error { return next(ctx) }) }
	})
	echov5.Protect(e, guard)
	e.Any("/v1/*", func(ctx *echo5.Context) error { return c.handle(ctx.Response(), ctx.Request()) })
	return e
}

// transactingHTTP builds servers whose transaction middleware calls report after a failed commit.
// If isBuffered is true, the middleware holds the handler's response until after the commit.
func transactingHTTP(isBuffered bool, report func(http.ResponseWriter)) func(*runtime.Guard, *stagingCatalog) http.Handler {
	return func(guard *runtime.Guard, c *stagingCatalog) http.Handler {
		inner := runtime.Middleware(guard, runtime.IcebergOperations())(muxOf(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { c.handle(w, r) })))
		return runtime.Protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			target, buffer := w, httptest.NewRecorder()
			if isBuffered {
				target = buffer
			}
			if c.transact(func() error { inner.ServeHTTP(target, r); return nil }) != nil {
				report(w)
			} else if isBuffered {
				maps.Copy(w.Header(), buffer.Header())
				w.WriteHeader(buffer.Code)
				buffer.Body.WriteTo(w)
			}
		}), guard)
	}
}

func respondWith(status int) func(http.ResponseWriter) {
	return func(w http.ResponseWriter) { http.Error(w, "commit failed", status) }
}

const emptyTable = `{"metadata":{"format-version":2,"table-uuid":"a","last-sequence-number":0,"last-updated-ms":1},"metadata-location":"0.json"}`

// A middleware before the guard commits the handler's change, and that commit fails once.
func TestSuccessIsStoredAfterMiddlewareCommits(t *testing.T) {
	t.Parallel()
	const wantsUnknown, wantsPanic = -1, 0
	for name, server := range map[string]struct {
		build func(*runtime.Guard, *stagingCatalog) http.Handler
		first int
	}{
		"echo4":                {transactingEcho4, wantsUnknown},
		"echo5":                {transactingEcho5, wantsUnknown},
		"http, second status":  {transactingHTTP(false, respondWith(500)), wantsUnknown},
		"http, panic":          {transactingHTTP(false, func(http.ResponseWriter) { panic(http.ErrAbortHandler) }), wantsPanic},
		"http, buffer and 502": {transactingHTTP(true, respondWith(502)), 502},
		"http, buffer and 409": {transactingHTTP(true, respondWith(409)), 409},
	} {
		for _, request := range []string{updateTable, "DELETE " + tableURL} {
			t.Run(name+" "+request[:4], func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := &stagingCatalog{committed: emptyTable, beforeCommit: func() error { return io.ErrClosedPipe }}
					h, key := withBody(server.build(guardOn(t, newRecords(t), runtime.Config{}), c), firstAppend), newKey()
					var first *httptest.ResponseRecorder
					switch text := panicOf(func() { first = send(h, request, key) }); {
					case (first == nil) != (server.first == wantsPanic):
						t.Fatalf("first request: panic = %q, want a panic = %t", text, server.first == wantsPanic)
					case server.first == wantsUnknown:
						wantError(t, first, 500, runtime.TypeStateUnknown)
					case first != nil:
						wantResponse(t, first, server.first, "commit failed", false)
					}
					c.beforeCommit = nil
					for _, replayed := range []string{"", "true"} {
						if got := send(h, request, key); got.Code > 204 || got.Header().Get("Idempotency-Replayed") != replayed || c.commits != 1 || c.runs != 2 {
							t.Errorf("retry returned %d %v after %d runs and %d commits, want success with Idempotency-Replayed %q after 2 runs and 1 commit",
								got.Code, got.Header(), c.runs, c.commits, replayed)
						}
					}
				})
			})
		}
	}
}

// The handler has succeeded, but its middleware has not committed yet.
func TestDuplicateWaitsForMiddlewareCommit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		guard, key, commit := guardOn(t, newRecords(t), runtime.Config{}), newKey(), make(chan struct{})
		inner := runtime.Middleware(guard, runtime.IcebergOperations())(muxOf(&stubCatalog{}))
		server := runtime.Protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if inner.ServeHTTP(w, r); r.Header.Get("Slow") != "" {
				<-commit
			}
		}), guard)
		first := make(chan int)
		go func() { first <- send(server, updateTable, key, "Slow", "1").Code }()
		<-time.After(time.Minute) // longer than the lease
		wantError(t, send(server, updateTable, key), 503, runtime.TypeInProgress)
		close(commit)
		if status, retry := <-first, send(server, updateTable, key); status != 200 || retry.Header().Get("Idempotency-Replayed") != "true" {
			t.Errorf("first request returned %d and the retry %d %v, want 200 and a replay", status, retry.Code, retry.Header())
		}
	})
}

// echoFailure is Echo's default response to a handler error.
const echoFailure = `{"message":"Internal Server Error"}`

// The guard's subrequest sees the change of a failed handler, but the middleware then rolls it back.
func TestRolledBackChangeIsNotReportedAsSuccess(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const register = `{"name":"t","metadata-location":"m.json","overwrite":true}`
		c := &stagingCatalog{committed: emptyTable, afterChange: func() error { return io.ErrClosedPipe }}
		h, key := withBody(transactingEcho4(guardOn(t, newRecords(t), runtime.Config{ConsistentReads: true}), c), register), newKey()
		if got := send(h, "POST /v1/namespaces/n/register", key); got.Code != 500 || !strings.Contains(got.Body.String(), echoFailure) || c.commits != 0 {
			t.Fatalf("register returned %d %s after %d commits, want Echo's 500 after 0", got.Code, got.Body, c.commits)
		}
		c.afterChange = nil
		if got := send(h, "POST /v1/namespaces/n/register", key); got.Code != 200 || c.commits != 1 {
			t.Errorf("retry returned %d %s after %d commits, want 200 after 1", got.Code, got.Body, c.commits)
		}
	})
}

// The guard writes the response after a panic. The middleware must still roll back, also in a second run.
func TestMiddlewareSeesFailureWhenGuardOverridesResponse(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, build := range []func(*runtime.Guard, *stagingCatalog) http.Handler{transactingEcho4, transactingEcho5} {
			for _, key := range []string{newKey(), ""} {
				for want, fail := range map[string]func() error{
					"InternalServerException": func() error { panic("halfway") },
					echoFailure:               func() error { return errors.New("halfway") },
				} {
					c := &stagingCatalog{afterChange: fail}
					h := build(guardOn(t, newRecords(t), runtime.Config{}), c)
					for range 2 {
						got := send(h, "POST /v1/namespaces", key)
						if body := got.Body.String(); got.Code != 500 || c.commits != 0 || strings.Count(body, "message") != 1 || !strings.Contains(body, want) {
							t.Errorf("key %q: got %d %s after %d commits, want %s", key, got.Code, body, c.commits, want)
						}
					}
					if c.runs != 2 { // the reads must not see the namespace that was rolled back
						t.Errorf("key %q: %d runs, want 2", key, c.runs)
					}
				}
			}
		}
	})
}

// DuckDB sends no key. The guard remembers its commits, and must not remember one that was rolled back.
func TestRolledBackCommitIsNotRemembered(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &stagingCatalog{committed: emptyTable, beforeCommit: func() error { return io.ErrClosedPipe }}
		server := transactingHTTP(true, respondWith(502))
		guard := guardOn(t, newRecords(t), runtime.Config{})
		forbidding := runtime.Protect(onlyAlice(403)(nil), guard)
		commit := func(h http.Handler) *httptest.ResponseRecorder {
			return serve(h, newRequest(updateTable, "", []byte(firstAppend), "User-Agent", "duckdb/v1.4.1(linux_amd64) cli"))
		}
		wantError(t, commit(server(guard, c)), 500, runtime.TypeStateUnknown) // after a 502, DuckDB would delete its files at once
		wantError(t, commit(forbidding), 500, runtime.TypeStateUnknown)
	})
}
