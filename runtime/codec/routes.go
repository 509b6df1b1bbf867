package codec

import (
	"net/http"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/pathtemplate"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/separators"
)

// Route binds an operation's handler to a path.
type Route struct {
	Operation *runtime.Operation
	// Path is the path template, with parameters in braces.
	Path    string
	Handler http.Handler
}

// ColonPath returns the path in the syntax of Echo and other routers that mark parameters with a
// colon, such as /v1/:prefix/namespaces.
func (r Route) ColonPath() string {
	return strings.NewReplacer(":", `\:`, "/{", "/:", "}", "").Replace(r.Path)
}

// RouteTable collects the routes for a spec's operations.
type RouteTable struct {
	routes     []Route
	taken      map[string]bool
	separators *separators.Source // see WatchSeparator; may be nil
}

// NewRouteTable returns an empty table. operations must list every operation in the spec.
func NewRouteTable(operations []*runtime.Operation) *RouteTable {
	t := &RouteTable{taken: map[string]bool{}}
	for _, op := range operations {
		t.taken[routeWithoutNames(op.Method, op.Path)] = true
	}
	return t
}

// Add adds a route that runs handler under the guard. An operation under {prefix} also gets a route
// without it, unless the spec already has an operation with that path.
func (t *RouteTable) Add(op *runtime.Operation, guard *runtime.Guard, handler runtime.Handler) {
	handler = withSeparatorSource(t.separators, handler)
	t.routes = append(t.routes, Route{op, op.Path, guard.Handler(op, op.Path, handler)})
	short := strings.Replace(op.Path, "/{prefix}/", "/", 1)
	if pattern := routeWithoutNames(op.Method, short); !t.taken[pattern] {
		t.taken[pattern] = true
		t.routes = append(t.routes, Route{op, short, guard.Handler(op, short, handler)})
	}
}

// Routes returns the routes in the order in which they were added.
func (t *RouteTable) Routes() []Route {
	var guarded []entry.Guarded
	for _, route := range t.routes {
		if h, ok := route.Handler.(entry.Guarded); ok {
			guarded = append(guarded, h)
		}
	}
	for _, h := range guarded {
		h.SetSiblings(guarded)
		h.SetSeparatorSource(t.separators)
	}
	return t.routes
}

// routeWithoutNames returns a route without its parameter names, which routers ignore.
func routeWithoutNames(method, path string) string {
	return method + " " + pathtemplate.WithoutNames(path)
}
