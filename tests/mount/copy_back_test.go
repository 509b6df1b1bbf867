package mount

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
)

const exampleKey = "01900000-0000-7000-8000-000000000001"

// A test or a retrying middleware may serve one *http.Request twice. Protect must not take the
// pattern from the first time as a sign that it wraps a single route, and replay ahead of the mux.
func TestRequestServedTwicePassesMiddleware(t *testing.T) {
	t.Parallel()
	guard := newQuietGuard(t, runtime.Config{})
	runs, isAllowed := 0, true
	api := generated.API{DropNamespace: func(context.Context, generated.DropNamespaceInput) error {
		runs++
		return nil
	}}
	handler := generated.Handler(api, guard)
	mux := http.NewServeMux()
	mux.HandleFunc("DELETE /v1/namespaces/{namespace}", func(w http.ResponseWriter, r *http.Request) {
		if !isAllowed {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		handler.ServeHTTP(w, r.WithContext(runtime.WithPrincipal(r.Context(), "ann")))
	})
	server := runtime.Protect(mux, guard)

	r := httptest.NewRequest("DELETE", "/v1/namespaces/sales", nil)
	r.Header.Set("Idempotency-Key", exampleKey)
	for i, want := range []int{http.StatusNoContent, http.StatusNoContent, http.StatusForbidden} {
		isAllowed = want != http.StatusForbidden
		w := httptest.NewRecorder()
		server.ServeHTTP(w, r)
		if w.Code != want || runs != 1 {
			t.Errorf("request %d: got %d after %d runs, want %d", i, w.Code, runs, want)
		}
	}
}

// All shallow copies of a request share its path values. Behind a timeout middleware, writing them
// would race with the outer router's middleware, which can crash the process.
func TestOuterRouterKeepsItsPathValues(t *testing.T) {
	t.Parallel()
	for name, protect := range entryPointsHTTP {
		mux := http.NewServeMux()
		mux.HandleFunc("POST /own/{tenant}/{id}", func(http.ResponseWriter, *http.Request) {})
		server := protect(mux, newQuietGuard(t, runtime.Config{}))

		r := httptest.NewRequest("POST", "/own/a/7", nil)
		r.Header.Set("Idempotency-Key", exampleKey)
		r.Pattern = "/own/{id}/*" // as chi sets it
		r.SetPathValue("id", "a")
		server.ServeHTTP(httptest.NewRecorder(), r.WithContext(t.Context()))
		if id, tenant := r.PathValue("id"), r.PathValue("tenant"); id != "a" || tenant != "" {
			t.Errorf("%s: the outer router's path values are id %q and tenant %q, want a and none", name, id, tenant)
		}
	}
}
