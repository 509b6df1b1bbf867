package mount

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/pathtemplate"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
)

const (
	// notFoundMethod is the method of a RouteNotFound route in both versions of Echo.
	notFoundMethod = "echo_route_not_found"
	// terminator is a segment that no client sends. A bare "/" would do, but Echo stops searching
	// at a RouteNotFound route, which would hide routes with a trailing slash.
	terminator = "/onceberg-end-of-parameter"
)

// uncoverHiddenRoutes makes trailing parameters end at the next slash where they would otherwise
// hide another operation, as /invoices/:id hides /:kind/:id/notes. Echo does that once any route
// continues after the parameter. Other parameters are left alone, because the application's routes
// for other methods share them.
func (a *API[C]) uncoverHiddenRoutes(routes []codec.Route) {
	templates := templatesOf(routes)
	for i, route := range routes {
		hides := func(other pathtemplate.Route) bool {
			return templates[i].Swallows(other) && !isReservedPrefix(route, other)
		}
		if slices.ContainsFunc(templates, hides) && !slices.ContainsFunc(templates, templates[i].IsContinuedBy) {
			route.Path += terminator
			a.add(notFoundMethod, route.ColonPath(), a.routeNotFound)
			templates = append(templates, pathtemplate.Route{Method: notFoundMethod, Path: route.Path})
		}
	}
}

// isReservedPrefix reports whether route overlaps other only for a catalog whose prefix is
// "namespaces". Such a catalog can't work, because Iceberg's paths are also served without a
// prefix.
func isReservedPrefix(route codec.Route, other pathtemplate.Route) bool {
	return strings.Contains(route.Operation.Path, "/{prefix}/namespaces/") &&
		!strings.Contains(route.Path, "/{prefix}/") && strings.Contains(other.Path, "/{prefix}/")
}

// routeNotFound returns the error for a request that Echo routed to the API but that matches no
// operation.
func (a *API[C]) routeNotFound(c C) error {
	response := a.noRoute(c)
	return a.router.NewError(response.Status, response.Message, response)
}

func templatesOf(routes []codec.Route) (templates []pathtemplate.Route) {
	for _, route := range routes {
		templates = append(templates, pathtemplate.Route{Method: route.Operation.Method, Path: route.Path})
	}
	return templates
}

// joinedKey identifies the route that serves route's operation after codec.JoinRoutes.
func joinedKey(route codec.Route) Route {
	joined := codec.JoinRoutes([]codec.Route{route})[0]
	return withoutNames(Route{Method: route.Operation.Method, Path: joined.ColonPath()})
}

// joinWithAliases returns the joined routes, and separately those that only serve other encodings
// of their paths.
func joinWithAliases(routes []codec.Route) (declared, aliases []codec.Route) {
	count := len(codec.JoinRoutes(routes))
	for _, alias := range pathtemplate.Aliases(templatesOf(routes)) {
		if alias.Displaces < 0 {
			route := routes[alias.Of]
			route.Path = alias.Path
			routes = append(routes, route)
		}
	}
	joined := codec.JoinRoutes(routes)
	return joined[:count], joined[count:]
}

// declaredPath returns the Echo path of the route that alias is another encoding of.
func declaredPath(alias codec.Route) string {
	declared := alias
	declared.Path = alias.Operation.Path
	if !strings.Contains(alias.Path, "/{prefix}/") {
		declared.Path = strings.Replace(declared.Path, "/{prefix}/", "/", 1)
	}
	return joinedKey(declared).Path
}

// UseDeclaredPath respells the literal segments of r's path as the spec does, so that a rule on
// c.Path() covers every encoding. It must be called before Echo routes r.
func (a *API[C]) UseDeclaredPath(r *http.Request) {
	if len(a.declared) == 0 {
		return
	}
	declared, isAlias := a.declared[asRouted(a.router.Find(r))]
	if !isAlias {
		return
	}
	segments := strings.Split(cmp.Or(r.URL.RawPath, r.URL.EscapedPath()), "/")
	for i, segment := range strings.Split(declared.Path, "/") {
		if !strings.HasPrefix(segment, ":") && i < len(segments) {
			segments[i] = strings.ReplaceAll(segment, `\:`, ":")
		}
	}
	r.URL.RawPath = strings.Join(segments, "/")
}

// onlyForSubrequests wraps an alias's handler. Subrequests may skip e.Pre, but a client's request
// gets here only if middleware rewrote it after UseDeclaredPath, and may have evaded a rule.
func (a *API[C]) onlyForSubrequests(handler func(C) error) func(C) error {
	return func(c C) error {
		if !runtime.IsGuardRequest(c.Request().Context()) {
			return a.routeNotFound(c)
		}
		return handler(c)
	}
}
