package echov4_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
	"github.com/onceberg/onceberg/runtime/echov4"
)

func TestSegmentsWithParametersAndText(t *testing.T) {
	t.Parallel()
	var operations []*runtime.Operation
	for _, path := range []string{"/jobs/{id}", "/jobs/{id}:cancel", "/jobs/{id}.{format}", "/jobs/all.json", "/files/v{id}/data"} {
		operations = append(operations, &runtime.Operation{ID: path, Method: "POST", Path: path, Status: 200, Idempotent: true, KeyHeader: "Idempotency-Key"})
	}
	writeValues := func(w http.ResponseWriter, r *http.Request) {
		id, _, _ := runtime.PathValue(r.Context(), "id")
		format, _, _ := runtime.PathValue(r.Context(), "format")
		fmt.Fprintf(w, "[%s|%s]", id, format)
	}
	table := codec.NewRouteTable(operations)
	for _, op := range operations {
		table.Add(op, nil, func(w http.ResponseWriter, r *http.Request) error { writeValues(w, r); return nil })
	}
	guard, err := runtime.NewGuard(nil, runtime.Config{})
	if err != nil {
		t.Fatal(err)
	}
	e := echo.New()
	echov4.Register(e, table.Routes())
	for name, handler := range map[string]http.Handler{
		"Echo": e, "net/http": codec.NewRouter(table.Routes()), "middleware": runtime.Middleware(guard, operations)(http.HandlerFunc(writeValues)),
	} {
		for path, want := range map[string]string{
			"/jobs/a": "[a|]", "/jobs/a.b:cancel": "[a.b|]", "/jobs/a%3Acancel": "[a:cancel|]", "/jobs/a%2F+.b.json": "[a/+.b|json]",
			"/jobs/all.json": "[|]", "/files/v2/data": "[2|]",
		} {
			w := httptest.NewRecorder()
			if handler.ServeHTTP(w, httptest.NewRequest("POST", path, nil)); !strings.Contains(w.Body.String(), want) {
				t.Errorf("%s: POST %s returned %s, want %s", name, path, w.Body, want)
			}
		}
	}
	w := httptest.NewRecorder()
	if e.ServeHTTP(w, httptest.NewRequest("POST", "/files/2/data", nil)); w.Code != http.StatusNotFound {
		t.Errorf("POST /files/2/data returned %d, want 404", w.Code)
	}
}

func TestUnknownRoutesOfNonIcebergAPI(t *testing.T) {
	t.Parallel()
	guard, err := runtime.NewGuard(nil, runtime.Config{})
	if err != nil {
		t.Fatal(err)
	}
	routesWith := func(extra ...string) []codec.Route {
		table := codec.NewRouteTable(nil)
		for _, route := range append(extra, "GET /jobs/{id}", "POST /jobs/{id}:cancel", "POST /jobs/{id}:pause", "PUT /files/{name}.json") {
			method, path, _ := strings.Cut(route, " ")
			op := &runtime.Operation{ID: route, Method: method, Path: path, Status: 200, ErrorMediaType: "application/problem+json"}
			table.Add(op, guard, func(http.ResponseWriter, *http.Request) error { return nil })
		}
		return table.Routes()
	}
	routers := map[string]func([]codec.Route) http.Handler{
		"net/http": func(routes []codec.Route) http.Handler { return http.StripPrefix("/api", codec.NewRouter(routes)) },
		"Echo": func(routes []codec.Route) http.Handler {
			e := echo.New()
			echov4.Mount(e, e.Group("/api"), routes)
			return e
		},
		"Echo with a group's middleware": func(routes []codec.Route) http.Handler {
			e := echo.New()
			echov4.Mount(e, e.Group("/api", func(next echo.HandlerFunc) echo.HandlerFunc { return next }), routes)
			return e
		},
	}
	for name, router := range routers {
		for request, want := range map[string]string{
			"GET /nope": "404 ", "GET /jobs/1/nope": "404 ", "GET /x/jobs/1": "404 ", "PUT /files/a.xml": "404 ", "GET /files/a.xml": "404 ",
			"POST /jobs/1": "405 GET", "DELETE /jobs/1": "405 GET", "DELETE /jobs/1:pause": "405 GET, POST", "GET /files/a.json": "405 PUT",
		} {
			method, path, _ := strings.Cut(request, " ")
			w := httptest.NewRecorder()
			router(routesWith()).ServeHTTP(w, httptest.NewRequest(method, "/api"+path, nil))
			if got := fmt.Sprint(w.Code, " ", w.Header().Get("Allow")); got != want {
				t.Errorf("%s: %s returned %s, want %s", name, request, got, want)
			}
			isUnderAPI := strings.HasPrefix(path, "/jobs/") || strings.HasPrefix(path, "/files/")
			if isUnderAPI && !strings.Contains(w.Body.String(), `"title"`) {
				t.Errorf("%s: %s returned %s, want a problem", name, request, w.Body)
			}
		}

		// Iceberg's clients would take a 404 for a missing object.
		for _, extra := range []string{"GET /v1/config", "GET /v1/{prefix}/namespaces/{namespace}/policies"} {
			w := httptest.NewRecorder()
			if router(routesWith(extra)).ServeHTTP(w, httptest.NewRequest("PUT", "/api/files/a.xml", nil)); w.Code != 400 {
				t.Errorf("%s with %s: got %d, want 400", name, extra, w.Code)
			}
		}
	}
}
