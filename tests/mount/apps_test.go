package mount

import (
	"bytes"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"testing"

	echo4 "github.com/labstack/echo/v4"
	middleware4 "github.com/labstack/echo/v4/middleware"
	echo5 "github.com/labstack/echo/v5"
	middleware5 "github.com/labstack/echo/v5/middleware"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/runtime/echov5"
	"github.com/onceberg/onceberg/store/memory"
)

// step is a test middleware's view of a request, independent of the Echo version.
type step struct {
	w     http.ResponseWriter
	r     *http.Request
	set   func(name string, value any)
	param func(name string) string
	// httpError is echo.NewHTTPError.
	httpError func(status int, message string) error
}

// check is a test middleware. The request continues unless it returns an error or isDone.
type check func(s step) (isDone bool, err error)

// errSuspended is an application error that only the application's error handler recognizes.
var errSuspended = errors.New("the account is suspended")

// app describes an application.
type app struct {
	api   *generated.API // nil for the application without a catalog
	guard *runtime.Guard
	// pre is registered with e.Pre before the catalog is added, and auth on the group.
	pre, auth   check
	byOperation map[*runtime.Operation]check
	// routes lists the application's own routes, such as "GET /reports/:id". Each returns Echo's
	// 404.
	routes []string
	// With logs, middleware calls the error handler itself, as Echo's loggers do.
	logs, compresses, recoversInPre bool
	// setsHandlerLater is true if the application sets its error handler after the catalog is added.
	setsHandlerLater bool
	// errorStatus, if nonzero, overrides the status of every response from the application's error
	// handler.
	errorStatus int
}

// version is one way of adding the catalog to an app.
type version struct {
	name, base string
	build      func(a app, base string) http.Handler
	httpError  func(status int, message string) error
}

func httpError4(status int, message string) error { return echo4.NewHTTPError(status, message) }
func httpError5(status int, message string) error { return echo5.NewHTTPError(status, message) }

var (
	mounts   = []version{{"mount4", "/t/7/api", build4, httpError4}, {"mount5", "/t/7/api", build5, httpError5}}
	versions = append([]version{{"register4", "", build4, httpError4}, {"register5", "", build5, httpError5}}, mounts...)
)

// groupPath includes a parameter to show that the base path need not be a literal.
const groupPath = "/t/:tenant/api"

func forEach(t *testing.T, list []version, test func(*testing.T, version)) {
	t.Helper()
	t.Parallel()
	for _, v := range list {
		t.Run(v.name, func(t *testing.T) { test(t, v) })
	}
}

