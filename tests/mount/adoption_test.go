package mount

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"
	echo4 "github.com/labstack/echo/v4"
	echo5 "github.com/labstack/echo/v5"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/runtime/echov5"
	"github.com/onceberg/onceberg/store/memory"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// These tests cover an application with a non-Iceberg API that adopts the library one route at a
// time.

var (
	getOrder     = &runtime.Operation{ID: "getOrder", Method: "GET", Path: "/orders/{id}", Status: 200}
	getAddresses = &runtime.Operation{ID: "getAddresses", Method: "GET", Path: "/customers/{id}/addresses", Status: 200}
	payOrder     = &runtime.Operation{
		ID: "payOrder", Method: "POST", Path: "/orders/{id}/pay", Status: 201,
		Idempotent: true, KeyHeader: "Idempotency-Key", CheckKey: func(string) error { return nil },
	}
)

// shop is an Echo application of either version. Its error handler sends 410.
type shop struct {
	http.Handler
	// own adds one of the application's routes. The method may be "ANY".
	own     func(method, path string, h runtime.Handler)
	mount   func([]codec.Route)
	protect func(*runtime.Guard)
}

// newShop returns a shop that has middleware on its group, or on the router if v uses Register.
func newShop(v version, middleware func(http.Handler) http.Handler) shop {
	if strings.HasSuffix(v.name, "4") {
		e := echo4.New()
		e.HTTPErrorHandler = func(err error, c echo4.Context) { c.String(410, err.Error()) }
		group := e.Group(v.base)
		s := shop{Handler: e, protect: func(g *runtime.Guard) { echov4.Protect(e, g, payOrder) }}
		s.own = func(method, path string, h runtime.Handler) {
			handler := func(c echo4.Context) error { return h(c.Response(), c.Request()) }
			if method == "ANY" {
				group.Any(path, handler)
				return
			}
			group.Add(method, path, handler)
		}
		if v.base == "" {
			e.Use(echo4.WrapMiddleware(middleware))
			s.mount = func(routes []codec.Route) { echov4.Register(e, routes) }
			return s
		}
		group.Use(echo4.WrapMiddleware(middleware))
		s.mount = func(routes []codec.Route) { echov4.Mount(e, group, routes) }
		return s
	}

	e := echo5.New()
	e.HTTPErrorHandler = func(c *echo5.Context, err error) { c.String(410, err.Error()) }
	group := e.Group(v.base)
	s := shop{Handler: e, protect: func(g *runtime.Guard) { echov5.Protect(e, g, payOrder) }}
	s.own = func(method, path string, h runtime.Handler) {
		method = strings.Replace(method, "ANY", echo5.RouteAny, 1)
		group.Add(method, path, func(c *echo5.Context) error { return h(c.Response(), c.Request()) })
	}
	if v.base == "" {
		e.Use(echo5.WrapMiddleware(middleware))
		s.mount = func(routes []codec.Route) { echov5.Register(e, routes) }
		return s
	}
	group.Use(echo5.WrapMiddleware(middleware))
	s.mount = func(routes []codec.Route) { echov5.Mount(e, group, routes) }
	return s
}

type functions map[*runtime.Operation]runtime.Handler

func (f functions) routes(guard *runtime.Guard, more ...*runtime.Operation) []codec.Route {
	operations := append([]*runtime.Operation{getOrder, getAddresses, payOrder}, more...)
	table := codec.NewRouteTable(operations)
	implemented := []string{}
	for _, op := range operations {
		handler := func(http.ResponseWriter, *http.Request) error { return runtime.NotImplemented(op) }
		if f[op] != nil {
			handler = f[op]
			implemented = append(implemented, op.Endpoint())
		}
		table.Add(op, guard, handler)
	}
	guard.DeclareEndpoints(implemented)
	return table.Routes()
}

// sends returns a handler that writes the value of status and the caller's name.
func sends(status *int) runtime.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		w.WriteHeader(*status)
		fmt.Fprint(w, runtime.Principal(r.Context()))
		return nil
	}
}

