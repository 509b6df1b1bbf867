package middleware

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	echo4 "github.com/labstack/echo/v4"
	middleware4 "github.com/labstack/echo/v4/middleware"
	echo5 "github.com/labstack/echo/v5"
	middleware5 "github.com/labstack/echo/v5/middleware"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/runtime/echov5"
)

// Timeout middleware returns on a disconnect too, and Echo then reuses the context of a handler that
// the guard keeps running.

// timedEcho is an Echo application of either version, whose middleware times out after ten seconds.
type timedEcho struct {
	http.Handler
	// add passes a route's handler a function that returns its context's current writer and request.
	add     func(method, path string, h func(current) error, guard *runtime.Guard)
	protect func(*runtime.Guard)
	mount   func([]codec.Route)
}

type current func() (http.ResponseWriter, *http.Request)

func newTimedEcho(name string, op *runtime.Operation) timedEcho {
	timeout := func(next http.Handler) http.Handler { return http.TimeoutHandler(next, 10*time.Second, "") }
	operations := []*runtime.Operation{op}
	if name == "echo5" {
		e := echo5.New()
		e.Use(echo5.WrapMiddleware(timeout))
		return timedEcho{e, func(method, path string, h func(current) error, guard *runtime.Guard) {
			e.Add(method, path, func(c *echo5.Context) error {
				return h(func() (http.ResponseWriter, *http.Request) { return c.Response(), c.Request() })
			}, echov5.Middleware(guard, operations))
		}, func(g *runtime.Guard) { echov5.Protect(e, g, op) }, func(routes []codec.Route) { echov5.Mount(e, e.Group(""), routes) }}
	}
	e := echo4.New()
	if name == "echo4" {
		e.Use(echo4.WrapMiddleware(timeout))
	} else {
		e.Use(middleware4.TimeoutWithConfig(middleware4.TimeoutConfig{Timeout: 10 * time.Second})) //nolint:staticcheck // still in use
	}
	return timedEcho{e, func(method, path string, h func(current) error, guard *runtime.Guard) {
		e.Add(method, path, func(c echo4.Context) error {
			return h(func() (http.ResponseWriter, *http.Request) { return c.Response(), c.Request() })
		}, echov4.Middleware(guard, operations))
	}, func(g *runtime.Guard) { echov4.Protect(e, g, op) }, func(routes []codec.Route) { echov4.Mount(e, e.Group(""), routes) }}
}

// signIn takes d unless its context ends first, and then sets a cookie.
func signIn(d time.Duration) func(current) error {
	return func(now current) error {
		_, r := now()
		select {
		case <-r.Context().Done():
			<-time.After(time.Millisecond) // to roll back
			return r.Context().Err()
		case <-time.After(d):
		}
		w, _ := now()
		w.Header().Set("Set-Cookie", "session=ann")
		_, err := io.WriteString(w, `{"user":"ann"}`)
		return err
	}
}

// timedServer serves op with h, in the given setup.
func timedServer(e timedEcho, setup string, guard *runtime.Guard, op *runtime.Operation, h func(current) error) http.Handler {
	generated := func() http.Handler {
		return guard.Handler(op, op.Path, func(w http.ResponseWriter, r *http.Request) error {
			return h(func() (http.ResponseWriter, *http.Request) { return w, r })
		})
	}
	switch setup {
	case "Mount":
		e.mount([]codec.Route{{Operation: op, Path: op.Path, Handler: generated()}})
		return e
	case "Echo's Protect":
		e.protect(guard)
		e.add(op.Method, op.Path, h, nil)
		return e
	case "generated handler":
		handler := generated()
		e.add(op.Method, op.Path, func(now current) error { handler.ServeHTTP(now()); return nil }, nil)
	case "Protect before Mount":
		routes := []codec.Route{{Operation: op, Path: op.Path, Handler: generated()}}
		server := runtime.Protect(e.Handler, guard, op)
		e.mount(routes)
		return server
	case "around the Echo":
		e.add(op.Method, op.Path, h, nil)
		return runtime.Protect(runtime.Middleware(guard, []*runtime.Operation{op})(e.Handler), guard, op)
	case "hidden Echo":
		e.add(op.Method, op.Path, h, guard)
		return runtime.Protect(http.StripPrefix("", e), guard, op)
	default:
		e.add(op.Method, op.Path, h, guard)
	}
	return runtime.Protect(e.Handler, guard, op)
}

