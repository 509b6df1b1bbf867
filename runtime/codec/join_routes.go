package codec

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/pathtemplate"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/internal/mixedpath"
)

// JoinRoutes adapts routes for a router whose parameters must be whole path segments. Routes such
// as /jobs/{id}:cancel and /jobs/{id}:pause are merged into /jobs/{id}, whose handler selects the
// operation and whose Operation field is the first of them. Other routes are unchanged.
func JoinRoutes(routes []Route) []Route {
	var joined []Route
	groups := map[string][]Route{}
	for _, route := range routes {
		path := wholeSegments(route.Path)
		key := routeWithoutNames(route.Operation.Method, path)
		if groups[key] == nil {
			joined = append(joined, Route{route.Operation, path, route.Handler})
		}
		// As in a router, a later route replaces an identical one.
		groups[key] = slices.Insert(groups[key], 0, route)
	}
	for i, route := range joined {
		if group := groups[routeWithoutNames(route.Operation.Method, route.Path)]; len(group) > 1 {
			joined[i].Handler = selectRoute(group)
		}
	}
	return joined
}

// wholeSegments replaces each segment that mixes parameters and text with its first parameter.
func wholeSegments(path string) string {
	segments := strings.Split(path, "/")
	for i, segment := range segments {
		if names := mixedpath.Names(segment); len(names) > 0 {
			segments[i] = "{" + names[0] + "}"
		}
	}
	return strings.Join(segments, "/")
}

// selectRoute returns a handler that calls the matching route with the most literal text.
func selectRoute(routes []Route) http.HandlerFunc {
	slices.SortStableFunc(routes, func(a, b Route) int { return pathtemplate.TextLength(b.Path) - pathtemplate.TextLength(a.Path) })
	return func(w http.ResponseWriter, r *http.Request) {
		segments := strings.Split(cmp.Or(r.URL.RawPath, r.URL.EscapedPath()), "/")
		for _, route := range routes {
			if matchesMixedSegments(strings.Split(route.Path, "/"), segments) {
				route.Handler.ServeHTTP(w, r)
				return
			}
		}
		runtime.WriteError(w, r, runtime.RouteNotFound(r))
	}
}

// matchesMixedSegments matches a template's mixed segments against the end of a path. The router
// has already matched the rest.
func matchesMixedSegments(template, segments []string) bool {
	base := len(segments) - len(template)
	if base < 0 {
		return false
	}
	for i, want := range template {
		if mixedpath.IsMixed(want) && mixedpath.Match(want, segments[base+i]) == nil {
			return false
		}
	}
	return true
}
