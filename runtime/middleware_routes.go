package runtime

import (
	"net/http"
	"path"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/pathtemplate"
	"github.com/onceberg/onceberg/runtime/internal/pathmatch"
)

// route is an operation with its path template.
type route struct {
	endpoint
	pathtemplate.Suffix
}

// routeTable looks up operations by path suffix.
type routeTable []route

func newRoutes(operations []*Operation) (routes routeTable) {
	for _, op := range operations {
		routes = append(routes, route{newEndpoint(op), pathtemplate.NewSuffix(op.Path)})
	}
	slices.SortStableFunc(routes, func(a, b route) int { return a.Compare(b.Suffix) })
	return routes
}

// find returns a request's operation and path parameters, or nil. It also matches the variations
// that routers commonly accept, because keys on those requests must not be ignored.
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
	// Gin and gorilla/mux route by the decoded path.
	if decoded := pathmatch.SlashDecoder.Replace(escaped); decoded != escaped {
		return routes.find(method, decoded)
	}
	return nil, nil
}

// match returns the path parameters, preferring the shortest prefix.
func (r *route) match(segments []string) ([]pathmatch.Value, bool) {
	values, ok := pathmatch.MatchEnd(r.Tail, segments)
	if !ok || !r.HasPrefix {
		return values, ok
	}
	segments = segments[:len(segments)-len(r.Tail)]
	for start := len(segments); start >= 0; start-- {
		before, ok := pathmatch.MatchEnd(r.Head, segments[:start])
		// Without a head, the prefix starts at the first segment.
		isPrefixTooShort := len(r.Head) == 0 && start > 0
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
