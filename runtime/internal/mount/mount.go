// Package mount puts the routes of a generated API into an Echo application, and keeps them apart from the
// application's own routes. It has the code that the adapters for Echo v4 and v5 share, and imports neither version.
package mount

import (
	"cmp"
	"fmt"
	"log/slog"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
	"github.com/onceberg/onceberg/runtime/internal/entry"
)

// Context has the methods that the contexts of both versions share.
type Context interface {
	Request() *http.Request
	Get(name string) any
	Set(name string, value any)
	Path() string
}

// Route is a route as Echo lists it. Its path has a colon before each parameter. Host is empty for the routes
// of the default router.
type Route struct{ Host, Method, Path string }

// Router is a group of one version of Echo, whose contexts have the type C.
type Router[C Context] interface {
	// Add adds a route to the group, and returns it with its whole path.
	Add(method, path string, handler func(C) error) Route
	// Routes returns all routes of the application, also those of other groups.
	Routes() []Route
	// Find returns the method of a request, with the host and the path of the route that Echo chooses for it.
	Find(r *http.Request) Route
	// Response returns the writer of a request.
	Response(c C) http.ResponseWriter
	// IsCommitted reports whether the response to a request has begun.
	IsCommitted(c C) bool
	// SetStatus changes the status that loggers find in a response that has begun.
	SetStatus(c C, status int)
	// NewError returns an *echo.HTTPError.
	NewError(status int, message string, cause error) error
	// NewContext returns a context with the route of a request, and without a writer.
	NewContext(r *http.Request) C
	// HandleError calls the application's error handler, and lets it write to w.
	HandleError(c C, w http.ResponseWriter, err error)
}

// Wrapper applies the application's middlewares for one operation to its handler.
type Wrapper[C Context] func(handler func(C) error) func(C) error

// Wrappers returns a Wrapper for each operation that has middlewares. H and M are Echo's types of handlers and middlewares.
func Wrappers[C Context, H ~func(C) error, M ~func(H) H, ByOperation ~map[*runtime.Operation][]M](
	lists []ByOperation,
) map[*runtime.Operation]Wrapper[C] {
	joined := ByOperation{}
	wrappers := map[*runtime.Operation]Wrapper[C]{}
	for _, list := range lists {
		for op, chain := range list {
			joined[op] = append(joined[op], chain...)
			wrappers[op] = func(handler func(C) error) func(C) error {
				for _, middleware := range slices.Backward(joined[op]) {
					handler = middleware(handler)
				}
				return handler
			}
		}
	}
	return wrappers
}

// API is a generated API whose routes Add has added to a router.
type API[C Context] struct {
	// Guarded is the handler of one of the routes. It is nil without a guard.
	Guarded entry.Guarded

	router Router[C]
	// host and base are the host and the path of the group.
	host, base string
	routes     map[Route]bool
	// conflicts has the application's routes that routes of the API have replaced, such as "GET /v1/config".
	conflicts []string
	// roots has the segments of each path that is below no other path of the API.
	roots [][]string
	// hasIcebergErrors is true if the API has operations of Iceberg's spec, and the application has chosen no other form for errors.
	hasIcebergErrors bool
	// defaultStatus is the status of the application's error handler for unknown errors. It is nil until the guard needs it.
	defaultStatus atomic.Pointer[int]
}

// Add adds routes to a router. It panics if wrappers has an operation without a route, because a
// middleware that checks rights would then never run.
func Add[C Context](router Router[C], routes []codec.Route, wrappers map[*runtime.Operation]Wrapper[C]) *API[C] {
	a := &API[C]{router: router, routes: map[Route]bool{}}
	hasWrappedGET := false
	lacksFunction := map[*runtime.Operation]bool{}
	for op := range wrappers {
		if !slices.ContainsFunc(routes, func(route codec.Route) bool { return route.Operation == op }) {
			panic(fmt.Sprintf("Mount has middlewares for the operation %s, which is not among its routes", op.ID))
		}
		hasWrappedGET = hasWrappedGET || op.Method == http.MethodGet
	}
	routes = slices.Clone(routes)
	for i, route := range routes {
		if guarded, ok := route.Handler.(entry.Guarded); ok {
			a.Guarded = guarded
			lacksFunction[route.Operation] = guarded.LacksFunction()
			if hasWrappedGET { // the guard's subrequests must pass these middlewares, which may check rights
				guarded.SetSiblings(nil)
			}
		}
		_, isIceberg := iceberg.ContractOf(route.Operation.Method, route.Operation.Path)
		a.hasIcebergErrors = a.hasIcebergErrors || isIceberg
		routes[i].Handler = a.operationHandler(route.Handler, wrappers[route.Operation])
	}
	if probe := new(http.Request); a.Guarded != nil && a.Guarded.WithErrorForm(probe) != probe {
		a.hasIcebergErrors = false
	}
	a.addRoutes(routes, lacksFunction)
	return a
}