func TestHandlerBehindTimeoutKeepsItsEchoContext(t *testing.T) {
	t.Parallel()
	order := keyed(http.MethodPost, "/orders", http.StatusOK, nil)
	order.CheckKey = func(string) error { return nil }
	operations := map[string]*runtime.Operation{"Iceberg": keyed(http.MethodPost, "/v1/namespaces", http.StatusOK, nil), "shop": order}
	setups := []string{
		"Middleware", "Echo's Protect", "Mount", "Protect before Mount", "generated handler", "around the Echo", "hidden Echo",
	}
	for _, name := range []string{"echo4", "echo4 with Timeout", "echo5"} {
		for _, setup := range setups {
			for api, op := range operations {
				for _, request := range []string{"keyed disconnect", "keyed timeout", "keyless disconnect", "keyless timeout"} {
					t.Run(fmt.Sprint(name, "/", setup, "/", api, "/", request), func(t *testing.T) {
						if name != "echo4 with Timeout" && request != "keyed disconnect" {
							testkit.SkipWithRaceDetector(t, "Echo's WrapMiddleware has a data race when its middleware returns early")
						}
						synctest.Test(t, func(t *testing.T) { testContextIsKept(t, newTimedEcho(name, op), setup, op, request) })
					})
				}
			}
		}
	}
}

func testContextIsKept(t *testing.T, e timedEcho, setup string, op *runtime.Operation, request string) {
	e.add(http.MethodGet, "/news", func(now current) error {
		<-time.After(9 * time.Second)
		w, r := now()
		_, err := io.WriteString(w, "news for "+r.Header.Get("Authorization"))
		return err
	}, nil)
	e.add(http.MethodGet, "/*", func(now current) error { // a catalog's replay needs listNamespaces
		w, _ := now()
		_, err := io.WriteString(w, `{"namespaces":[]}`)
		return err
	}, nil)
	ctx, disconnect := context.WithCancel(t.Context())
	defer disconnect()
	duration := time.Minute
	if strings.HasSuffix(request, "disconnect") {
		duration = 2 * time.Second
		time.AfterFunc(time.Second, disconnect)
	}
	server := timedServer(e, setup, guardOn(t, newRecords(t), runtime.Config{}), op, signIn(duration))
	key := newKey()
	r := httptest.NewRequestWithContext(ctx, op.Method, op.Path, strings.NewReader(requestBody))
	r.Header.Set("Authorization", "ann")
	if strings.HasPrefix(request, "keyed") {
		r.Header.Set("Idempotency-Key", key)
	}

	first := serve(server, r)
	sent := first.Body.String()
	if isRefused := strings.Contains(sent, "misconfigured"); isRefused != (setup == "hidden Echo") {
		t.Errorf("the first request got %d %s", first.Code, sent)
	}
	other := send(server, "GET /news", "", "Authorization", "bob")
	if other.Code != 200 || other.Body.String() != "news for bob" || other.Header().Get("Set-Cookie") != "" {
		t.Errorf("another client got %d %v %s", other.Code, other.Header(), other.Body)
	}
	<-time.After(2 * time.Minute)
	if first.Body.String() != sent {
		t.Errorf("the finished response became %s", first.Body)
	}
	if request == "keyed disconnect" && setup != "hidden Echo" {
		wantResponse(t, send(server, op.Method+" "+op.Path, key, "Authorization", "ann"), 200, `{"user":"ann"}`, true)
	}
}

