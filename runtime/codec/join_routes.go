package codec

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/internal/wire/pathtemplate"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/mixedpath"
	"github.com/onceberg/onceberg/runtime/internal/pathmatch"
	"github.com/onceberg/onceberg/runtime/internal/unrouted"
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
	api := apiOf(routes)
	for i, route := range joined {
		group := groups[routeWithoutNames(route.Operation.Method, route.Path)]
		if len(group) > 1 || group[0].Path != route.Path {
			slices.SortStableFunc(group, func(a, b Route) int { return pathtemplate.TextLength(b.Path) - pathtemplate.TextLength(a.Path) })
			joined[i].Handler = &joinedRoute{group, api}
		}
	}
	return joined
}

func apiOf(routes []Route) *unrouted.API {
	api := &unrouted.API{}
	for _, route := range routes {
		api.Add(route.Operation, route.Path)
	}
	return api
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

// joinedRoute calls the matching route with the most literal text.
type joinedRoute struct {
	routes []Route // in that order
	api    *unrouted.API
}

func (j *joinedRoute) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	segments := strings.Split(cmp.Or(r.URL.RawPath, r.URL.EscapedPath()), "/")
	for _, route := range j.routes {
		if matchesMixedSegments(strings.Split(route.Path, "/"), segments) {
			route.Handler.ServeHTTP(w, r)
			return
		}
	}
	// Another encoding of a route's text counts only if no route matches as it is.
	for _, route := range j.routes {
		if _, matches := pathmatch.Match(strings.Split(route.Path, "/"), iceberg.EscapedPath(r)); matches {
			route.Handler.ServeHTTP(w, r)
			return
		}
	}
	if guarded, ok := j.routes[0].Handler.(entry.Guarded); ok {
		r = guarded.WithErrorForm(r)
	}
	runtime.RecordNoRoute(r)
	runtime.WriteError(w, r, j.api.ErrorFor(w, r, strings.Count(j.routes[0].Path, "/")))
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