// signIn accepts any token but "invalid", and takes it as the caller's name.
func signIn(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name := r.Header.Get("Authorization")
		if name == "invalid" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		next.ServeHTTP(w, r.WithContext(runtime.WithPrincipal(r.Context(), name)))
	})
}

func TestOwnRouteWithLongestPathIsKept(t *testing.T) {
	forEach(t, versions, func(t *testing.T, v version) {
		for _, f := range []functions{{payOrder: sends(new(201))}, {}} {
			for _, method := range []string{"GET", "ANY"} {
				guard, log := newGuard(t)
				s := newShop(v, signIn)
				s.own(method, "/customers/:customer/addresses", sends(new(203)))
				s.mount(f.routes(guard))
				if got := v.send(s, "GET /customers/1/addresses"); got.Code != 203 || log.Len() > 0 {
					t.Errorf("%s route, %d functions: got %d and log %q, want 203 and no log", method, len(f), got.Code, log)
				}
			}
		}
	})
}

func TestNonIcebergAPIGets404And405(t *testing.T) {
	forEach(t, versions, func(t *testing.T, v version) {
		guard, _ := newGuard(t)
		s := newShop(v, signIn)
		s.mount(functions{getOrder: sends(new(200)), payOrder: sends(new(201))}.routes(guard))
		for request, want := range map[string]string{
			"GET /orders/1/nope": "404 ", "POST /customers/1/addresses/2": "404 ",
			"GET /orders/1/pay": "405 POST", "DELETE /orders/1": "405 GET",
		} {
			w := v.send(s, request)
			if got := fmt.Sprint(w.Code, " ", strings.TrimPrefix(w.Header().Get("Allow"), "OPTIONS, ")); got != want {
				t.Errorf("%s: got %s %s, want %s", request, got, w.Body, want)
			}
		}
		// Middleware matches the end of a path, and stores the response.
		wrapped := runtime.Middleware(guard, []*runtime.Operation{payOrder})(s)
		if w := v.send(wrapped, "POST /orders/1/orders/2/pay", "Idempotency-Key", uuid.NewString()); w.Code != 400 {
			t.Errorf("behind the guard: got %d %s, want 400", w.Code, w.Body)
		}
	})
}

// Echo has one route for both operations, and only the second has a function.
func TestOwnRouteAndJoinedFunction(t *testing.T) {
	forEach(t, versions[:2], func(t *testing.T, v version) {
		for _, path := range []string{"/plans", "/recurring-subscriptions"} {
			archive := &runtime.Operation{ID: "archive", Method: "POST", Path: path + "/{id}:archive", Status: 200}
			cancel := &runtime.Operation{ID: "cancel", Method: "POST", Path: path + "/{id}:cancel", Status: 200}
			guard, _ := newGuard(t)
			s := newShop(v, signIn)
			s.own("POST", path+"/:id", sends(new(203)))
			if panicOf(func() { s.mount(functions{cancel: sends(new(200))}.routes(guard, archive, cancel)) }) == "" {
				t.Errorf("%s: want a panic, because only one of the two handlers can run", path)
			}
		}
	})
}

// panicOf returns the text of f's panic, or "" if it returns.
func panicOf(f func()) (text string) {
	defer func() {
		if value := recover(); value != nil {
			text = fmt.Sprint(value)
		}
	}()
	f()
	return ""
}

