package client

import (
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime"
)

// route matches the paths of an operation.
type route struct {
	op *runtime.Operation
	// pattern matches a path relative to the server URL. Its only group captures {prefix}, which
	// spans zero or more segments.
	pattern *regexp.Regexp
}

// match identifies the operation, server and prefix that a request addresses.
type match struct {
	op     *runtime.Operation
	server string // without /v1
	prefix string
}

// newRoutes returns routes for all operations except reads, ordered so that literal segments take
// precedence over parameters.
func newRoutes(operations []*runtime.Operation) (routes []route) {
	for _, op := range operations {
		if isRead(op.Method) {
			continue
		}
		var pattern strings.Builder
		pattern.WriteString("^")
		for segment := range strings.SplitSeq(strings.TrimPrefix(op.Path, "/"), "/") {
			if segment == "{prefix}" {
				pattern.WriteString("((?:/[^/]+)*?)")
				continue
			}
			texts := parameter.Split(segment, -1)
			for i, text := range texts {
				texts[i] = regexp.QuoteMeta(text)
			}
			pattern.WriteString("/" + strings.Join(texts, "[^/]+"))
		}
		routes = append(routes, route{op, regexp.MustCompile(pattern.String() + "$")})
	}
	slices.SortStableFunc(routes, func(a, b route) int {
		return slices.CompareFunc(strings.Split(a.op.Path, "/"), strings.Split(b.op.Path, "/"), compareSegments)
	})
	return routes
}

var parameter = regexp.MustCompile(`\{[^{}]*\}`)

// compareSegments sorts the segment with more literal text first, such as {id}:cancel before {id}.
func compareSegments(a, b string) int {
	if a == b {
		return 0
	}
	return len(parameter.ReplaceAllString(b, "")) - len(parameter.ReplaceAllString(a, ""))
}

// findMutation matches a request to an operation and a server. It returns false if the request is
// not a catalog mutation; the match then has either no operation or one that changes nothing.
//
// A path can match in several ways, because the server URL may have a path and {prefix} may span
// several segments. findMutation prefers, in order:
//  1. a server whose configuration the client has fetched
//  2. the {prefix} from that configuration
//  3. the {prefix} with the fewest segments
//  4. the shortest server URL
func (t *Transport) findMutation(r *http.Request) (best match, ok bool) {
	hasServerURL := r.URL != nil && r.URL.Opaque == "" && r.URL.Host != ""
	if isRead(r.Method) || !hasServerURL {
		return match{}, false
	}
	path := r.URL.EscapedPath()
	if !strings.HasPrefix(path, "/") {
		return match{}, false
	}

	bestRank := 0
	for i := range len(path) {
		if path[i] != '/' {
			continue
		}
		server := origin(r) + path[:i]
		for _, route := range t.routes {
			// The text after the last parameter rules out most routes faster than their patterns do.
			if route.op.Method != r.Method || !strings.HasSuffix(path, route.op.Path[strings.LastIndexByte(route.op.Path, '}')+1:]) {
				continue
			}
			groups := route.pattern.FindStringSubmatch(path[i:])
			if groups == nil {
				continue
			}
			found := match{route.op, server, strings.Join(groups[1:], "")}
			if rank := t.rank(found, len(path)); best.op == nil || rank > bestRank {
				best = found
				bestRank = rank
			}
		}
	}
	return best, best.op != nil && changesCatalog(best.op)
}

// rank scores a match for findMutation; higher is better. Each known configuration adds weight,
// which must exceed the number of segments in any prefix.
func (t *Transport) rank(m match, weight int) int {
	rank := -strings.Count(m.prefix, "/")
	if _, ok := t.catalogs.Load(newCatalogID(m.server, m.prefix)); ok {
		rank += weight
	}
	if _, ok := t.servers.Load(m.server); ok {
		rank += weight
	}
	return rank
}

// changesCatalog reports whether a non-read operation may change the catalog.
func changesCatalog(op *runtime.Operation) bool {
	return op.Idempotent || standardOf(op).Effect != iceberg.NoChange
}

// standardOf returns op's rule. It returns the zero value if the rule is invalid or partial,
// because the client can load only namespaces, tables and views.
func standardOf(op *runtime.Operation) iceberg.Operation {
	if op.Rule == nil {
		return iceberg.ByID(op.ID)
	}
	standard, err := iceberg.Declared(*op.Rule).Resolve(op.Method, op.Path, op.Status)
	if err != nil || standard.IsPartial() {
		return iceberg.Operation{}
	}
	standard.ID = standard.StandardID() // for commitcheck
	return standard
}

// origin returns the scheme and host of a request's URL.
func origin(r *http.Request) string { return r.URL.Scheme + "://" + r.URL.Host }

func isRead(method string) bool {
	switch method {
	case http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodTrace, "":
		return true
	}
	return false
}