// opaqueWriter hides the writer that it wraps.
type opaqueWriter struct{ http.ResponseWriter }

// asIfListening gives h's requests the context of an http.Server.
func asIfListening(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), http.ServerContextKey, &http.Server{Handler: h})))
	})
}

func TestTimeoutInUnreachableEcho(t *testing.T) {
	t.Parallel()
	timeout := func(next http.Handler) http.Handler { return http.TimeoutHandler(next, time.Minute, "") }
	hide := echo4.WrapMiddleware(func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { next.ServeHTTP(opaqueWriter{w}, r) })
	})
	handwritten := func(next echo4.HandlerFunc) echo4.HandlerFunc {
		return func(c echo4.Context) error {
			ctx, cancel := context.WithTimeout(c.Request().Context(), time.Minute)
			defer cancel()
			c.SetRequest(c.Request().WithContext(ctx))
			done := make(chan error, 1)
			go func() { done <- next(c) }()
			select {
			case err := <-done:
				return err
			case <-ctx.Done():
				return ctx.Err()
			}
		}
	}
	for name, test := range map[string]struct {
		middleware                   []echo4.MiddlewareFunc
		protectsOtherEcho, isRefused bool
	}{
		"only around the Echo":        {},
		"ContextTimeout":              {middleware: []echo4.MiddlewareFunc{middleware4.ContextTimeout(time.Minute)}},
		"TimeoutHandler":              {middleware: []echo4.MiddlewareFunc{echo4.WrapMiddleware(timeout)}, isRefused: true},
		"behind an opaque writer":     {middleware: []echo4.MiddlewareFunc{echo4.WrapMiddleware(timeout), hide}, isRefused: true},
		"handwritten":                 {middleware: []echo4.MiddlewareFunc{handwritten}, isRefused: true},
		"with a guard that is shared": {middleware: []echo4.MiddlewareFunc{handwritten}, protectsOtherEcho: true, isRefused: true},
	} {
		t.Run(name, func(t *testing.T) {
			guard, op, runs := guardOn(t, newRecords(t), runtime.Config{}), keyed(http.MethodPost, "/v1/namespaces", http.StatusOK, nil), 0
			if test.protectsOtherEcho {
				echov4.Protect(echo4.New(), guard, op)
			}
			e := echo4.New()
			e.POST(op.Path, func(c echo4.Context) error {
				runs++
				return c.String(200, "{}")
			}, append(test.middleware, echov4.Middleware(guard, []*runtime.Operation{op}))...)

			got := send(asIfListening(runtime.Protect(timeout(e), guard, op)), "POST /v1/namespaces", newKey())
			if !test.isRefused {
				wantResponse(t, got, 200, "{}", false)
			} else if got.Code != 500 || runs != 0 || !strings.Contains(got.Body.String(), "ContextTimeout") {
				t.Errorf("got %d %s after %d runs, want a refusal that names the remedy", got.Code, got.Body, runs)
			}
		})
	}
}