// The application guards its own routes with one generated package, and mounts another's handlers.
// That package is either a copy or another version of the API.
func TestMiddlewareFromAnotherPackage(t *testing.T) {
	forEach(t, versions, func(t *testing.T, v version) {
		for name, change := range map[string]func(*runtime.Operation){
			"copy":           func(*runtime.Operation) {},
			"no key":         func(op *runtime.Operation) { op.Idempotent, op.KeyHeader, op.CheckKey = false, "", nil },
			"other header":   func(op *runtime.Operation) { op.KeyHeader = "Request-Key" },
			"another status": func(op *runtime.Operation) { op.Status = 204 },
		} {
			for _, mode := range []runtime.Mode{runtime.ModeTwoPhase, runtime.ModeTransactional} {
				t.Run(name+"/"+string(mode), func(t *testing.T) {
					older := []*runtime.Operation{new(*payOrder), new(*getAddresses), pay}
					change(older[0])
					var refusal error
					guard := newSQLGuard(t, runtime.Config{Mode: mode, Authorize: func(_ context.Context, r *runtime.Request) error {
						if slices.Contains(older, r.Operation) {
							return nil
						}
						return refusal
					}})
					guarded := runtime.Middleware(guard, older)
					s := newShop(v, func(next http.Handler) http.Handler { return signIn(guarded(next)) })
					runs := 0
					s.mount(functions{getAddresses: sends(new(200)), payOrder: func(w http.ResponseWriter, r *http.Request) error {
						runs++
						return codec.Respond(w, r, payOrder, runs, "application/json")
					}}.routes(guard))
					send := func(request, key string) *httptest.ResponseRecorder {
						headers := []string{"Authorization", "ann", "Idempotency-Key", key}
						if key == "" {
							headers = headers[:2]
						}
						return v.send(s, request, headers...)
					}

					if older[0].KeyHeader == payOrder.KeyHeader { // Middleware would replay without this package's checks
						for _, want := range []string{"misconfigured", `"code":500`} {
							if got := send("POST /orders/1/pay", "pay-1"); !strings.Contains(got.Body.String(), want) || runs != 0 {
								t.Errorf("got %d %s after %d runs, want a refusal", got.Code, got.Body, runs)
							}
						}
						return
					}
					for want, err := range map[int]error{403: errSuspended, 503: context.DeadlineExceeded} {
						refusal = err
						for _, r := range [][2]string{{"POST /orders/1/pay", "pay-1"}, {"POST /orders/1/pay", ""}, {"GET /customers/1/addresses", ""}} {
							if got := send(r[0], r[1]); got.Code != want {
								t.Errorf("%q: got %d %s, want %d from Authorize", r, got.Code, got.Body, want)
							}
						}
					}
					refusal = nil
					for _, replayed := range []string{"", "true"} {
						got := send("POST /orders/1/pay", "pay-1")
						if got.Code != 201 || strings.TrimSpace(got.Body.String()) != "1" || got.Header().Get("Idempotency-Replayed") != replayed {
							t.Errorf("got %d %v %s, want 201 from the first run, with Idempotency-Replayed %q", got.Code, got.Header(), got.Body, replayed)
						}
					}
					if got := send("POST /orders/1/pay", ""); got.Code != 201 || runs != 2 {
						t.Errorf("without a key: got %d %s after %d runs, want 201 after 2", got.Code, got.Body, runs)
					}
				})
			}
		}
	})
}

// Version 1's Middleware covers the whole server. In version 2, the operation has another name.
func TestKeyedRequestBehindAnotherVersionIsRefused(t *testing.T) {
	forEach(t, versions, func(t *testing.T, v version) {
		for name, c := range map[string]struct{ hasKey, hasOwnGuard bool }{
			"key": {hasKey: true}, "key, two guards": {true, true}, "transaction": {}, "transaction, two guards": {hasOwnGuard: true},
		} {
			older := &runtime.Operation{ID: "settle", Method: "POST", Path: "/orders/{order}/pay", Status: 201}
			if c.hasKey {
				older.Idempotent, older.KeyHeader, older.CheckKey = true, payOrder.KeyHeader, payOrder.CheckKey
			}
			guard := newSQLGuard(t, runtime.Config{Mode: runtime.ModeTransactional})
			guarded := runtime.Middleware(guard, []*runtime.Operation{older, pay})
			s := newShop(v, func(next http.Handler) http.Handler {
				return signIn(guarded(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					tx, _ := sqlstore.Tx(r.Context())
					if _, err := tx.ExecContext(r.Context(), "SELECT 1"); err != nil { // in place of SET LOCAL ROLE
						t.Error(err)
					}
					next.ServeHTTP(w, r)
				})))
			})
			if c.hasOwnGuard {
				guard = newSQLGuard(t, runtime.Config{Mode: runtime.ModeTransactional})
			}
			s.mount(functions{payOrder: sends(new(201))}.routes(guard))
			for range 2 {
				got := v.send(s, "POST /orders/1/pay", "Authorization", "ann", "Idempotency-Key", "pay-1")
				if got.Code != 500 || !strings.Contains(got.Body.String(), "each API version") {
					t.Errorf("%s: got %d %s, want a refusal that names the remedy", name, got.Code, got.Body)
				}
			}
			if got := v.send(s, "POST /orders/1/pay", "Authorization", "ann"); got.Code != 201 {
				t.Errorf("%s: got %d %s without a key, want 201", name, got.Code, got.Body)
			}
		}
	})
}

