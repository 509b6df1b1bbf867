package middleware

import (
	"context"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/labstack/echo/v4"
	echo5 "github.com/labstack/echo/v5"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/runtime/echov5"
)

const privateData = `{"data":"private"}`

// shopOperations returns a keyed operation of a non-catalog API, plus the operation that loads an
// order.
func shopOperations(method, path string) []*runtime.Operation {
	op := keyed(method, path, 200, &runtime.Rule{Effect: "unknown"})
	op.CheckKey = func(string) error { return nil }
	return withReads(op, "/orders/{id}")
}

// shopOnGroup returns a server that runs Middleware on a group, after the given middleware.
func shopOnGroup(g *runtime.Guard, operations []*runtime.Operation, h http.HandlerFunc, before ...echo.MiddlewareFunc) *echo.Echo {
	e := echo.New()
	e.Group("", append(before, echov4.Middleware(g, operations))...).Any("/orders/*", echo.WrapHandler(h))
	return e
}

func shopPositions() map[string]func(*runtime.Guard, []*runtime.Operation, http.HandlerFunc) http.Handler {
	servers := maps.Clone(guardPositions)
	delete(servers, "Protect") // it rejects non-Iceberg APIs
	servers["a group"] = func(g *runtime.Guard, operations []*runtime.Operation, h http.HandlerFunc) http.Handler {
		return shopOnGroup(g, operations, h)
	}
	servers["a group and Protect"] = func(g *runtime.Guard, operations []*runtime.Operation, h http.HandlerFunc) http.Handler {
		e := shopOnGroup(g, operations, h)
		echov4.Protect(e, g, operations...)
		return e
	}
	servers["a group of Echo 5"] = func(g *runtime.Guard, operations []*runtime.Operation, h http.HandlerFunc) http.Handler {
		e := echo5.New()
		e.Group("", echov5.Middleware(g, operations)).Any("/orders/*", echo5.WrapHandler(h))
		return e
	}
	servers["no router"] = func(g *runtime.Guard, operations []*runtime.Operation, h http.HandlerFunc) http.Handler {
		server := &http.Server{Handler: runtime.Middleware(g, operations)(h), ReadHeaderTimeout: time.Second}
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			server.Handler.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), http.ServerContextKey, server)))
		})
	}
	return servers
}

func TestSubrequestAuthorizesNonIcebergReplay(t *testing.T) {
	const cancel, cancelURL, item, itemURL = "/orders/{id}/cancel", "/orders/1/cancel", "/orders/{id}/items/{item}", "/orders/1/items/2"
	for name, c := range map[string]struct {
		method, path, url string
		signedSince       int // the first request with a signature, or 0
		read, want        int
	}{
		"allowed":                       {"POST", cancel, cancelURL, 0, 200, 200},
		"revoked":                       {"POST", cancel, cancelURL, 0, 403, 500},
		"logged out":                    {"POST", cancel, cancelURL, 0, 401, 401},
		"hidden":                        {"POST", cancel, cancelURL, 0, 404, 500},
		"gone":                          {"POST", cancel, cancelURL, 0, 410, 200},
		"not implemented":               {"POST", cancel, cancelURL, 0, 501, 200},
		"invalid":                       {"POST", cancel, cancelURL, 0, 400, 500},
		"not acceptable":                {"POST", cancel, cancelURL, 0, 406, 500},
		"unprocessable":                 {"POST", cancel, cancelURL, 0, 422, 500},
		"moved":                         {"POST", cancel, cancelURL, 0, 301, 500},
		"sent to the login":             {"POST", cancel, cancelURL, 0, 302, 401},
		"signed":                        {"POST", cancel, cancelURL, 1, 401, 200},
		"signed and revoked":            {"POST", cancel, cancelURL, 1, 403, 500},
		"signed and hidden":             {"POST", cancel, cancelURL, 1, 404, 500},
		"revoked, then signed":          {"POST", cancel, cancelURL, 2, 403, 500},
		"logged out, then signed":       {"POST", cancel, cancelURL, 2, 401, 500},
		"deleted and forbidden":         {"DELETE", "/orders/{id}", "/orders/1", 0, 403, 200},
		"deleted and failing":           {"DELETE", "/orders/{id}", "/orders/1", 0, 500, 200},
		"deleted with its parent":       {"DELETE", item, itemURL, 0, 404, 200},
		"deleted in a forbidden parent": {"DELETE", item, itemURL, 0, 403, 500},
	} {
		for position, serve := range shopPositions() {
			t.Run(name+"/"+position, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					object, key := &guardedObject{reads: map[string]int{"/orders/1": c.read}}, newKey()
					server := serve(guardOn(t, newRecords(t), runtime.Config{}), shopOperations(c.method, c.path), object.serve)
					for i, want := range []int{200, c.want} {
						headers := []string{"Authorization", "Bearer alice"}
						if c.signedSince != 0 && i+1 >= c.signedSince {
							headers = append(headers, "X-Signature", "x")
						}
						if got := send(server, c.method+" "+c.url, key, headers...); want == 200 {
							wantResponse(t, got, 200, privateData, i == 1)
						} else if got.Code != want {
							t.Errorf("got %d %s, want %d", got.Code, got.Body, want)
						}
					}
				})
			})
		}
	}
}

