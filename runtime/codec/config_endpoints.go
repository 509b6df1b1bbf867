package codec

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/internal/wire/pathtemplate"
	"github.com/onceberg/onceberg/runtime"
)

// standardRoot is the path that contains all operations in Iceberg's spec.
const standardRoot = "/v1"

// standardEndpoints maps the routes of Iceberg's spec, without parameter names, to their endpoints.
var standardEndpoints = sync.OnceValue(func() map[string]string {
	byRoute := map[string]string{}
	for _, op := range runtime.IcebergOperations() {
		byRoute[routeWithoutNames(op.Method, op.Path)] = op.Endpoint()
	}
	return byRoute
})

// advertisedEndpoints returns the endpoints with Iceberg's operations spelled as in Iceberg's spec.
// Clients compare these strings literally, and won't call an operation that they can't find. All
// other endpoints are left unchanged.
func advertisedEndpoints(endpoints []string) []string {
	layout := findPathLayout(endpoints)
	var advertised []string
	seen := map[string]bool{} // a spec may declare an operation both with and without a prefix
	for _, endpoint := range endpoints {
		endpoint = cmp.Or(layout.standardEndpoint(endpoint), endpoint)
		if !seen[endpoint] {
			seen[endpoint] = true
			advertised = append(advertised, endpoint)
		}
	}
	return advertised
}

// pathLayout describes where a spec puts Iceberg's operations. Its paths omit parameter names.
type pathLayout struct {
	root   string // replaces /v1, such as "/api/v1"; empty if /v1 is part of the server URL
	prefix string // replaces /{prefix}, such as "/catalogs/{}"; may be empty
}

// findPathLayout returns the layout of the operations that clients call. A spec may have similar
// paths elsewhere, such as under /v2, which must not be advertised in their place.
func findPathLayout(endpoints []string) pathLayout {
	for _, root := range candidateRoots(endpoints) {
		layout := newPathLayout(root, endpoints)
		isCatalogOperation := func(endpoint string) bool { return iceberg.HasPrefix(layout.standardEndpoint(endpoint)) }
		if slices.ContainsFunc(endpoints, isCatalogOperation) {
			return layout
		}
	}
	return pathLayout{root: standardRoot}
}

// candidateRoots returns the paths that may stand for /v1, most likely first. The catalog is
// normally next to its configuration endpoint, but that endpoint can send clients to another URI,
// and it isn't listed if it has a custom operationId and no function.
func candidateRoots(endpoints []string) []string {
	var withBoth, withConfig, withVersion []string
	for _, endpoint := range endpoints {
		method, path, _ := strings.Cut(endpoint, " ")
		parent, endsInConfig := strings.CutSuffix(path, "/config")
		base, _, hasVersion := strings.Cut(path, standardRoot+"/")
		mayBeConfig := method == http.MethodGet && endsInConfig
		switch {
		case mayBeConfig && strings.HasSuffix(parent, standardRoot):
			withBoth = append(withBoth, parent)
		case hasVersion:
			withVersion = append(withVersion, base+standardRoot)
		case mayBeConfig:
			withConfig = append(withConfig, parent)
		}
	}
	for _, roots := range [][]string{withBoth, withConfig, withVersion} {
		slices.SortStableFunc(roots, compareLength)
	}
	return slices.Compact(slices.Concat(withBoth, withConfig, withVersion))
}

func compareLength(a, b string) int { return cmp.Compare(len(a), len(b)) }

// newPathLayout returns the layout under root. The prefix is the shortest path between root and
// /namespaces, because longer ones, such as /{prefix}/branches/{branch}, belong to extensions.
func newPathLayout(root string, endpoints []string) pathLayout {
	var prefixes []string
	for _, endpoint := range endpoints {
		_, path, _ := strings.Cut(endpoint, " ")
		if !strings.HasPrefix(path, root+"/") {
			continue
		}
		prefix, rest := iceberg.SplitBase(path[len(root):])
		if strings.HasPrefix(rest, iceberg.NamespacesPath) {
			prefixes = append(prefixes, pathtemplate.WithoutNames(prefix))
		}
	}
	layout := pathLayout{root: pathtemplate.WithoutNames(root)}
	if len(prefixes) > 0 {
		layout.prefix = slices.MinFunc(prefixes, compareLength)
	}
	return layout
}

// standardEndpoint returns an endpoint as Iceberg's spec spells it, or "" if it isn't Iceberg's.
func (l pathLayout) standardEndpoint(endpoint string) string {
	method, path, _ := strings.Cut(endpoint, " ")
	path, isUnderRoot := strings.CutPrefix(pathtemplate.WithoutNames(path), l.root)
	if !isUnderRoot {
		return ""
	}
	asDeclared := routeWithoutNames(method, standardRoot+path)
	withPrefix := routeWithoutNames(method, iceberg.BasePath+strings.TrimPrefix(path, l.prefix))
	return cmp.Or(standardEndpoints()[asDeclared], standardEndpoints()[withPrefix])
}
