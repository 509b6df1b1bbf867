package routing

import (
	"context"
	"encoding/json"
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

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/runtime/echov5"
	"github.com/onceberg/onceberg/store/memory"
)

const keyHeader = "Idempotency-Key"

var parameter = regexp.MustCompile(`\{([^{}/]+)\}`)

func parameterNames(template string) (names []string) {
	for _, match := range parameter.FindAllStringSubmatch(template, -1) {
		names = append(names, match[1])
	}
	return names
}

// api is what the generator makes of a spec.
type api struct {
	operations []*runtime.Operation
	warnings   []string
}

// generate analyzes a spec with endpoints such as "GET /a/{id}". POST operations take a key.
func generate(router string, endpoints ...string) (api, error) {
	type object = map[string]any
	paths := map[string]object{}
	for i, endpoint := range endpoints {
		method, path, _ := strings.Cut(endpoint, " ")
		parameters := []object{}
		for _, name := range parameterNames(path) {
			parameters = append(parameters, object{"name": name, "in": "path", "required": true, "schema": object{"type": "string"}})
		}
		if method == http.MethodPost {
			parameters = append(parameters, object{"name": keyHeader, "in": "header", "schema": object{"type": "string"}})
		}
		if paths[path] == nil {
			paths[path] = object{}
		}
		paths[path][strings.ToLower(method)] = object{
			"operationId": fmt.Sprint("op", i), "parameters": parameters, "responses": object{"204": object{"description": "ok"}},
		}
	}
	spec, err := json.Marshal(object{"openapi": "3.0.3", "info": object{"title": "Paths", "version": "1"}, "paths": paths})
	if err != nil {
		return api{}, err
	}
	config := generator.DefaultConfig()
	config.Router = router
	analysis, err := generator.Settings{Config: config}.Analyze(spec)
	if err != nil {
		return api{}, err
	}

	a := api{warnings: analysis.Warnings}
	for _, planned := range analysis.Plan.Operations {
		op := &runtime.Operation{ID: planned.ID, Method: planned.Method, Path: planned.Path, Status: planned.Status, Verbatim: planned.Verbatim}
		if planned.Idempotent {
			op.Idempotent = true
			op.KeyHeader = keyHeader
			op.Rule = &runtime.Rule{Effect: "unknown"}
		}
		if planned.KeyShape != "" {
			op.CheckKey = func(string) error { return nil }
		}
		a.operations = append(a.operations, op)
	}
	return a, nil
}