func TestStreamingSubrequestStopsAfterStatus(t *testing.T) {
	for position, serve := range shopPositions() {
		t.Run(position, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				key, start := newKey(), time.Now()
				server := serve(guardOn(t, newRecords(t), runtime.Config{}), shopOperations("POST", "/orders/{id}/cancel"), func(w http.ResponseWriter, r *http.Request) {
					if io.WriteString(w, privateData); r.Method == http.MethodGet {
						<-r.Context().Done()
					}
				})
				send(server, "POST /orders/1/cancel", key)
				if wantResponse(t, send(server, "POST /orders/1/cancel", key), 200, privateData, true); time.Since(start) != 0 {
					t.Errorf("the retry took %s, want no wait", time.Since(start))
				}
			})
		})
	}
}

// The subrequest passes through the group's middleware again, which cannot serve it as it served the retry.
func TestReplayBehindGroupMiddleware(t *testing.T) {
	const request = "POST /orders/1/cancel"
	for name, newCheck := range map[string]func() func(http.Header) bool{
		"a token is valid once": func() func(http.Header) bool {
			var used sync.Map
			return func(h http.Header) bool {
				_, isUsed := used.LoadOrStore(h.Get("Authorization"), true)
				return !isUsed
			}
		},
		"the token is removed": func() func(http.Header) bool {
			return func(h http.Header) bool {
				defer h.Del("Authorization")
				return h.Get("Authorization") != ""
			}
		},
	} {
		for _, isProtected := range []bool{false, true} {
			t.Run(name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					g, operations, key, accepts := guardOn(t, newRecords(t), runtime.Config{}), shopOperations("POST", "/orders/{id}/cancel"), newKey(), newCheck()
					e := shopOnGroup(g, operations, new(guardedObject).serve, func(next echo.HandlerFunc) echo.HandlerFunc {
						return func(c echo.Context) error {
							if !accepts(c.Request().Header) {
								return echo.ErrUnauthorized
							}
							c.SetRequest(c.Request().WithContext(runtime.WithPrincipal(c.Request().Context(), "alice")))
							return next(c)
						}
					})
					if isProtected {
						echov4.Protect(e, g, operations...)
					}
					for i, token := range []string{"a", "b", "c"} {
						wantResponse(t, send(e, request, key, "Authorization", "Bearer "+token), 200, privateData, i > 0)
					}
				})
			})
		}
	}
}

// The subrequest needs the lock that the retry holds in the group's middleware.
func TestReplayBehindGroupLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, operations, key, lock := guardOn(t, newRecords(t), runtime.Config{}), shopOperations("POST", "/orders/{id}/cancel"), newKey(), make(chan bool, 1)
		e := shopOnGroup(g, operations, new(guardedObject).serve, func(next echo.HandlerFunc) echo.HandlerFunc {
			return func(c echo.Context) error {
				lock <- true
				defer func() { <-lock }()
				return next(c)
			}
		})
		echov4.Protect(e, g, operations...)
		send(e, "POST /orders/1/cancel", key)
		wantResponse(t, send(e, "POST /orders/1/cancel", key), 200, privateData, true)
	})
}

