package mount

import (
	"net/http"
	"slices"
	"testing"
	"testing/fstest"

	echo4 "github.com/labstack/echo/v4"
	middleware4 "github.com/labstack/echo/v4/middleware"
	echo5 "github.com/labstack/echo/v5"
	middleware5 "github.com/labstack/echo/v5/middleware"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/runtime/echov5"
)

// loggedApp is an application with Echo's RequestLogger.
type loggedApp struct {
	place        string // where the logger is: "pre", "use", "group", or "late" (e.Use after Mount)
	handlesError bool
	routes       []codec.Route
	logged       int
	hasRoute     bool // Echo 5's router found a route
}

func (a *loggedApp) on4() http.Handler {
	at := map[string][]echo4.MiddlewareFunc{a.place: {middleware4.RequestLoggerWithConfig(middleware4.RequestLoggerConfig{
		LogStatus: true, HandleError: a.handlesError,
		LogValuesFunc: func(_ echo4.Context, v middleware4.RequestLoggerValues) error {
			a.logged = v.Status
			return nil
		},
	})}}
	e := echo4.New()
	e.Pre(at["pre"]...)
	e.Use(at["use"]...)
	echov4.Mount(e, e.Group("/api", at["group"]...), a.routes)
	e.Use(at["late"]...)
	return e
}

func (a *loggedApp) on5() http.Handler {
	at := map[string][]echo5.MiddlewareFunc{a.place: {middleware5.RequestLoggerWithConfig(middleware5.RequestLoggerConfig{
		LogStatus: true, HandleError: a.handlesError,
		LogValuesFunc: func(c *echo5.Context, v middleware5.RequestLoggerValues) error {
			a.hasRoute = c.RouteInfo().Method == c.Request().Method
			a.logged = v.Status
			return nil
		},
	})}}
	e := echo5.New()
	e.Pre(at["pre"]...)
	e.Use(at["use"]...)
	echov5.Mount(e, e.Group("/api", at["group"]...), a.routes)
	e.Use(at["late"]...)
	return e
}

func TestAccessLogMatchesResponseStatus(t *testing.T) {
	t.Parallel()
	guard, _ := newGuard(t)
	dropNote := &runtime.Operation{ID: "dropNote", Method: http.MethodDelete, Path: "/v1/namespaces/{id}"}
	for api, routes := range map[string][]codec.Route{
		"Iceberg":                 generated.Routes(generated.API{}, guard),
		"Iceberg without a guard": generated.Routes(generated.API{}, nil),
		"non-Iceberg":             {{Operation: dropNote, Path: dropNote.Path, Handler: guard.Handler(dropNote, dropNote.Path, nil)}},
	} {
		for _, place := range []string{"pre", "use", "group", "late"} {
			for _, handlesError := range []bool{false, true} {
				a := &loggedApp{place: place, handlesError: handlesError, routes: routes}
				for echoVersion, server := range map[int]http.Handler{4: a.on4(), 5: a.on5()} {
					// Echo 5 has no hook after this middleware, so it learns the status only from the error handler.
					seesOnlyRouter := echoVersion == 5 && !handlesError && slices.Contains([]string{"group", "late"}, place)
					for _, request := range []string{
						"DELETE /v1/namespaces/n/", "DELETE /v1/namespaces/n/views/v/more", "GET /v1/namespaces/n/nope/x", "PUT /v1/namespaces/n", "GET /v1/nope",
					} {
						a.logged = 0
						status := version{base: "/api"}.send(server, request).Code
						want := status
						if seesOnlyRouter && !a.hasRoute && (status == http.StatusBadRequest || place == "group") {
							want = http.StatusNotFound
						}
						if a.logged != want {
							t.Errorf("%s, Echo %d, %s, HandleError %t, %s: returned %d and logged %d, want %d in the log",
								api, echoVersion, place, handlesError, request, status, a.logged, want)
						}
					}
				}
			}
		}
	}
}

func TestMiddlewareStillServesNonAPIPaths(t *testing.T) {
	t.Parallel()
	e := echo4.New()
	e.Use(middleware4.StaticWithConfig(middleware4.StaticConfig{HTML5: true, Filesystem: http.FS(fstest.MapFS{"index.html": {Data: []byte("start page")}})}))
	generated.Register(e, generated.API{}, nil)
	if got := (version{}).send(e, "GET /ui/tables"); got.Body.String() != "start page" {
		t.Errorf("GET /ui/tables returned %d %s, want the start page", got.Code, got.Body)
	}
}