// Version 1 has the application's own routes and relies on Protect, while version 2 is mounted.
func TestProtectGuardsOwnVersionBesideAMountedOne(t *testing.T) {
	t.Parallel()
	guard, _ := newGuard(t)
	runs := map[string]int{}
	handler := func(w http.ResponseWriter, r *http.Request) error {
		runs[r.URL.Path]++
		w.WriteHeader(http.StatusCreated)
		return nil
	}
	e := echo4.New()
	e.Use(echo4.WrapMiddleware(signIn))
	e.POST("/v1/orders/:id/pay", func(c echo4.Context) error { return handler(c.Response(), c.Request()) })
	echov4.Mount(e, e.Group("/v2"), functions{payOrder: handler}.routes(guard))
	echov4.Protect(e, guard, new(*payOrder))
	for _, base := range []string{"/v1", "/v2"} {
		for range 2 {
			got := version{base: base}.send(e, "POST /orders/1/pay", "Authorization", "ann", "Idempotency-Key", "pay"+base)
			if n := runs[base+"/orders/1/pay"]; got.Code != 201 || n != 1 {
				t.Errorf("%s: got %d %s after %d runs, want 201 after one", base, got.Code, got.Body, n)
			}
		}
	}
}

func TestFunctionDoesNotTakeOverAnOwnRoute(t *testing.T) {
	forEach(t, versions, func(t *testing.T, v version) {
		for _, method := range []string{"POST", "ANY"} {
			guard, _ := newGuard(t)
			s := newShop(v, signIn)
			s.own(method, "/orders/:order/pay", sends(new(203)))
			if got := panicOf(func() { s.mount(functions{payOrder: sends(new(201))}.routes(guard)) }); !strings.Contains(got, "/orders/:id/pay") {
				t.Errorf("%s: panic = %q, want one that names the route", method, got)
			}
		}
	})
}

func TestOwnRouteWithExtensionIsRefused(t *testing.T) {
	forEach(t, versions, func(t *testing.T, v version) {
		op := new(*payOrder)
		op.Path = "/shop/payments.{format}"
		guard, _ := newGuard(t)
		s := newShop(v, signIn)
		s.mount(functions{op: sends(new(201))}.routes(guard, op))
		s.own("POST", "/shop/payments.:format", sends(new(203)))
		if got := v.send(s, "POST /shop/payments.json", "Idempotency-Key", "pay-1"); got.Code != 500 {
			t.Errorf("got %d %s, want a refusal", got.Code, got.Body)
		}
	})
}

