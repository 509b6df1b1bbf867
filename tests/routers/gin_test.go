package routers

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store/memory"
)

func init() { gin.SetMode(gin.TestMode) }

func onGin(b *backend, guard *runtime.Guard) *http.Server {
	engine := newGin(b)
	engine.UseRawPath = true // match on the encoded path, as the guard does
	server := &http.Server{Handler: runtime.Protect(engine, guard)}
	return server
}

// aroundGin uses the manual's snippet for net/http.
func aroundGin(b *backend, guard *runtime.Guard) *http.Server {
	engine := newGin(b)
	engine.UseRawPath = true
	return &http.Server{Handler: runtime.Protect(b.authenticate(useMiddleware(guard)(engine)), guard)}
}

func newGin(b *backend, middlewares ...gin.HandlerFunc) *gin.Engine {
	engine := gin.New()
	engine.Use(gin.Recovery())
	engine.Use(middlewares...)
	group := engine.Group("/v1", func(c *gin.Context) {
		if !b.Accepts(c.GetHeader("Authorization")) {
			c.AbortWithStatus(http.StatusUnauthorized)
		}
	})
	for _, route := range b.routes() {
		group.Handle(route.Method, withColons.Replace(route.Path), func(c *gin.Context) {
			body, _ := c.GetRawData()
			if status, response := b.serve(route, c.Request.Method, c.Param("namespace"), c.Param("table"), body); status != noResponse {
				c.JSON(status, response)
			}
		})
	}
	return engine
}

// On Gin, a non-Iceberg API needs the snippet for net/http, with authentication outside the engine.
func TestGinWithNonIcebergAPI(t *testing.T) {
	t.Parallel()
	operations := []*runtime.Operation{{
		ID: "createOrder", Method: "POST", Path: "/orders", Status: 201, Idempotent: true, KeyHeader: "Idempotency-Key",
		Rule: &runtime.Rule{Effect: "unknown"}, CheckKey: func(string) error { return nil },
	}}
	records, err := memory.New(memory.Options{})
	if err != nil {
		t.Fatal(err)
	}
	guard, err := runtime.NewGuard(records, runtime.Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer guard.Close(t.Context())
	engine, runs := gin.New(), 0
	engine.POST("/orders", func(c *gin.Context) {
		runs++
		c.JSON(http.StatusCreated, runs)
	})

	func() {
		defer func() {
			if message, _ := recover().(string); !strings.Contains(message, "before your authentication") {
				t.Errorf("Protect without Middleware panicked with %q, want the reason", message)
			}
		}()
		runtime.Protect(engine, guard, operations...)
	}()

	guarded := runtime.Middleware(guard, operations)(engine)
	server := runtime.Protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		guarded.ServeHTTP(w, r.WithContext(runtime.WithPrincipal(r.Context(), r.Header.Get("Authorization"))))
	}), guard, operations...)
	for _, step := range []struct{ user, want string }{{"alice", "1"}, {"alice", "1"}, {"bob", "2"}} {
		w, r := httptest.NewRecorder(), httptest.NewRequest("POST", "/orders", nil)
		r.Header = http.Header{"Idempotency-Key": {"first"}, "Authorization": {step.user}}
		server.ServeHTTP(w, r)
		if w.Code != http.StatusCreated || w.Body.String() != step.want {
			t.Errorf("%s got %d %s, want order %s", step.user, w.Code, w.Body, step.want)
		}
	}
}

// Gin sends 200 for a handler that returns at the guard's deadline.
func TestGinAtDeadline(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		records, err := memory.New(memory.Options{})
		if err != nil {
			t.Fatal(err)
		}
		guard, err := runtime.NewGuard(records, runtime.Config{ExecutionTimeout: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		defer guard.Close(t.Context())
		engine := gin.New()
		engine.DELETE("/v1/namespaces/:namespace", func(c *gin.Context) { <-c.Request.Context().Done() })
		for _, header := range []http.Header{{}, {"Idempotency-Key": {newKey()}}} {
			w, r := httptest.NewRecorder(), httptest.NewRequest("DELETE", "/v1/namespaces/sales", nil)
			r.Header = header
			runtime.Protect(engine, guard).ServeHTTP(w, r)
			body := w.Body.String()
			if w.Code != 500 || !strings.Contains(body, runtime.TypeStateUnknown) || !strings.Contains(body, "timed out") {
				t.Errorf("with the headers %v: got %d %s, want 500 for the timeout", header, w.Code, body)
			}
		}
	})
}

// Behind the usual adapter for net/http middleware, Gin's handlers write past the guard.
func TestResponseBypassesGuard(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, guarded := range []guardMiddleware{useMiddleware, useProtect} {
			s := start(t, "", plainName, func(b *backend, guard *runtime.Guard) *http.Server {
				return &http.Server{Handler: newGin(b, func(c *gin.Context) {
					guarded(guard)(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
						c.Request = r
						c.Next()
					})).ServeHTTP(c.Writer, c.Request)
					c.Abort()
				})}
			})
			create, commit := s.createRequest(), s.commitRequest(1)
			s.send(create).wantTable()
			s.send(create).want(500, "CommitStateUnknownException")
			s.send(commit).wantTable()
			s.send(commit).wantTable()
			s.wantLog("runtime.Protect(router, guard)")
		}
	})
}
