package mount

import (
	"cmp"
	"context"
	"net/http"
	"strconv"
	"strings"
	"testing"

	echo4 "github.com/labstack/echo/v4"
	echo5 "github.com/labstack/echo/v5"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/runtime/echov5"
)

// wallet is an Echo application of either version, with an API whose keys are scoped to principals.
type wallet struct {
	http.Handler
	mount func(base string, routes []codec.Route)
	// post adds a route, which has the Middleware of guard unless that is nil.
	post    func(path string, guard *runtime.Guard)
	protect func(*runtime.Guard)
	// hooked counts the calls of the application's hook for new routes.
	hooked *int
}

var pay = &runtime.Operation{
	ID: "pay", Method: "POST", Path: "/v1/{prefix}/accounts/{id}/payments", Status: http.StatusNoContent,
	Idempotent: true, KeyHeader: "Idempotency-Key", CheckKey: func(string) error { return nil },
}

func payRoutes(guard *runtime.Guard) []codec.Route {
	table := codec.NewRouteTable([]*runtime.Operation{pay})
	table.Add(pay, guard, func(w http.ResponseWriter, _ *http.Request) error { w.WriteHeader(pay.Status); return nil })
	return table.Routes()
}

// requestedStatus returns the status that a test wants from the application's own route.
func requestedStatus(r *http.Request) int {
	status, _ := strconv.Atoi(r.Header.Get("Status"))
	return cmp.Or(status, pay.Status)
}

func wallet4(middleware func(http.Handler) http.Handler) wallet {
	e, hooked := echo4.New(), new(int)
	e.OnAddRouteHandler = func(string, echo4.Route, echo4.HandlerFunc, []echo4.MiddlewareFunc) { *hooked++ }
	e.Use(echo4.WrapMiddleware(middleware))
	return wallet{
		Handler: e,
		mount:   func(base string, routes []codec.Route) { echov4.Mount(e, e.Group(base), routes) },
		post: func(path string, guard *runtime.Guard) {
			handler := func(c echo4.Context) error { return c.NoContent(requestedStatus(c.Request())) }
			if guard != nil {
				handler = echov4.Middleware(guard, []*runtime.Operation{pay})(handler)
			}
			e.POST(path, handler)
		},
		protect: func(guard *runtime.Guard) { echov4.Protect(e, guard, pay) },
		hooked:  hooked,
	}
}

func wallet5(middleware func(http.Handler) http.Handler) wallet {
	e, hooked := echo5.New(), new(int)
	e.OnAddRoute = func(echo5.Route) error { *hooked++; return nil }
	e.Use(echo5.WrapMiddleware(middleware))
	return wallet{
		Handler: e,
		mount:   func(base string, routes []codec.Route) { echov5.Mount(e, e.Group(base), routes) },
		post: func(path string, guard *runtime.Guard) {
			handler := func(c *echo5.Context) error { return c.NoContent(requestedStatus(c.Request())) }
			if guard != nil {
				handler = echov5.Middleware(guard, []*runtime.Operation{pay})(handler)
			}
			e.POST(path, handler)
		},
		protect: func(guard *runtime.Guard) { echov5.Protect(e, guard, pay) },
		hooked:  hooked,
	}
}

// authenticateAndCache sets a principal, and does what the request's Middleware header says.
func authenticateAndCache(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx := r.Context()
		switch r.Header.Get("Middleware") {
		case "cache":
			w.WriteHeader(pay.Status)
			return
		case "new context":
			ctx = context.Background()
		}
		next.ServeHTTP(w, r.WithContext(runtime.WithPrincipal(ctx, "alice")))
	})
}

// refused replaces the number of expected errors if the request must not run at all.
const refused = -1