func TestMiddlewareSeesTheDeclaredPath(t *testing.T) {
	t.Parallel()
	for declared, other := range map[string]string{"/café": "/caf%c3%a9/1", "/caf%C3%A9": "/café/1"} {
		op := &runtime.Operation{ID: "close", Method: "DELETE", Path: declared + "/{id}", Status: 204}
		route := declared + "/:id"
		var seen string
		e4, e5 := echo4.New(), echo5.New()
		e4.Use(func(next echo4.HandlerFunc) echo4.HandlerFunc {
			return func(c echo4.Context) error { seen = c.Path(); return next(c) }
		})
		e5.Use(func(next echo5.HandlerFunc) echo5.HandlerFunc {
			return func(c *echo5.Context) error { seen = c.Path(); return next(c) }
		})
		guard, _ := newGuard(t)
		routes := functions{op: sends(new(204))}.routes(guard, op)
		echov4.Mount(e4, e4.Group("/:shop"), routes)
		echov5.Mount(e5, e5.Group("/:shop"), routes)
		for _, server := range []http.Handler{e4, e5} {
			for _, path := range []string{"/caf%C3%A9/1", other, "/caf%C3%A9/%31", "/caf%C3%A9/a%2Fb", "/caf%C3%A9/a%20b"} {
				if got := (version{base: "/north"}).send(server, "DELETE "+path); got.Code != 204 || seen != "/:shop"+route {
					t.Errorf("%T, %s: got %d on route %s, want 204 on %s", server, path, got.Code, seen, route)
				}
			}
		}
	}
}

// The generated Handler has no function for the GET, which the application serves beside it.
func TestOwnGETBesideHandlerAuthorizesReplay(t *testing.T) {
	t.Parallel()
	guard, _ := newGuard(t)
	status := new(200)
	mux := http.NewServeMux()
	mux.Handle("/", codec.NewRouter(functions{payOrder: sends(new(201))}.routes(guard)))
	mux.HandleFunc("GET /orders/{id}", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(*status) })
	server := runtime.Protect(signIn(mux), guard, payOrder)
	for _, step := range [][2]int{{200, 201}, {200, 201}, {403, 500}, {501, 201}} {
		*status = step[0]
		if got := (version{}).send(server, "POST /orders/1/pay", "Authorization", "ann", "Idempotency-Key", "pay-1"); got.Code != step[1] {
			t.Errorf("the GET returns %d: got %d %s, want %d", step[0], got.Code, got.Body, step[1])
		}
	}
}

// Config can list only one package's operation, so the setting also applies to its copy.
func TestReadOnlyReachesAnotherPackage(t *testing.T) {
	forEach(t, mounts, func(t *testing.T, v version) {
		listed := []*runtime.Operation{new(*payOrder)}
		guard := newSQLGuard(t, runtime.Config{Mode: runtime.ModeTransactional, ReadOnly: listed})
		guarded := runtime.Middleware(guard, listed)
		s := newShop(v, func(next http.Handler) http.Handler { return signIn(guarded(next)) })
		s.mount(functions{payOrder: func(w http.ResponseWriter, r *http.Request) error {
			if tx, _ := sqlstore.Tx(r.Context()); tx != nil {
				t.Error("the handler got a transaction")
			}
			return codec.RespondEmpty(w, r)
		}}.routes(guard))
		if got := v.send(s, "POST /orders/1/pay", "Authorization", "ann"); got.Code != 201 {
			t.Errorf("got %d %s, want 201", got.Code, got.Body)
		}
	})
}

