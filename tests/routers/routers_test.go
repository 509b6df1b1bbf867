package routers

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/onceberg/onceberg/internal/testkit/plaincatalog"
	"github.com/onceberg/onceberg/runtime"
)

// recipe returns a server with authentication on a group of routes.
type recipe func(*backend, *runtime.Guard) *http.Server

// guardMiddleware adapts the guard to the type that a router's Use method takes.
type guardMiddleware func(*runtime.Guard) func(http.Handler) http.Handler

func useMiddleware(guard *runtime.Guard) func(http.Handler) http.Handler {
	return runtime.Middleware(guard, runtime.IcebergOperations())
}

func useProtect(guard *runtime.Guard) func(http.Handler) http.Handler {
	return func(next http.Handler) http.Handler { return runtime.Protect(next, guard) }
}

var plainName = plaincatalog.Name{Namespace: "sales", Table: "orders"}

func TestRecipes(t *testing.T) {
	t.Parallel()
	names := map[string]plaincatalog.Name{
		"plain":   plainName,
		"escaped": {Namespace: "sales\x1fsüd ost", Table: "100% a?#%41"},
		// Only these characters make net/http keep the encoded path, in URL.RawPath.
		"reserved": {Namespace: "a/b\x1fc+d", Table: "e/f+g h%2F;"},
	}
	for _, r := range []struct {
		name, basePath string
		build          recipe
	}{
		{"http-readme", "", withReadmeLines},
		{"http", "", onServeMux},
		{"http-mounted", "/catalog", belowServeMux},
		{"gin", "", onGin},
		{"gin-net-http-lines", "", aroundGin},
		{"fiber2", "", onFiber2},
		{"fiber3", "", onFiber3},
		{"chi-readme", "", aroundChi},
		{"chi", "", onChi},
		{"chi-mounted", "/catalog", belowChi},
		{"chi-use-middleware", "", inChiRouter(useMiddleware)},
		{"chi-use-protect", "", inChiRouter(useProtect)},
		{"chi-group-middleware", "", inChiGroup(useMiddleware)},
		{"chi-group-protect", "", inChiGroup(useProtect)},
		{"chi-both", "", afterChiAuthentication},
	} {
		for situation, check := range situations {
			// Without Protect, a server with authentication advertises no keys.
			if situation == "keys are advertised" && strings.HasSuffix(r.name, "-middleware") {
				continue
			}
			for kind, name := range names {
				t.Run(r.name+"/"+situation+"/"+kind, func(t *testing.T) {
					t.Parallel()
					synctest.Test(t, func(t *testing.T) { check(start(t, r.basePath, name, r.build)) })
				})
			}
		}
	}
}

// wantFiberRejection checks that no handler runs if the guard is behind adaptor.HTTPMiddleware.
func wantFiberRejection(t *testing.T, newApp func(*backend, func(http.Handler) http.Handler) http.Handler) {
	for _, guarded := range []guardMiddleware{useMiddleware, useProtect} {
		for _, isInChain := range []bool{false, true} {
			s := start(t, "", plainName, func(b *backend, guard *runtime.Guard) *http.Server {
				middleware := guarded(guard)
				if isInChain {
					middleware = func(next http.Handler) http.Handler { return guarded(guard)(b.authenticate(next)) }
				}
				return &http.Server{Handler: newApp(b, middleware)}
			})
			s.send(request{method: "GET", path: "/config"}).want(500, "adaptor.FiberApp")
			s.send(s.createRequest()).want(500, "adaptor.FiberApp")
			s.wantMutations(0)
			s.wantLog("adaptor.FiberApp")
		}
	}
}
