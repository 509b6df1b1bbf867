package routers

import (
	"encoding/json"
	"io"
	"net/http"

	"github.com/onceberg/onceberg/internal/testkit/plaincatalog"
	"github.com/onceberg/onceberg/runtime"
)

func onServeMux(b *backend, guard *runtime.Guard) *http.Server {
	handler := newServeMux(b)
	server := &http.Server{Handler: runtime.Protect(handler, guard)}
	return server
}

// withReadmeLines runs the guard after the authentication.
func withReadmeLines(b *backend, guard *runtime.Guard) *http.Server {
	router, authenticate := newRoutes(b), b.authenticate
	handler := runtime.Middleware(guard, runtime.IcebergOperations())(router)
	handler = authenticate(handler) // and your other middleware
	handler = runtime.Protect(handler, guard)
	return &http.Server{Handler: handler}
}

func belowServeMux(b *backend, guard *runtime.Guard) *http.Server {
	handler, outer := newServeMux(b), http.NewServeMux()
	outer.Handle("/catalog/", http.StripPrefix("/catalog", runtime.Protect(handler, guard)))
	return &http.Server{Handler: outer}
}

func newServeMux(b *backend) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/v1/", b.authenticate(newRoutes(b)))
	return mux
}

func newRoutes(b *backend) *http.ServeMux {
	group := http.NewServeMux()
	for _, route := range b.routes() {
		group.Handle(route.Method+" /v1"+route.Path, b.httpHandler(route, (*http.Request).PathValue))
	}
	return group
}

func (b *backend) authenticate(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !b.Accepts(r.Header.Get("Authorization")) {
			http.Error(w, "invalid token", http.StatusUnauthorized)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func (b *backend) httpHandler(route plaincatalog.Route, parameter func(*http.Request, string) string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		status, response := b.serve(route, r.Method, parameter(r, "namespace"), parameter(r, "table"), body)
		if status == noResponse {
			return
		}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		json.NewEncoder(w).Encode(response)
	})
}