func mustGenerate(t *testing.T, endpoints ...string) api {
	t.Helper()
	a, err := generate("echo", endpoints...)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// warnsAbout reports whether a warning says that requests may not reach op.
func (a api) warnsAbout(op *runtime.Operation) bool {
	return slices.ContainsFunc(a.warnings, func(warning string) bool {
		isUnmatched := strings.Contains(warning, "no request matches") && strings.Contains(warning, strings.ReplaceAll(op.Path, "/", "~1"))
		return isUnmatched || strings.Contains(warning, "may not reach "+op.ID+",")
	})
}

// mayMistake reports whether a warning says that Middleware may mistake op or its parameters.
func (a api) mayMistake(op *runtime.Operation) bool {
	return slices.ContainsFunc(a.warnings, func(warning string) bool {
		return strings.Contains(warning, "may mistake ") && strings.Contains(warning, " "+op.ID+" for ") ||
			strings.Contains(warning, "may misread") && strings.Contains(warning, " "+op.ID+",")
	})
}

// server serves an api, and records the calls of its functions.
type server struct {
	http.Handler
	base  string
	calls []string
	// authorized has the endpoints for which Config.Authorize was called.
	authorized []string
}

// describeCall identifies an operation and its arguments.
func describeCall(op *runtime.Operation, values []string) string {
	return fmt.Sprintf("%s %q", op.Endpoint(), values)
}

// routes does what the generated function Routes does.
func (s *server) routes(a api, guard *runtime.Guard) []codec.Route {
	table := codec.NewRouteTable(a.operations)
	for _, op := range a.operations {
		guard.DeclareEndpoints([]string{op.Endpoint()})
		table.Add(op, guard, func(w http.ResponseWriter, r *http.Request) error {
			var values []string
			for _, name := range parameterNames(op.Path) {
				if value, ok, _ := runtime.PathValue(r.Context(), name); ok {
					values = append(values, value)
				}
			}
			s.calls = append(s.calls, describeCall(op, values))
			return codec.RespondEmpty(w, r)
		})
	}
	return table.Routes()
}

// send sends a request with a key, and returns the response and the calls that it caused.
func (s *server) send(method, path, key string) (*httptest.ResponseRecorder, string) {
	s.calls, s.authorized = nil, nil
	w, r := httptest.NewRecorder(), httptest.NewRequest(method, s.base+path, nil)
	if method == http.MethodPost {
		r.Header.Set(keyHeader, key)
	}
	s.ServeHTTP(w, r)
	return w, strings.Join(s.calls, ", ")
}

func newKey() string { return uuid.Must(uuid.NewV7()).String() }

// setup is a way to serve an api.
type setup struct {
	Router, Base string
	// With Middleware, the guard has to identify the operation without the router's help.
	Protect, Middleware, Authorize bool
	// StripsFirst removes the base path before Protect, as a server with the stubs' handler does.
	StripsFirst bool
	// BasePath is Config.BasePath, which start sets if the guard asks for it.
	BasePath string
}

func allSetups() (setups []setup) {
	for _, base := range []string{"", "/base"} {
		for _, router := range []string{"http", "echo", "echo5"} {
			setups = append(setups, setup{Router: router, Base: base}, setup{Router: router, Base: base, Protect: true},
				setup{Router: router, Base: base, Protect: true, Authorize: true})
		}
		setups = append(setups, setup{Router: "http", Base: base, Protect: true, Middleware: true, Authorize: base != ""})
	}
	return append(setups,
		setup{Router: "http", Base: "/base", Protect: true, StripsFirst: true},
		setup{Router: "http", Base: "/base", Protect: true, StripsFirst: true, Middleware: true, Authorize: true})
}

// mayMistake reports whether the guard has to identify a request for op by the end of its path, and
// is known to fail at that. With Authorize, Echo's Protect doesn't leave this to the generated handlers.
func (u *setup) mayMistake(a api, op *runtime.Operation, path string) bool {
	if guardsBySuffix := u.Middleware || u.Protect && u.Authorize && u.Router != "http"; !guardsBySuffix {
		return false
	}
	hasPrefix := func(op *runtime.Operation) bool { return strings.Contains(op.Path, "{prefix}") }
	if segments := strings.Split(path, "/"); hasPrefix(op) && len(slices.Compact(slices.Clone(segments))) < len(segments) {
		return true // /v1/v1/things also looks like /v1/things under the base path /v1
	}
	seesBase := u.Base != "" && !u.StripsFirst && u.BasePath == ""
	return (seesBase || slices.ContainsFunc(a.operations, hasPrefix)) && a.mayMistake(op)
}

func newGuard(t *testing.T, config runtime.Config) *runtime.Guard {
	t.Helper()
	records, err := memory.New(memory.Options{})
	if err != nil {
		t.Fatal(err)
	}
	config.Logger = slog.New(slog.DiscardHandler)
	guard, err := runtime.NewGuard(records, config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { records.Close() })
	return guard
}

// passOn stands in for authentication. Echo adds catch-all routes to a group with middleware.
func passOn[H any](next H) H { return next }

func (u *setup) start(t *testing.T, a api) (s *server) {
	t.Helper()
	defer func() {
		if cause := recover(); u.BasePath == "" && strings.Contains(fmt.Sprint(cause), "set Config.BasePath") {
			u.BasePath = "/"
			if u.Base != "" && !u.StripsFirst {
				u.BasePath = u.Base
			}
			s = u.start(t, a)
		} else if cause != nil {
			panic(cause)
		}
	}()
	s = &server{base: u.Base}
	config := runtime.Config{BasePath: u.BasePath}
	if u.Authorize {
		config.Authorize = func(_ context.Context, r *runtime.Request) error {
			s.authorized = append(s.authorized, r.Operation.Endpoint())
			return nil
		}
	}
	guard := newGuard(t, config)
	routes := s.routes(a, guard)
	switch u.Router {
	case "echo":
		e := echo4.New()
		if u.Protect {
			echov4.Protect(e, guard, a.operations...)
		}
		echov4.Mount(e, e.Group(u.Base, passOn[echo4.HandlerFunc]), routes)
		s.Handler = e
	case "echo5":
		e := echo5.New()
		if u.Protect {
			echov5.Protect(e, guard, a.operations...)
		}
		echov5.Mount(e, e.Group(u.Base, passOn[echo5.HandlerFunc]), routes)
		s.Handler = e
	default:
		s.Handler = codec.NewRouter(routes)
		if !u.StripsFirst {
			s.Handler = http.StripPrefix(u.Base, s.Handler)
		}
		if u.Middleware {
			s.Handler = runtime.Middleware(guard, a.operations)(s.Handler)
		}
		if u.Protect {
			s.Handler = runtime.Protect(s.Handler, guard, a.operations...)
		}
		if u.StripsFirst {
			s.Handler = http.StripPrefix(u.Base, s.Handler)
		}
	}
	return s
}