// The inner Echo writes to the outer one's response, which that Echo reuses.
func TestTimeoutInEchoAroundProtectedOne(t *testing.T) {
	t.Parallel()
	guard, op := guardOn(t, newRecords(t), runtime.Config{}), keyed(http.MethodPost, "/v1/namespaces", http.StatusOK, nil)
	front, inner := echo4.New(), echo4.New()
	echov4.Protect(inner, guard, op)
	inner.POST(op.Path, func(c echo4.Context) error { return c.String(200, "{}") })
	timeout := func(next http.Handler) http.Handler { return http.TimeoutHandler(next, time.Minute, "") }
	front.Any("/*", echo4.WrapHandler(inner), echo4.WrapMiddleware(timeout))

	if got := send(front, "POST /v1/namespaces", newKey()); got.Code != 500 || !strings.Contains(got.Body.String(), "ContextTimeout") {
		t.Errorf("got %d %s, want a refusal that names the remedy", got.Code, got.Body)
	}
	plain := echo4.New()
	plain.POST(op.Path, func(c echo4.Context) error { return c.String(200, "{}") })
	other := echo4.New()
	other.Any("/*", echo4.WrapHandler(runtime.Protect(plain, guardOn(t, newRecords(t), runtime.Config{}))), echo4.WrapMiddleware(timeout))
	if got := send(other, "POST /v1/namespaces", newKey()); got.Code != 500 || !strings.Contains(got.Body.String(), "ContextTimeout") {
		t.Errorf("with only Protect, got %d %s, want a refusal that names the remedy", got.Code, got.Body)
	}
	wantResponse(t, send(timeout(inner), "POST /v1/namespaces", newKey()), 200, "{}", false)
	wantResponse(t, send(runtime.Protect(front, guard, op), "POST /v1/namespaces", newKey()), 200, "{}", false)
	wantResponse(t, send(timeout(runtime.Protect(front, guard, op)), "POST /v1/namespaces", newKey()), 200, "{}", false)
}

func TestSafeEchoTimeoutsAreAccepted(t *testing.T) {
	t.Parallel()
	op := keyed(http.MethodPost, "/v1/namespaces", http.StatusOK, nil)
	operations := []*runtime.Operation{op}
	timeout := middleware4.TimeoutWithConfig(middleware4.TimeoutConfig{Timeout: time.Minute}) //nolint:staticcheck // still in use
	create := func(c echo4.Context) error { return c.String(200, "{}") }
	for name, build := range map[string]func(*runtime.Guard) http.Handler{
		"Echo 5 with ContextTimeout": func(guard *runtime.Guard) http.Handler {
			e := echo5.New()
			e.Use(middleware5.ContextTimeout(time.Minute), echov5.Middleware(guard, operations))
			e.POST(op.Path, func(c *echo5.Context) error { return c.String(200, "{}") })
			return asIfListening(runtime.Protect(http.TimeoutHandler(e, time.Minute, ""), guard, op))
		},
		"an Echo inside a protected one": func(guard *runtime.Guard) http.Handler {
			front, inner := echo4.New(), echo4.New()
			inner.POST(op.Path, create, echov4.Middleware(guard, operations))
			front.Any("/*", echo4.WrapHandler(inner), timeout)
			return runtime.Protect(front, guard, op)
		},
		"the application's own context": func(guard *runtime.Guard) http.Handler {
			e := echo4.New()
			e.Use(func(next echo4.HandlerFunc) echo4.HandlerFunc {
				return func(c echo4.Context) error { return next(e.NewContext(c.Request(), c.Response())) }
			}, timeout)
			echov4.Protect(e, guard, op)
			e.POST(op.Path, create)
			return e
		},
		"a direct call in a test": func(guard *runtime.Guard) http.Handler {
			h := middleware4.ContextTimeout(time.Minute)(echov4.Middleware(guard, operations)(create))
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _ = h(echo4.New().NewContext(r, w)) })
		},
	} {
		t.Run(name, func(t *testing.T) {
			server := build(guardOn(t, newRecords(t), runtime.Config{}))
			wantResponse(t, send(server, "POST /v1/namespaces", newKey()), 200, "{}", false)
		})
	}
}

// By the time that such a request ran, another client could have recreated the object.
func TestDisconnectCancelsRequestThatHasNotStarted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		guard, op := guardOn(t, newRecords(t), runtime.Config{}), keyed(http.MethodDelete, "/v1/namespaces/n", http.StatusNoContent, nil)
		inner := runtime.Middleware(guard, []*runtime.Operation{op})(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			t.Error("the abandoned request ran")
		}))
		slowAuthentication := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			select {
			case <-r.Context().Done():
			case <-time.After(5 * time.Second):
				inner.ServeHTTP(w, r)
			}
		})
		ctx, disconnect := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, disconnect)
		r := httptest.NewRequestWithContext(ctx, op.Method, op.Path, nil)
		r.Header.Set("Idempotency-Key", newKey())
		serve(runtime.Protect(slowAuthentication, guard, op), r)
	})
}