func TestShadowedRouteIsRefusedOrLogged(t *testing.T) {
	t.Parallel()
	const route = "/v1/:prefix/accounts/:id/payments"
	type guard = *runtime.Guard
	for name, c := range map[string]struct {
		// then continues a setup that has mounted the API at the root, with g.
		then func(a wallet, g, other guard)
		base string
		want int
	}{
		"replaced":               {func(a wallet, _, _ guard) { a.post(route, nil) }, "", refused},
		"other parameter name":   {func(a wallet, _, _ guard) { a.post("/v1/:bank/accounts/:name/payments", nil) }, "", refused},
		"no leading slash":       {func(a wallet, _, _ guard) { a.post(route[1:], nil) }, "", refused},
		"hard-coded prefix":      {func(a wallet, _, _ guard) { a.post("/v1/p/accounts/:id/payments", nil) }, "", refused},
		"replaced, two mounts":   {func(a wallet, g, _ guard) { a.mount("/v2", payRoutes(g)); a.post(route, nil) }, "", refused},
		"replaced, two guards":   {func(a wallet, _, g guard) { a.mount("/v2", payRoutes(g)); a.post(route, nil) }, "", refused},
		"replaced, with Protect": {func(a wallet, g, _ guard) { a.protect(g); a.post(route, nil) }, "", refused},
		"group without a slash":  {func(a wallet, g, _ guard) { a.mount("v2", payRoutes(g)); a.post("/v2"+route, nil) }, "/v2", refused},
		"Middleware on another route": {func(a wallet, g, _ guard) {
			g.DeclareEndpoints([]string{pay.Endpoint()})
			a.post("/admin"+route, g)
			a.post(route, nil)
		}, "", 1},

		"correct":                   {func(wallet, guard, guard) {}, "", 0},
		"two mounts":                {func(a wallet, g, _ guard) { a.mount("/v2", payRoutes(g)) }, "/v2", 0},
		"two guards":                {func(a wallet, _, g guard) { a.mount("/v2", payRoutes(g)) }, "/v2", 0},
		"second mount, no guard":    {func(a wallet, _, _ guard) { a.mount("/v2", payRoutes(nil)) }, "/v2", 0},
		"more specific route":       {func(a wallet, _, _ guard) { a.post("/v1/:prefix/accounts/7/payments", nil) }, "", 0},
		"route with the same end":   {func(a wallet, _, _ guard) { a.post("/admin"+route, nil) }, "/admin", 0},
		"own route with Middleware": {func(a wallet, g, _ guard) { a.post(route, g) }, "", 0},
	} {
		for echo, newWallet := range map[string]func(func(http.Handler) http.Handler) wallet{"echo4": wallet4, "echo5": wallet5} {
			t.Run(name+"/"+echo, func(t *testing.T) {
				g, log := newGuard(t)
				other, otherLog := newGuard(t)
				a := newWallet(authenticateAndCache)
				a.mount("", payRoutes(g))
				c.then(a, g, other)
				for i, middleware := range []string{"none", "none", "cache", "new context"} {
					got := version{base: c.base}.send(a, "POST /v1/p/accounts/7/payments", "Idempotency-Key", strconv.Itoa(i), "Middleware", middleware)
					if c.want == refused {
						if got.Code != 500 || !strings.Contains(got.Body.String(), "misconfigured") {
							t.Fatalf("request %d: got %d %s, want a refusal", i, got.Code, got.Body)
						}
						continue
					}
					logs := log.String() + otherLog.String()
					hasWantedErrors := strings.Count(logs, "level=ERROR") == c.want && strings.Count(logs, "without passing through the guard") == c.want
					if got.Code != pay.Status || !hasWantedErrors {
						t.Fatalf("request %d: got %d %s, want 204 and %d errors in the log:\n%s", i, got.Code, got.Body, c.want, logs)
					}
				}
				before := *a.hooked
				if a.post("/health", nil); *a.hooked != before+1 {
					t.Error("the application's hook no longer sees new routes")
				}
			})
		}
	}
}

func TestShadowedRouteIsLoggedAfterAnySuccess(t *testing.T) {
	t.Parallel()
	redirecting := *pay
	redirecting.Status = http.StatusSeeOther
	for status, want := range map[string]int{"200": 1, "303": 1, "302": 0, "400": 0} {
		for _, isProtected := range []bool{false, true} {
			for echo, a := range map[string]wallet{"echo4": wallet4(authenticateAndCache), "echo5": wallet5(authenticateAndCache)} {
				g, log := newGuard(t)
				table := codec.NewRouteTable([]*runtime.Operation{&redirecting})
				table.Add(&redirecting, g, func(http.ResponseWriter, *http.Request) error { return nil })
				g.DeclareEndpoints([]string{pay.Endpoint()})
				a.mount("", table.Routes())
				a.post("/admin/v1/:prefix/accounts/:id/payments", g)
				if isProtected {
					a.protect(g)
				}
				a.post("/v1/:prefix/accounts/:id/payments", nil)
				version{}.send(a, "POST /v1/p/accounts/7/payments", "Idempotency-Key", "1", "Status", status)
				if got := strings.Count(log.String(), "without passing through the guard"); got != want {
					t.Errorf("%s, status %s, Protect = %t: got %d errors, want %d", echo, status, isProtected, got, want)
				}
			}
		}
	}
}
