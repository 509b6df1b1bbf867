package routers

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/gin-gonic/gin"
	"github.com/go-chi/chi/v5"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store/memory"
)

func TestOnlyHandlers404IsStored(t *testing.T) {
	t.Parallel()
	operations := []*runtime.Operation{{ID: "createOrder", Method: "POST", Path: "/orders", Idempotent: true, KeyHeader: "Idempotency-Key"}}
	// Each router has one route, whose handler sends the usual 404.
	for name, newRouter := range map[string]func(method, path string) http.Handler{
		"http": func(method, path string) http.Handler {
			mux := http.NewServeMux()
			mux.HandleFunc(method+" "+path, http.NotFound)
			return mux
		},
		"gin": func(method, path string) http.Handler {
			engine := gin.New()
			engine.HandleMethodNotAllowed = true
			engine.Handle(method, path, func(c *gin.Context) { c.String(http.StatusNotFound, "404 page not found") })
			return engine
		},
		"chi": func(method, path string) http.Handler {
			router := chi.NewRouter()
			noRoute := func(w http.ResponseWriter, r *http.Request) {
				runtime.RecordNoRoute(r)
				http.NotFound(w, r)
			}
			router.NotFound(noRoute)
			router.MethodNotAllowed(noRoute)
			router.MethodFunc(method, path, func(w http.ResponseWriter, r *http.Request) {
				// The 404 of an in-process request says nothing about this one.
				nested := httptest.NewRequestWithContext(r.Context(), "POST", "/missing", nil)
				noRoute(w, nested)
			})
			return router
		},
	} {
		for route, want := range map[[2]string]int{{"POST", "/other"}: 201, {"GET", "/orders"}: 201, {"POST", "/orders"}: 404} {
			records, err := memory.New(memory.Options{})
			if err != nil {
				t.Fatal(err)
			}
			guard, err := runtime.NewGuard(records, runtime.Config{})
			if err != nil {
				t.Fatal(err)
			}
			key := newKey()
			send := func(router http.Handler) int {
				w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(runtime.WithPrincipal(t.Context(), "ann"), "POST", "/orders", nil)
				r.Header.Set("Idempotency-Key", key)
				runtime.Protect(runtime.Middleware(guard, operations)(router), guard, operations...).ServeHTTP(w, r)
				return w.Code
			}
			first := send(newRouter(route[0], route[1]))
			retry := send(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusCreated) }))
			if first != 404 && first != 405 || retry != want {
				t.Errorf("%s with %s: got %d and then %d, want 404 or 405 and then %d", name, route, first, retry, want)
			}
			guard.Close(t.Context())
		}
	}
}