// Timeout middleware behind the guard puts its writer back into a context that Echo has reused.
func TestLateTimeoutMiddlewareMakesNoCycle(t *testing.T) {
	t.Parallel()
	guard, op := guardOn(t, newRecords(t), runtime.Config{}), keyed(http.MethodPost, "/orders", http.StatusOK, nil)
	var restore func()
	h := echov4.Middleware(guard, []*runtime.Operation{op})(func(c echo4.Context) error {
		writer := c.Response().Writer
		restore = func() { c.Response().Writer = writer }
		return c.NoContent(200)
	})
	c := echo4.New().NewContext(httptest.NewRequest(op.Method, op.Path, nil), httptest.NewRecorder())
	if err := h(c); err != nil {
		t.Fatal(err)
	}
	restore()
	if c.Response().Header() == nil { // a cycle would overflow the stack
		t.Error("the response has no header")
	}
}

// net/http cancels the context of a client that half-closes its connection once the body is read.
func TestHalfClosedRequestRuns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		guard, op := guardOn(t, newRecords(t), runtime.Config{}), keyed(http.MethodPost, "/orders", http.StatusOK, nil)
		op.CheckKey = func(string) error { return nil }
		inner := runtime.Middleware(guard, []*runtime.Operation{op})(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, "{}")
		}))
		for _, server := range []http.Handler{inner, runtime.Protect(inner, guard, op)} {
			ctx, halfClose := context.WithCancel(t.Context())
			r := httptest.NewRequestWithContext(ctx, op.Method, op.Path, io.MultiReader(strings.NewReader(requestBody), cancelingReader(halfClose)))
			r.Header = http.Header{"Idempotency-Key": {newKey()}, "Content-Type": {"application/json"}}
			wantResponse(t, serve(server, r), 200, "{}", false)

			// Without a body, the context ends before authentication does.
			r = httptest.NewRequestWithContext(ctx, op.Method, op.Path, nil)
			r.Header.Set("Idempotency-Key", newKey())
			wantResponse(t, serve(server, r), 200, "{}", false)
		}
	})
}

type cancelingReader context.CancelFunc

func (cancel cancelingReader) Read([]byte) (int, error) {
	cancel()
	synctest.Wait()
	return 0, io.EOF
}

// Timeout middleware has seen such a disconnect and returned, so the response would be lost. The operation is
// an addition to Iceberg's spec, because the outer layer hides a non-Iceberg request's disconnect from the start.
func TestDisconnectBeforeHandlerLeavesRequestToItsRetry(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		guard, op, runs := guardOn(t, newRecords(t), runtime.Config{}), keyed(http.MethodPost, "/orders", http.StatusOK, nil), 0
		inner := runtime.Middleware(guard, []*runtime.Operation{op})(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			runs++
			_, _ = io.WriteString(w, "{}")
		}))
		ignoresContext := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			<-time.After(2 * time.Second)
			inner.ServeHTTP(w, r)
		})
		server, key := runtime.Protect(http.TimeoutHandler(ignoresContext, time.Minute, ""), guard, op), newKey()

		ctx, disconnect := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, disconnect)
		r := httptest.NewRequestWithContext(ctx, op.Method, op.Path, strings.NewReader(requestBody))
		r.Header = http.Header{"Idempotency-Key": {key}, "Content-Type": {"application/json"}}
		serve(server, r)
		<-time.After(10 * time.Second)

		wantResponse(t, send(server, "POST /orders", key), 200, "{}", false)
		if runs != 1 {
			t.Errorf("the handler ran %d times, want 1", runs)
		}
	})
}