// A keyed request for a route that Mount keeps is refused if no layer can guard it. If the
// application has a Middleware, only a request that bypasses it shows the mistake.
func TestUnguardedOwnRouteIsReported(t *testing.T) {
	forEach(t, versions, func(t *testing.T, v version) {
		for _, op := range []*runtime.Operation{payOrder, generated.OperationDropNamespace} {
			for name, c := range map[string]struct {
				hasProtect, hasMiddleware, isMiddlewareElsewhere bool
				want                                             string
			}{
				"nothing":                          {want: "ERROR"},
				"Protect":                          {hasProtect: true, want: "ERROR"},
				"Middleware":                       {hasMiddleware: true},
				"Protect and Middleware":           {hasProtect: true, hasMiddleware: true},
				"Middleware elsewhere":             {isMiddlewareElsewhere: true, want: "WARN"},
				"Protect and Middleware elsewhere": {hasProtect: true, isMiddlewareElsewhere: true, want: "ERROR"},
			} {
				guard, log := newGuard(t)
				runs := 0
				var own http.Handler = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
					runs++
					w.WriteHeader(op.Status)
				})
				if c.hasMiddleware {
					own = runtime.Middleware(guard, []*runtime.Operation{op})(own)
				} else if c.isMiddlewareElsewhere {
					runtime.Middleware(guard, []*runtime.Operation{op})
				}
				path, request, routes := "/orders/:id/pay", "POST /orders/1/pay", functions{}.routes
				if op != payOrder {
					path, request = "/v1/namespaces/:n", "DELETE /v1/namespaces/a"
					routes = func(g *runtime.Guard, _ ...*runtime.Operation) []codec.Route {
						return generated.Routes(generated.API{}, g)
					}
					if name == "Protect" {
						c.want = ""
					}
				}
				s := newShop(v, signIn)
				s.own(op.Method, path, func(w http.ResponseWriter, r *http.Request) error { own.ServeHTTP(w, r); return nil })
				s.mount(routes(guard))
				server := s.Handler
				if c.hasProtect {
					server = runtime.Protect(server, guard, op)
				}

				key := uuid.Must(uuid.NewV7()).String()
				for attempt := range 2 {
					got := v.send(server, request, "Authorization", "ann", "Idempotency-Key", key)
					if c.want != "" && (!c.isMiddlewareElsewhere || attempt > 0) {
						if got.Code != 500 || (runs == 1) != c.isMiddlewareElsewhere {
							t.Errorf("%s, %s: got %d after %d runs, want a refusal", op.ID, name, got.Code, runs)
						}
						continue
					}
					levels := regexp.MustCompile(`WARN|ERROR`).FindAllString(log.String(), -1)
					if got.Code != op.Status || strings.Join(levels, " ") != c.want {
						t.Errorf("%s, %s, attempt %d: got %d, want %d and %q in the log:\n%s", op.ID, name, attempt, got.Code, op.Status, c.want, log)
					}
				}
				if runs > 1 {
					t.Errorf("%s, %s: the route ran %d times, and the log has %q", op.ID, name, runs, c.want)
				}
			}
		}
	})
}

func TestOwnRouteKeepsErrorHandler(t *testing.T) {
	forEach(t, versions, func(t *testing.T, v version) {
		for err, want := range map[error]int{errSuspended: 410, runtime.Errorf(404, "", "no such order"): 404} {
			withStore, _ := newGuard(t)
			for _, guard := range []*runtime.Guard{withStore, nil} {
				s := newShop(v, signIn)
				s.mount(functions{payOrder: sends(new(201))}.routes(guard))
				s.own("GET", "/orders/:id", func(http.ResponseWriter, *http.Request) error { return err })
				if got := v.send(s, "GET /orders/1"); got.Code != want {
					t.Errorf("error %q, nil guard = %t: got %d %s, want %d", err, guard == nil, got.Code, got.Body, want)
				}
			}
		}
	})
}

func TestOwnGETAuthorizesReplay(t *testing.T) {
	forEach(t, versions, func(t *testing.T, v version) {
		for _, servedBy := range []string{"earlier route", "later route", "function", "route instead of the API's"} {
			subrequests := 0 // that passed through the middleware
			s := newShop(v, func(next http.Handler) http.Handler {
				return signIn(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if runtime.IsGuardRequest(r.Context()) {
						subrequests++
					}
					next.ServeHTTP(w, r)
				}))
			})
			guard, log := newGuard(t)
			status := new(200)
			f := functions{payOrder: sends(new(201))}
			s.own("GET", "/customers/:id/addresses", sends(new(200)))
			switch servedBy {
			case "earlier route", "route instead of the API's":
				s.own("GET", "/orders/:order", sends(status))
			case "function":
				f[getOrder] = sends(status)
			}
			// The guard also serves another version of the API, which has a function for the GET.
			otherVersion := functions{payOrder: sends(new(201)), getOrder: sends(new(200))}
			if servedBy == "route instead of the API's" {
				otherVersion.routes(guard)
			}
			s.mount(slices.DeleteFunc(f.routes(guard), func(route codec.Route) bool {
				return route.Operation == getOrder && servedBy == "route instead of the API's"
			}))
			otherVersion.routes(guard)
			if servedBy == "later route" {
				s.own("GET", "/orders/:order", sends(status))
			}

			pay := func() int {
				return v.send(s, "POST /orders/1/pay", "Authorization", "ann", "Idempotency-Key", "pay-1").Code
			}
			if first, retry := pay(), pay(); first != 201 || retry != 201 || log.Len() > 0 {
				t.Errorf("%s: got %d, %d and log %q, want 201 twice and no log", servedBy, first, retry, log)
			}
			*status = http.StatusForbidden
			if got := pay(); got != 500 {
				t.Errorf("%s: got %d after access was revoked, want 500", servedBy, got)
			}
			if (subrequests == 0) != (servedBy == "function") {
				t.Errorf("%s: %d subrequests passed through the middleware", servedBy, subrequests)
			}
		}
	})
}