func TestReplayIsCheckedInEveryPathStyle(t *testing.T) {
	for _, c := range []struct {
		method, path, url string
		reads             []string
		want              string // the URL that the guard loads, if any
	}{
		{"POST", "/orders/{id}/cancel/", "/orders/1/cancel/", []string{"/orders/", "/orders/{id}/"}, "/orders/1/"},
		{"PATCH", "/orders/{id}/", "/orders/a%2Fb/", []string{"/orders/{order}/"}, "/orders/a%2Fb/"},
		{"POST", "/orders/{id}:cancel", "/orders/1:cancel", []string{"/orders/{id}/"}, "/orders/1/"},
		{"POST", "/orders/{id}/cancel", "/orders/1/cancel", []string{"/orders/{id}.pdf", "/orders/{id}.json"}, "/orders/1.json"},
		{"PUT", "/orders/{id}.xml", "/orders/1.2.xml", []string{"/orders/{id}.json", "/orders/{id}.xml"}, "/orders/1.2.xml"},
		{"PUT", "/orders/{id}.json", "/orders/1.json", []string{"/orders/{id}"}, "/orders/1"},
		{"PATCH", "/orders/{id}.json", "/orders/1.json", []string{"/orders/{id}", "/orders/{id}.json"}, "/orders/1.json"},
		{"POST", "/orders/{id}/items/{item}/pack.{response-format}", "/orders/1/items/2/pack.xml", []string{"/orders/{id}.{format}"}, "/orders/1.xml"},
		{"POST", "/orders/Lines({id})/Shop.Pack", "/orders/Lines(1)/Shop.Pack", []string{"/orders/Lines({id})"}, "/orders/Lines(1)"},
		{"PATCH", "/orders/Lines(a='{a}',b={b})", "/orders/Lines(a='x',b=2)", []string{"/orders/Lines(a='{a}',b={b})"}, "/orders/Lines(a='x',b=2)"},
		{"DELETE", "/orders/{id}/items/{item}/", "/orders/1/items/2/", []string{"/orders/{id}/items/{item}/", "/orders/{id}/"}, "/orders/1/"},
		{"DELETE", "/orders/{id}.json", "/orders/1.json", []string{"/orders/{id}", "/orders/{id}/", "/orders/{id}.json"}, ""},
		{"POST", "/orders/{id}/items/", "/orders/1/items/", []string{"/orders/", "/orders.json", "/orders/{id}/items/"}, ""},
		{"POST", "/orders/{id}:export", "/orders/1:export", []string{"/orders/{id}:export"}, ""},
		{"PUT", "/orders/{shop}.{number}", "/orders/north.1", []string{"/orders/{id}"}, ""},
		{"POST", "/orders/{id}/items/{id}/", "/orders/1/items/2/", []string{"/orders/{id}/items/{id}/"}, "/orders/1/items/2/"},
		// A path that ends in a parameter comes first, even if another is nearer.
		{"PUT", "/orders/{id}/items/{item}/", "/orders/1/items/2/", []string{"/orders/{id}/items/{item}/", "/orders/{id}"}, "/orders/1"},
	} {
		for position, serve := range shopPositions() {
			if position == "Middleware" {
				continue // its http.ServeMux rejects most of these paths
			}
			t.Run(c.method+c.path+"/"+position, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					object, key := &guardedObject{}, newKey()
					operations := withReads(shopOperations(c.method, c.path)[0], c.reads...)
					server := serve(guardOn(t, newRecords(t), runtime.Config{}), operations, func(w http.ResponseWriter, r *http.Request) {
						if id, _, _ := runtime.PathValue(r.Context(), "id"); strings.HasSuffix(id, ".json") {
							t.Errorf("%s reached the handler of another path", r.URL)
						}
						object.serve(w, r)
					})
					sendWithRead := func(status int) *httptest.ResponseRecorder {
						object.reads = map[string]int{c.want: status}
						return send(server, c.method+" "+c.url, key, "Authorization", "Bearer alice")
					}
					sendWithRead(200)
					wantResponse(t, sendWithRead(200), 200, privateData, true)
					if got := strings.Join(object.seen, " "); got != c.want {
						t.Fatalf("the guard loaded %q, want %q", got, c.want)
					}
					if c.want == "" {
						return
					}
					wantError(t, sendWithRead(403), 500, runtime.TypeStateUnknown)
					// These operations have no InvalidReads, as if the spec didn't require the parameter.
					isFallback := c.want != "/orders/1" || c.path == "/orders/{id}.json"
					for _, status := range []int{400, 422} {
						if got := sendWithRead(status); (got.Code == http.StatusOK) != isFallback {
							t.Errorf("after a read with %d, got %d %s", status, got.Code, got.Body)
						}
					}
				})
			})
		}
	}
}

// The generator knows that the read lacks a required parameter, so its 400 is expected.
func TestInvalidReadIsIgnored(t *testing.T) {
	for position, serve := range shopPositions() {
		t.Run(position, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const request = "POST /orders/1/cancel"
				operations, key := shopOperations("POST", "/orders/{id}/cancel"), newKey()
				operations[0].InvalidReads = []string{"/orders/{id}"}
				object := &guardedObject{reads: map[string]int{"/orders/1": http.StatusBadRequest}}
				server := serve(guardOn(t, newRecords(t), runtime.Config{}), operations, object.serve)
				send(server, request, key, "Authorization", "Bearer alice")
				wantResponse(t, send(server, request, key, "Authorization", "Bearer alice"), 200, privateData, true)
				wantError(t, send(server, request, key, "Authorization", "Bearer bob"), 500, runtime.TypeStateUnknown)
				object.reads["/orders/1"] = http.StatusForbidden
				wantError(t, send(server, request, key, "Authorization", "Bearer alice"), 500, runtime.TypeStateUnknown)
			})
		})
	}
}
