package codec

import (
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/pathtemplate"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/pathmatch"
	"github.com/onceberg/onceberg/runtime/internal/unrouted"
)

// router routes requests by their escaped path. http.ServeMux is unsuitable because it redirects
// paths containing "//" or "..", and doesn't allow parameter names such as {plan-id}.
type router struct {
	root    node
	api     *unrouted.API
	guarded entry.Guarded // the handler of any route; nil without a guard
}

// node is a path segment. Static children take precedence over the parameter.
type node struct {
	static    map[string]*node
	parameter *node
	handlers  map[string]http.Handler // by method
}

// NewRouter returns a handler that serves the routes. A known path with the wrong method gets 405.
// An unknown path gets 404, or runtime.RouteNotFound if the routes include Iceberg's operations.
func NewRouter(routes []Route) http.Handler {
	r := &router{api: apiOf(routes)}
	if len(routes) > 0 {
		r.guarded, _ = routes[0].Handler.(entry.Guarded)
	}
	for _, route := range JoinRoutes(withAliases(routes)) {
		n := &r.root
		for segment := range strings.SplitSeq(route.Path, "/") {
			n = n.findOrAddChild(segment)
		}
		if n.handlers == nil {
			n.handlers = map[string]http.Handler{}
		}
		n.handlers[route.Operation.Method] = route.Handler
	}
	return r
}

// withAliases adds a route for each other spelling of a path, such as /caf%C3%A9 for /café.
// RouteTable doesn't, because routers that decode paths would see the same route twice.
func withAliases(routes []Route) []Route {
	var templates []pathtemplate.Route
	for _, route := range routes {
		templates = append(templates, pathtemplate.Route{Method: route.Operation.Method, Path: route.Path})
	}
	all := slices.Clone(routes)
	for _, alias := range pathtemplate.Aliases(templates) {
		if alias.Displaces < 0 {
			all = append(all, Route{routes[alias.Of].Operation, alias.Path, routes[alias.Of].Handler})
		}
	}
	return all
}

func (n *node) findOrAddChild(segment string) *node {
	if strings.HasPrefix(segment, "{") {
		if n.parameter == nil {
			n.parameter = &node{}
		}
		return n.parameter
	}
	if n.static[segment] == nil {
		if n.static == nil {
			n.static = map[string]*node{}
		}
		n.static[segment] = &node{}
	}
	return n.static[segment]
}

func (r *router) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	if r.guarded != nil {
		request = r.guarded.WithErrorForm(request)
	}
	path := request.URL.RawPath
	if path == "" {
		path = request.URL.EscapedPath()
	}
	var allowed []string
	if handler := r.root.find(pathmatch.AppendSegments(make([]string, 0, 16), path), request.Method, &allowed); handler != nil {
		switch handler.(type) {
		case entry.Guarded, *joinedRoute:
			request = entry.Mark(request, r)
		}
		handler.ServeHTTP(w, request)
		return
	}
	runtime.RecordNoRoute(request)
	if len(allowed) > 0 && !r.api.Allows404(request) {
		runtime.WriteError(w, request, unrouted.WrongMethod(w.Header(), request, allowed))
		return
	}
	runtime.WriteError(w, request, r.api.ErrorFor(w, request, strings.Count(path, "/")))
}

// find returns the handler for the remaining segments of a path. If the path exists but not the
// method, it returns nil and adds the existing methods to allowed.
func (n *node) find(segments []string, method string, allowed *[]string) http.Handler {
	if len(segments) == 0 {
		if n.handlers[method] == nil {
			for other := range n.handlers {
				*allowed = append(*allowed, other)
			}
		}
		return n.handlers[method]
	}
	if next := n.static[segments[0]]; next != nil {
		if handler := next.find(segments[1:], method, allowed); handler != nil {
			return handler
		}
	}
	endsWithSlash := len(segments) == 1 && segments[0] == "" // such as /v1/namespaces/
	if n.parameter == nil || endsWithSlash {
		return nil
	}
	return n.parameter.find(segments[1:], method, allowed)
}