// addRoutes adds the routes to the group. If the application has the same route for an operation without a
// function, or for another spelling of an operation's path, that route stays.
func (a *API[C]) addRoutes(routes []codec.Route, lacksFunction map[*runtime.Operation]bool) {
	existing := map[Route]bool{}
	for _, route := range a.router.Routes() {
		existing[withoutNames(route)] = true
	}
	// Echo shows the path and the host of a group only when a route is added, so the first route is added without a check.
	// That is the longest one, which an application is least likely to have.
	declared, aliases := joinWithAliases(routes)
	slices.SortStableFunc(declared, func(a, b codec.Route) int { return len(b.Path) - len(a.Path) })
	var own []codec.Route
	for i, route := range slices.Concat(declared, aliases) {
		op := route.Operation
		path := route.ColonPath()
		isAlias := i >= len(declared)
		if i > 0 && (lacksFunction[op] || isAlias) && existing[withoutNames(Route{a.host, op.Method, a.base + path})] {
			if op.Idempotent {
				a.logger().Warn("your own route serves an operation that accepts keys, so it needs Protect; "+
					"otherwise its retry runs again", "operation", op.ID)
			}
			continue
		}
		added := a.router.Add(op.Method, path, a.routeHandler(path, route.Handler))
		a.host = added.Host
		a.base = strings.TrimSuffix(added.Path, path)
		a.routes[added] = true
		a.addRoot(strings.Split(added.Path, "/"))
		if existing[withoutNames(added)] {
			a.conflicts = append(a.conflicts, added.Method+" "+added.Path)
		}
		own = append(own, route)
	}
	a.uncoverHiddenRoutes(own)
}

// RefuseConflicts panics if the API has replaced a route of the application.
func (a *API[C]) RefuseConflicts() {
	if len(a.conflicts) > 0 {
		panic("Mount would replace your routes " + strings.Join(a.conflicts, ", ") + "; remove them, or choose a group with another path")
	}
}

// LogConflicts logs a warning if the API has replaced a route of the application.
func (a *API[C]) LogConflicts() {
	if len(a.conflicts) > 0 {
		a.logger().Warn("the generated API has replaced routes of your own", "routes", strings.Join(a.conflicts, ", "))
	}
}

var parameterName = regexp.MustCompile(`/:[^/]*`)

func withoutNames(route Route) Route {
	route.Path = parameterName.ReplaceAllString(route.Path, "/:")
	return route
}

// addRoot adds a path to roots, and removes the paths below it. Longer paths must come first.
func (a *API[C]) addRoot(path []string) {
	a.roots = append(slices.DeleteFunc(a.roots, func(root []string) bool {
		return len(root) >= len(path) && slices.Equal(root[:len(path)], path)
	}), path)
}

func (a *API[C]) logger() *slog.Logger {
	if a.Guarded == nil {
		return slog.Default()
	}
	return a.Guarded.Logger()
}

// Covers reports whether the path of a request is a path of the API, or is below one. It does not use the router, so
// the request may still be for a route of the application.
func (a *API[C]) Covers(r *http.Request) bool {
	path := routedPath(r)
	return slices.ContainsFunc(a.roots, func(root []string) bool { return beginsWith(path, root) })
}

// beginsWith reports whether the first segments of a path match those of a route.
func beginsWith(path string, route []string) bool {
	rest := path
	hasMore := true
	for _, want := range route {
		if !hasMore {
			return false
		}
		var segment string
		segment, rest, hasMore = strings.Cut(rest, "/")
		if segment != want && !strings.Contains(want, ":") {
			return false
		}
	}
	return true
}

// routedPath returns the form of a request's path that Echo compares with its routes.
func routedPath(r *http.Request) string { return cmp.Or(r.URL.RawPath, r.URL.Path) }

// owner says who responds to a request.
type owner int

const (
	ownerApplication owner = iota
	ownerAPI
	// ownerNobody means that no route matches a request whose client expects an error of the API.
	ownerNobody
)

func (a *API[C]) ownerOf(r *http.Request) owner {
	if !a.Covers(r) {
		if len(a.router.Routes()) == len(a.routes) { // the router has nothing but the API
			return ownerNobody
		}
		return ownerApplication
	}
	found := a.router.Find(r)
	if a.routes[found] {
		return ownerAPI
	}
	forAnyMethod := Route{found.Host, anyMethod, found.Path}
	if routes := a.router.Routes(); found.Host != a.host || slices.Contains(routes, found) || slices.Contains(routes, forAnyMethod) {
		return ownerApplication
	}
	return ownerNobody
}

// anyMethod is the method of a route for all methods in Echo v5.
const anyMethod = "echo_route_any"
