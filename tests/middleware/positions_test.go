package middleware

import (
	"bytes"
	"cmp"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	echo4 "github.com/labstack/echo/v4"
	echo5 "github.com/labstack/echo/v5"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/runtime/echov5"
	"github.com/onceberg/onceberg/store"
)

type middlewareFunc = func(http.Handler) http.Handler

// A position is one way to combine authentication with the guard. With a nil guard, build returns
// the control.
type position struct {
	name string
	// isAfter means that the guard runs after the check, so its reads bypass it.
	isAfter bool
	build   func(guard *runtime.Guard, check middlewareFunc, catalog http.Handler) http.Handler
}

func muxOf(catalog http.Handler) *http.ServeMux {
	mux := http.NewServeMux()
	mux.Handle("/v1/", catalog)
	return mux
}

var positions = []position{
	{"http", true, func(guard *runtime.Guard, check middlewareFunc, catalog http.Handler) http.Handler {
		return runtime.Protect(check(runtime.Middleware(guard, runtime.IcebergOperations())(muxOf(catalog))), guard)
	}},
	{"http, Protect alone", false, func(guard *runtime.Guard, check middlewareFunc, catalog http.Handler) http.Handler {
		return runtime.Protect(check(muxOf(catalog)), guard)
	}},
	{"echo4", true, func(guard *runtime.Guard, check middlewareFunc, catalog http.Handler) http.Handler {
		e := echo4.New()
		e.Use(echo4.WrapMiddleware(check))
		echov4.Protect(e, guard)
		e.Any("/v1/*", echo4.WrapHandler(catalog))
		return e
	}},
	{"echo4, Pre", true, func(guard *runtime.Guard, check middlewareFunc, catalog http.Handler) http.Handler {
		e := echo4.New()
		e.Pre(echo4.WrapMiddleware(check))
		echov4.Protect(e, guard)
		e.Any("/v1/*", echo4.WrapHandler(catalog))
		return e
	}},
	{"echo4, Protect first", false, func(guard *runtime.Guard, check middlewareFunc, catalog http.Handler) http.Handler {
		e := echo4.New()
		echov4.Protect(e, guard)
		e.Use(echo4.WrapMiddleware(check))
		e.Any("/v1/*", echo4.WrapHandler(catalog))
		return e
	}},
	{"echo4, group", false, func(guard *runtime.Guard, check middlewareFunc, catalog http.Handler) http.Handler {
		e := echo4.New()
		e.Group("/v1", echo4.WrapMiddleware(check)).Any("/*", echo4.WrapHandler(catalog))
		echov4.Protect(e, guard)
		return e
	}},
	{"echo4, group with Middleware", false, func(guard *runtime.Guard, check middlewareFunc, catalog http.Handler) http.Handler {
		e := echo4.New()
		authenticate := echo4.WrapMiddleware(check)
		v1 := e.Group("/v1", authenticate)
		v1.Use(echov4.Middleware(guard, runtime.IcebergOperations()))
		echov4.Protect(e, guard)
		v1.Any("/*", echo4.WrapHandler(catalog))
		return e
	}},
	{"echo4, handler", false, func(guard *runtime.Guard, check middlewareFunc, catalog http.Handler) http.Handler {
		e := echo4.New()
		e.Any("/v1/*", echo4.WrapHandler(check(catalog)))
		echov4.Protect(e, guard)
		return e
	}},
	{"echo5", true, func(guard *runtime.Guard, check middlewareFunc, catalog http.Handler) http.Handler {
		e := echo5.New()
		e.Use(echo5.WrapMiddleware(check))
		echov5.Protect(e, guard)
		e.Any("/v1/*", echo5.WrapHandler(catalog))
		return e
	}},
	{"echo5, Protect first", false, func(guard *runtime.Guard, check middlewareFunc, catalog http.Handler) http.Handler {
		e := echo5.New()
		echov5.Protect(e, guard)
		e.Use(echo5.WrapMiddleware(check))
		e.Any("/v1/*", echo5.WrapHandler(catalog))
		return e
	}},
}

// checkWith returns middleware that rejects a request with the status that rejection returns, if
// any.
func checkWith(rejection func(*http.Request) int) middlewareFunc {
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if status := rejection(r); status != 0 {
				w.Header().Set("Location", "/login")
				w.WriteHeader(status)
				return
			}
			next.ServeHTTP(w, r)
		})
	}
}

func onlyAlice(status int) middlewareFunc {
	return checkWith(func(r *http.Request) int {
		if r.Header.Get("Authorization") == "alice" {
			return 0
		}
		return status
	})
}

// stubCatalog has one table, and accepts any mutation whose body it can read.
type stubCatalog struct{ mutations atomic.Int32 }

func (c *stubCatalog) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if _, err := io.Copy(io.Discard, r.Body); err != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	if r.Method != http.MethodGet {
		c.mutations.Add(1)
	}
	if r.Method == http.MethodDelete {
		w.WriteHeader(http.StatusNoContent)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	io.WriteString(w, `{"metadata":{"format-version":2,"table-uuid":"private","last-updated-ms":1},"metadata-location":"m.json"}`)
}

func newRequest(request, key string, body []byte, headers ...string) *http.Request {
	method, path, _ := strings.Cut(request, " ")
	r := httptest.NewRequest(method, path, bytes.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	for pair := range slices.Chunk(append(headers, "Idempotency-Key", key), 2) {
		if pair[1] != "" {
			r.Header.Set(pair[0], pair[1])
		}
	}
	return r
}

func serve(h http.Handler, r *http.Request) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

// loggedGuard returns a guard that writes its warnings to log.
func loggedGuard(t *testing.T, records store.Store, log io.Writer) *runtime.Guard {
	guard, err := runtime.NewGuard(cmp.Or(records, newRecords(t)), runtime.Config{Logger: slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn}))})
	if err != nil {
		t.Fatal(err)
	}
	return guard
}
