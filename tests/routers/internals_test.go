package routers

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/gin-gonic/gin"
	"github.com/go-chi/chi/v5"
	"github.com/google/uuid"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store/memory"
)

// Without an http.Server, the guard sends its read before a drop only to a router whose type name
// it knows. Below another chi router, it must also hide that router's context value, or the read
// would be routed as the drop.
func TestSubrequestReachesItsOwnRoute(t *testing.T) {
	t.Parallel()
	const path = "/v1/namespaces/sales/tables/orders"
	for _, name := range []string{"gin", "chi", "chi below chi"} {
		var routes []string
		route := func(method string) http.HandlerFunc {
			return func(w http.ResponseWriter, _ *http.Request) {
				routes = append(routes, method)
				w.WriteHeader(http.StatusNotFound)
			}
		}
		records, err := memory.New(memory.Options{})
		if err != nil {
			t.Fatal(err)
		}
		guard, err := runtime.NewGuard(records, runtime.Config{})
		if err != nil {
			t.Fatal(err)
		}
		withGin, withChi := gin.New(), chi.NewRouter()
		for _, method := range []string{http.MethodGet, http.MethodDelete} {
			withGin.Handle(method, path, gin.WrapF(route(method)))
			withChi.Method(method, path, route(method))
		}
		guarded := runtime.Middleware(guard, runtime.IcebergOperations())
		outer := chi.NewRouter()
		outer.Mount("/", guarded(withChi))
		server := map[string]http.Handler{"gin": guarded(withGin), "chi": guarded(withChi), "chi below chi": outer}[name]

		r := httptest.NewRequest(http.MethodDelete, path, nil)
		r.Header.Set("Idempotency-Key", uuid.Must(uuid.NewV7()).String())
		server.ServeHTTP(httptest.NewRecorder(), r)
		if reads := slices.Index(routes, http.MethodDelete); reads < 1 || len(routes) != reads+1 {
			t.Errorf("%s: ran the routes %v, want reads and then a single drop", name, routes)
		}
		guard.Close(t.Context())
	}
}
