// Package unrouted chooses the error for a request that matches none of an API's operations, so
// that every router sends the same one.
package unrouted

import (
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/mixedpath"
	"github.com/onceberg/onceberg/runtime/internal/pathmatch"
)

// API lists the routes of one generated package. The zero value is empty.
type API struct {
	// HasIcebergOperation is true if any route is for one of Iceberg's operations.
	HasIcebergOperation bool
	// hasNamespaces is also true for a vendor's additions in a package of their own.
	hasNamespaces bool
	routes        []route
}

type route struct {
	method   string
	template []string // without the empty segment before the first slash
}

// Add adds op's route, whose path template has no base path.
func (a *API) Add(op *runtime.Operation, path string) {
	_, isIceberg := iceberg.ContractOf(op.Method, op.Path)
	a.HasIcebergOperation = a.HasIcebergOperation || isIceberg
	a.hasNamespaces = a.hasNamespaces || strings.Contains(op.Path, "/{prefix}/namespaces")
	a.routes = append(a.routes, route{op.Method, strings.Split(path, "/")[1:]})
}

// Allows404 is false where a router's 404 would be mistaken for a missing object: by Iceberg's
// clients, by the guard in a subrequest, and in a response that the guard may store.
func (a *API) Allows404(r *http.Request) bool {
	isCatalog := a.HasIcebergOperation || a.hasNamespaces
	return !isCatalog && !runtime.IsGuardRequest(r.Context()) && runtime.Key(r.Context()) == ""
}

// ErrorFor returns 405 if r's path has operations for other methods, and otherwise 404. It returns
// runtime.RouteNotFound instead unless Allows404. depth is the number of segments after the base
// path. If w has a method OwnMethods, the 405 also lists the application's methods that it returns.
func (a *API) ErrorFor(w http.ResponseWriter, r *http.Request, depth int) *runtime.Error {
	response := runtime.RouteNotFound(r)
	if !a.Allows404(r) {
		return response
	}
	segments := strings.Split(iceberg.EscapedPath(r), "/")
	var allowed []string
	for _, route := range a.routes {
		if _, matches := pathmatch.MatchEnd(route.template, segments); matches && len(route.template) == depth {
			allowed = append(allowed, route.method)
		}
	}
	if len(allowed) > 0 && !slices.Contains(allowed, r.Method) {
		if application, ok := w.(interface{ OwnMethods() []string }); ok {
			allowed = append(allowed, application.OwnMethods()...)
		}
		return WrongMethod(w.Header(), r, allowed)
	}
	response.Status = http.StatusNotFound
	return response
}

// HasMixedRoute reports whether a route of that depth has a segment such as {id}:cancel, which a
// router takes for a plain parameter.
func (a *API) HasMixedRoute(depth int) bool {
	return slices.ContainsFunc(a.routes, func(r route) bool {
		return len(r.template) == depth && slices.ContainsFunc(r.template, mixedpath.IsMixed)
	})
}

// WrongMethod returns the 405 for r, and sets the Allow header.
func WrongMethod(header http.Header, r *http.Request, allowed []string) *runtime.Error {
	slices.Sort(allowed)
	header.Set("Allow", strings.Join(slices.Compact(allowed), ", "))
	return runtime.Errorf(http.StatusMethodNotAllowed, "", "%s", entry.MethodNotAllowed(r))
}
