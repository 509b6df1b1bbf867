package speccheck

import (
	"net/url"
	"slices"
	"strings"
)

type route struct {
	segments []string
	op       *operation
}

// addRoutes registers an operation's path, with and without the {prefix} segment.
func (s *Spec) addRoutes(path string, op *operation) {
	for _, template := range []string{path, strings.Replace(path, "/{prefix}", "", 1)} {
		s.routes = append(s.routes, route{strings.Split(template, "/"), op})
	}
	// "{" sorts after all letters, so literal segments take precedence over parameters.
	slices.SortFunc(s.routes, func(a, b route) int { return slices.Compare(a.segments, b.segments) })
}

// FindOperation returns the operationId for a request, or "".
func (s *Spec) FindOperation(method, escapedPath string) string {
	segments := strings.Split(escapedPath, "/")
	for _, r := range s.routes {
		if r.op.method == method && slices.EqualFunc(r.segments, segments, matchesSegment) {
			return r.op.id
		}
	}
	return ""
}

func matchesSegment(template, segment string) bool {
	if !strings.HasPrefix(template, "{") {
		return template == segment
	}
	_, err := url.PathUnescape(segment)
	return err == nil && segment != ""
}
