package routing

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	echo4 "github.com/labstack/echo/v4"
	echo5 "github.com/labstack/echo/v5"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/runtime/echov5"
)

// echoApp returns an application with an API and routes of its own, such as "GET /*", which respond
// with their own text. It also returns the number of routes in the router.
type echoApp func(routes []codec.Route, own ...string) (http.Handler, int)

var echoApps = map[string]echoApp{
	"v4": func(routes []codec.Route, own ...string) (http.Handler, int) {
		e := echo4.New()
		for _, route := range own {
			method, path, _ := strings.Cut(route, " ")
			e.Add(method, path, func(c echo4.Context) error { return c.String(http.StatusOK, route) })
		}
		echov4.Mount(e, e.Group(""), routes)
		return e, len(e.Routes())
	},
	"v5": func(routes []codec.Route, own ...string) (http.Handler, int) {
		e := echo5.New()
		for _, route := range own {
			method, path, _ := strings.Cut(route, " ")
			e.Add(method, path, func(c *echo5.Context) error { return c.String(http.StatusOK, route) })
		}
		echov5.Mount(e, e.Group(""), routes)
		return e, len(e.Router().Routes())
	},
}

func TestIcebergGetsNoExtraRoutes(t *testing.T) {
	t.Parallel()
	routes := generated.Routes(generated.API{}, nil)
	for version, app := range echoApps {
		if _, count := app(routes); count != len(routes) {
			t.Errorf("%s has %d routes, want %d", version, count, len(routes))
		}
	}
}

func TestUncoveringAnOperationLeavesOtherRoutesAlone(t *testing.T) {
	t.Parallel()
	a := mustGenerate(t, "POST /v1/invoices/{id}", "POST /v1/{kind}/{id}/notes", "DELETE /v1/files/{name}", "GET /v1/café")
	for name, test := range map[string]struct {
		own  []string
		want map[string]string // a part of the response or call, by request
	}{
		"no routes of its own": {nil, map[string]string{
			"POST /v1/invoices/7/notes":                     "POST /v1/{kind}/{id}/notes",
			"POST /v1/invoices/7/nope":                      `"code":404`,
			"POST /v1/invoices/7/":                          `"code":404`,
			"POST /v1/invoices/7/onceberg-end-of-parameter": `"code":404`,
			"PUT /v1/invoices/7":                            `"code":405`,
			"GET /v1/nope":                                  `"code":404`,
			"GET /nope":                                     `"code":404`,
		}},
		"wildcard": {[]string{"GET /*"}, map[string]string{
			"POST /v1/invoices/7/notes": "POST /v1/{kind}/{id}/notes",
			"GET /v1/invoices/7/":       "GET /*",
			"GET /v1/invoices/7/pdf":    "GET /*",
			"GET /v1/files/a/":          "GET /*",
		}},
		"same node": {[]string{"GET /v1/files/:name", "GET /v1/invoices/:id", "GET /v1/invoices/:id/"}, map[string]string{
			"POST /v1/invoices/7/notes": "POST /v1/{kind}/{id}/notes",
			"GET /v1/files/a/b.txt":     "GET /v1/files/:name",
			"GET /v1/invoices/7":        "GET /v1/invoices/:id",
			"GET /v1/invoices/7/":       "GET /v1/invoices/:id/",
		}},
		"other spelling": {[]string{"GET /v1/caf%c3%a9"}, map[string]string{
			"GET /v1/caf%c3%a9": "GET /v1/caf%c3%a9",
			"GET /v1/caf%C3%A9": "GET /v1/café",
		}},
	} {
		for version, app := range echoApps {
			s := &server{}
			s.Handler, _ = app(s.routes(a, nil), test.own...)
			for request, want := range test.want {
				method, path, _ := strings.Cut(request, " ")
				if w, call := s.send(method, path, newKey()); !strings.Contains(w.Body.String()+call, want) {
					t.Errorf("%s, %s: %s got %d %s%s, want %s", name, version, request, w.Code, w.Body, call, want)
				}
			}
		}
	}
}

func TestMiddlewareSeesTheUncoveredRoute(t *testing.T) {
	t.Parallel()
	a := mustGenerate(t, "GET /invoices/{id}", "GET /{kind}/{id}/notes")
	var seen string
	e := echo4.New()
	echov4.Mount(e, e.Group("/api", func(next echo4.HandlerFunc) echo4.HandlerFunc {
		return func(c echo4.Context) error {
			seen = strings.Join([]string{c.Path(), c.Param("kind"), c.Param("id")}, " ")
			return next(c)
		}
	}), new(server).routes(a, nil))
	e.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("GET", "/api/invoices/7/notes", nil))
	if want := "/api/:kind/:id/notes invoices 7"; seen != want {
		t.Errorf("the middleware saw %q, want %q", seen, want)
	}
}

// Mount compares pairs of routes. Comparing triples would delay the start of a large API by minutes.
func TestMountScales(t *testing.T) {
	allocations := func(resources int) float64 {
		var a api
		for i := range resources {
			for _, format := range []string{"/r%d/{id}", "/r%d/{id}/parts", "/{kind}/{id}/n%d"} {
				a.operations = append(a.operations, &runtime.Operation{Method: "GET", Path: fmt.Sprintf(format, i)})
			}
		}
		routes := new(server).routes(a, nil)
		return testing.AllocsPerRun(1, func() { echoApps["v4"](routes) })
	}
	if small, large := allocations(20), allocations(40); large > 5*small {
		t.Errorf("twice the routes need %.0f allocations instead of %.0f", large, small)
	}
}
