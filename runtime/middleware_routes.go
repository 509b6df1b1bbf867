package runtime

import (
	"cmp"
	"net/http"
	"path"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/pathtemplate"
	"github.com/onceberg/onceberg/runtime/internal/mixedpath"
	"github.com/onceberg/onceberg/runtime/internal/pathmatch"
)

// route has the path template of an operation, as the segments before and after {prefix}. Without
// {prefix}, all segments are in tail.
type route struct {
	endpoint
	hasPrefix  bool
	head, tail []string
	// segments is head followed by tail. With textLength, it decides the order of the routes.
	segments   []string
	textLength int
}

// routeTable finds operations by the end of a path.
type routeTable []route

// newRoutes puts the longest templates first. Otherwise a commit to a table with the name
// "namespaces" would look like createNamespace with a long prefix. Templates of equal length are
// in the order in which routers try them, so that the guard and the router agree on the operation.
func newRoutes(operations []*Operation) (routes routeTable) {
	for _, op := range operations {
		r := route{endpoint: newEndpoint(op), tail: strings.Split(strings.TrimPrefix(op.Path, "/"), "/")}
		r.textLength = mixedpath.TextLength(op.Path)
		if i := slices.Index(r.tail, "{prefix}"); i >= 0 {
			r.hasPrefix = true
			r.head = r.tail[:i]
			r.tail = r.tail[i+1:]
		}
		r.segments = slices.Concat(r.head, r.tail)
		routes = append(routes, r)
	}
	slices.SortStableFunc(routes, func(a, b route) int {
		return cmp.Or(
			len(b.segments)-len(a.segments),
			pathtemplate.Compare(a.segments, b.segments),
			b.textLength-a.textLength,
		)
	})
	return routes
}

// find returns the operation of a request and its path parameters, or nil. It also accepts the
// variants of a request that routers commonly accept, because their keys must not be ignored.
func (routes routeTable) find(method, escaped string) (*endpoint, []pathmatch.Value) {
	segments := slices.AppendSeq(make([]string, 0, 16), strings.SplitSeq(escaped, "/"))[1:]
	for i := range routes {
		r := &routes[i]
		if r.op.Method != method {
			continue
		}
		if values, ok := r.match(segments); ok {
			return &r.endpoint, values
		}
	}
	if clean := path.Clean("/" + escaped); clean != escaped {
		return routes.find(method, clean)
	}
	if method == http.MethodHead {
		if op, values := routes.find(http.MethodGet, escaped); op != nil {
			return op, values
		}
	}
	if decoded := pathmatch.SlashDecoder.Replace(escaped); decoded != escaped { // Gin and gorilla/mux route by the decoded path
		return routes.find(method, decoded)
	}
	return nil, nil
}

// match returns the path parameters. It prefers the shortest prefix.
func (r *route) match(segments []string) ([]pathmatch.Value, bool) {
	values, ok := pathmatch.MatchEnd(r.tail, segments)
	if !ok || !r.hasPrefix {
		return values, ok
	}
	segments = segments[:len(segments)-len(r.tail)]
	for start := len(segments); start >= 0; start-- {
		before, ok := pathmatch.MatchEnd(r.head, segments[:start])
		isPrefixTooShort := len(r.head) == 0 && start > 0 // without a head, the prefix begins at the first segment
		if !ok || isPrefixTooShort {
			continue
		}
		if start < len(segments) {
			before = append(before, pathmatch.Value{Name: "prefix", Raw: strings.Join(segments[start:], "/")})
		}
		if len(before) == 0 {
			return values, true
		}
		return append(before, values...), true
	}
	return nil, false
}
