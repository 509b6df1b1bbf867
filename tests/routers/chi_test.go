package routers

import (
	"net/http"

	"github.com/go-chi/chi/v5"
	"github.com/go-chi/chi/v5/middleware"

	"github.com/onceberg/onceberg/runtime"
)

func onChi(b *backend, guard *runtime.Guard) *http.Server {
	return &http.Server{Handler: runtime.Protect(newChi(b, nil, b.authenticate), guard)}
}

// aroundChi uses the manual's snippet for net/http.
func aroundChi(b *backend, guard *runtime.Guard) *http.Server {
	return &http.Server{Handler: runtime.Protect(b.authenticate(useMiddleware(guard)(newChi(b, nil))), guard)}
}

func belowChi(b *backend, guard *runtime.Guard) *http.Server {
	handler, outer := newChi(b, nil, b.authenticate), chi.NewRouter()
	outer.Mount("/catalog", runtime.Protect(handler, guard))
	return &http.Server{Handler: outer}
}

// inChiRouter installs the guard as middleware that runs before routing.
func inChiRouter(guarded guardMiddleware) recipe {
	return func(b *backend, guard *runtime.Guard) *http.Server {
		return &http.Server{Handler: newChi(b, chi.Chain(guarded(guard)), b.authenticate)}
	}
}

// inChiGroup installs the guard as middleware that chi wraps around each route's handler.
func inChiGroup(guarded guardMiddleware) recipe {
	return func(b *backend, guard *runtime.Guard) *http.Server {
		return &http.Server{Handler: newChi(b, nil, guarded(guard), b.authenticate)}
	}
}

// afterChiAuthentication builds a server that already had Middleware in its documented position and
// then added Protect.
func afterChiAuthentication(b *backend, guard *runtime.Guard) *http.Server {
	return &http.Server{Handler: runtime.Protect(newChi(b, nil, b.authenticate, useMiddleware(guard)), guard)}
}

func newChi(b *backend, ofRouter chi.Middlewares, ofGroup ...func(http.Handler) http.Handler) http.Handler {
	router := chi.NewRouter()
	router.Use(ofRouter...)
	router.Use(middleware.Recoverer, middleware.Compress(1))
	router.Group(func(group chi.Router) {
		group.Use(ofGroup...)
		for _, route := range b.routes() {
			group.Method(route.Method, "/v1"+route.Path, b.httpHandler(route, chiParameter))
		}
	})
	return router
}

// chiParameter returns a path parameter, decoding it if chi routed on the encoded path.
func chiParameter(r *http.Request, name string) string {
	if r.URL.RawPath == "" {
		return chi.URLParam(r, name)
	}
	return unescape(chi.URLParam(r, name))
}