func (a app) writeTeamsError(w http.ResponseWriter, status int, err error) {
	if errors.Is(err, errSuspended) {
		status = http.StatusForbidden
	}
	if a.errorStatus != 0 {
		status = a.errorStatus
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	w.Write([]byte(`{"message":"from the team"}`))
}

func (c check) on4(next echo4.HandlerFunc) echo4.HandlerFunc {
	return func(ctx echo4.Context) error {
		if c != nil {
			if isDone, err := c(step{ctx.Response(), ctx.Request(), ctx.Set, ctx.Param, httpError4}); isDone || err != nil {
				return err
			}
		}
		return next(ctx)
	}
}

func (c check) on5(next echo5.HandlerFunc) echo5.HandlerFunc {
	return func(ctx *echo5.Context) error {
		if c != nil {
			if isDone, err := c(step{ctx.Response(), ctx.Request(), ctx.Set, ctx.Param, httpError5}); isDone || err != nil {
				return err
			}
		}
		return next(ctx)
	}
}

func build4(a app, base string) http.Handler {
	e := echo4.New()
	handleError := func(err error, c echo4.Context) {
		status := http.StatusInternalServerError
		if own, ok := errors.AsType[*echo4.HTTPError](err); ok {
			status = own.Code
		}
		if !c.Response().Committed {
			a.writeTeamsError(c.Response(), status, err)
		}
	}
	e.HTTPErrorHandler = handleError
	if a.recoversInPre {
		e.Pre(middleware4.RecoverWithConfig(middleware4.RecoverConfig{DisablePrintStack: true}))
	}
	e.Pre(a.pre.on4)
	if a.compresses {
		e.Use(middleware4.Gzip())
	}
	if a.logs {
		e.Use(middleware4.RequestLoggerWithConfig(middleware4.RequestLoggerConfig{
			HandleError: true, LogValuesFunc: func(echo4.Context, middleware4.RequestLoggerValues) error { return nil },
		}))
	}
	for _, route := range a.routes {
		method, path, _ := strings.Cut(route, " ")
		e.Add(method, strings.Replace(base, "7", ":tenant", 1)+path, func(echo4.Context) error { return httpError4(http.StatusNotFound, "not here") })
	}
	if base == "" {
		if e.Use(a.auth.on4); a.api != nil {
			generated.Register(e, *a.api, a.guard)
		}
	} else if group := e.Group(groupPath, a.auth.on4); a.api != nil {
		middlewares := echov4.Middlewares{}
		for op, c := range a.byOperation {
			middlewares[op] = []echo4.MiddlewareFunc{c.on4}
		}
		echov4.Mount(e, group, generated.Routes(*a.api, a.guard), middlewares)
	}
	if a.setsHandlerLater {
		e.HTTPErrorHandler = handleError
	}
	return e
}

func build5(a app, base string) http.Handler {
	e := echo5.New()
	handleError := func(c *echo5.Context, err error) {
		if response, status := echo5.ResolveResponseStatus(c.Response(), err); !response.Committed {
			a.writeTeamsError(c.Response(), status, err)
		}
	}
	e.HTTPErrorHandler = handleError
	if a.recoversInPre {
		e.Pre(middleware5.Recover())
	}
	e.Pre(a.pre.on5)
	if a.compresses {
		e.Use(middleware5.Gzip())
	}
	if a.logs {
		e.Use(middleware5.RequestLoggerWithConfig(middleware5.RequestLoggerConfig{
			HandleError: true, LogValuesFunc: func(*echo5.Context, middleware5.RequestLoggerValues) error { return nil },
		}))
	}
	for _, route := range a.routes {
		method, path, _ := strings.Cut(route, " ")
		e.Add(method, strings.Replace(base, "7", ":tenant", 1)+path, func(*echo5.Context) error { return httpError5(http.StatusNotFound, "not here") })
	}
	if base == "" {
		if e.Use(a.auth.on5); a.api != nil {
			echov5.Register(e, generated.Routes(*a.api, a.guard))
		}
	} else if group := e.Group(groupPath, a.auth.on5); a.api != nil {
		middlewares := echov5.Middlewares{}
		for op, c := range a.byOperation {
			middlewares[op] = []echo5.MiddlewareFunc{c.on5}
		}
		echov5.Mount(e, group, generated.Routes(*a.api, a.guard), middlewares)
	}
	if a.setsHandlerLater {
		e.HTTPErrorHandler = handleError
	}
	return e
}

// fewRoutes keeps only the routes for the config, one namespace and one table. Tests that start
// hundreds of servers would otherwise spend most of their time adding routes that they never call.
func fewRoutes(routes []codec.Route) []codec.Route {
	return slices.DeleteFunc(routes, func(route codec.Route) bool {
		return !slices.Contains([]string{"config", "{namespace}", "{table}"}, path.Base(route.Path))
	})
}

// newGuard returns a guard and the buffer that it logs to.
func newGuard(t *testing.T) (*runtime.Guard, *bytes.Buffer) {
	t.Helper()
	records, err := memory.New(memory.Options{})
	if err != nil {
		t.Fatal(err)
	}
	var log bytes.Buffer
	guard, err := runtime.NewGuard(records, runtime.Config{Logger: slog.New(slog.NewTextHandler(&log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { guard.Close(t.Context()); records.Close() })
	return guard, &log
}

// send sends a request such as "GET /v1/config" or "POST /v1/namespaces BODY", relative to the base
// path. headers is a list of alternating names and values.
func (v version) send(h http.Handler, request string, headers ...string) *httptest.ResponseRecorder {
	parts := append(strings.SplitN(request, " ", 3), "")
	w, r := httptest.NewRecorder(), httptest.NewRequest(parts[0], v.base+parts[1], strings.NewReader(parts[2]))
	r.Header.Set("Content-Type", "application/json")
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	h.ServeHTTP(w, r)
	return w
}