// Middleware has already accepted the retry, so its rejection of the subrequest proves nothing.
func TestOwnLoadBehindSingleUseTokens(t *testing.T) {
	forEach(t, mounts, func(t *testing.T, v version) {
		for _, refusal := range []int{http.StatusUnauthorized, http.StatusTooManyRequests} {
			s := newShop(v, func(next http.Handler) http.Handler {
				return signIn(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if runtime.IsGuardRequest(r.Context()) {
						w.WriteHeader(refusal)
						return
					}
					next.ServeHTTP(w, r)
				}))
			})
			guard, _ := newGuard(t)
			s.own("GET", "/v1/namespaces/:n", sends(new(200)))
			s.mount(generated.Routes(generated.API{
				CreateNamespace: func(context.Context, generated.CreateNamespaceInput) (*generated.CreateNamespaceResponse, error) {
					return &generated.CreateNamespaceResponse{Namespace: []string{"a"}}, nil
				},
			}, guard))
			key := uuid.Must(uuid.NewV7()).String()
			for attempt := range 2 {
				if got := v.send(s, `POST /v1/namespaces {"namespace":["a"]}`, "Authorization", "ann", "Idempotency-Key", key); got.Code != 200 {
					t.Errorf("subrequests get %d: attempt %d got %d %s, want 200", refusal, attempt, got.Code, got.Body)
				}
			}
		}
	})
}

func TestAuthenticationBehindGuardIsReported(t *testing.T) {
	forEach(t, mounts, func(t *testing.T, v version) {
		for _, authorize := range []func(context.Context, *runtime.Request) error{
			nil, func(context.Context, *runtime.Request) error { return nil },
		} {
			records, err := memory.New(memory.Options{})
			if err != nil {
				t.Fatal(err)
			}
			defer records.Close()
			var log bytes.Buffer
			guard, err := runtime.NewGuard(records, runtime.Config{Authorize: authorize, Logger: slog.New(slog.NewTextHandler(&log, nil))})
			if err != nil {
				t.Fatal(err)
			}
			defer guard.Close(t.Context())
			s := newShop(v, signIn)
			s.own("POST", "/orders/:id/pay", sends(new(201)))
			s.protect(guard)

			for _, key := range []string{"payment-00000001", "payment-00000002"} {
				for i, token := range []string{"ann", "ann", "bob", "invalid"} {
					got := v.send(s, "POST /orders/1/pay", "Authorization", token, "Idempotency-Key", key)
					if isAnns := got.Body.String() == "ann"; isAnns != (i == 0) { // Ann's token may be revoked
						t.Errorf("Authorize set = %t: %s got %d %s", authorize != nil, token, got.Code, got.Body)
					}
				}
			}
			if got := strings.Count(log.String(), "WithPrincipal was called after the guard"); got != 1 {
				t.Errorf("Authorize set = %t: got %d errors about the wiring, want 1:\n%s", authorize != nil, got, &log)
			}
		}
	})
}
