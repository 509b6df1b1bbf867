// Package pathtemplate compares the path templates of a spec. The runtime uses it to build route
// tables, and the generator to warn about operations that those tables may not reach.
//
// Routers see only whole segments: a mixed segment such as {id}:cancel is a parameter to them, and
// its text is checked after they have chosen a route.
package pathtemplate

import (
	"regexp"
	"slices"
	"strings"
)

// Route is an HTTP method and a path template.
type Route struct{ Method, Path string }

var parameter = regexp.MustCompile(`\{[^{}/]+\}`)

func hasParameter(segment string) bool { return strings.Contains(segment, "{") }

// HasMixedSegment reports whether some segment has both a parameter and text.
func HasMixedSegment(template string) bool {
	return slices.ContainsFunc(strings.Split(WithoutNames(template), "/"), func(segment string) bool {
		return hasParameter(segment) && segment != "{}"
	})
}

var colonInName = regexp.MustCompile(`\{[^{}/]*:`)

// HasColonInName reports whether the name of some parameter contains a colon. Echo takes the colon
// and the rest of the name for literal text.
func HasColonInName(template string) bool { return colonInName.MatchString(template) }

// Compare orders the segments of two templates as routers try them: at the first position where
// only one has a parameter, the other comes first. It ignores the rest of the longer template.
func Compare(a, b []string) int {
	for i := range min(len(a), len(b)) {
		switch {
		case !hasParameter(a[i]) && hasParameter(b[i]):
			return -1
		case hasParameter(a[i]) && !hasParameter(b[i]):
			return 1
		}
	}
	return 0
}

// canShareRequest reports whether two templates have no conflicting literal segments. It ignores
// the rest of the longer template.
func canShareRequest(a, b []string) bool {
	for i := range min(len(a), len(b)) {
		if a[i] != b[i] && !hasParameter(a[i]) && !hasParameter(b[i]) {
			return false
		}
	}
	return true
}

// canShareSegment reports whether some text matches both segments, judging by how they begin and
// end.
func canShareSegment(a, b string) bool {
	x, y := parameter.Split(a, -1), parameter.Split(b, -1)
	if len(x) > len(y) {
		return canShareSegment(b, a)
	}
	if len(y) == 1 {
		return a == b
	}
	xEnd, yEnd := x[len(x)-1], y[len(y)-1]
	if len(x) == 1 {
		return len(a) > TextLength(b) && strings.HasPrefix(a, y[0]) && strings.HasSuffix(a, yEnd)
	}
	return (strings.HasPrefix(x[0], y[0]) || strings.HasPrefix(y[0], x[0])) &&
		(strings.HasSuffix(xEnd, yEnd) || strings.HasSuffix(yEnd, xEnd))
}

// SharesRoute reports whether routers see r and other as one route, as they do /jobs/{id}:cancel
// and /jobs/{id}.
func (r Route) SharesRoute(other Route) bool {
	a, b := strings.Split(r.Path, "/"), strings.Split(other.Path, "/")
	return r.Method == other.Method && len(a) == len(b) && Compare(a, b) == 0 && canShareRequest(a, b)
}

// takesRequestsOf reports whether a router would give r some request that matches other.
func (r Route) takesRequestsOf(other Route) bool {
	a, b := strings.Split(r.Path, "/"), strings.Split(other.Path, "/")
	if r.Method != other.Method || len(a) != len(b) || !canShareRequest(a, b) {
		return false
	}
	if order := Compare(a, b); order != 0 {
		return order < 0
	}
	// The templates share a route, whose handler prefers the one with more text.
	return TextLength(r.Path) >= TextLength(other.Path) && slices.EqualFunc(a, b, canShareSegment)
}

// Hides reports whether a router may choose r for a request to other, and then reject that request
// because it lacks the text of a mixed segment: /jobs/{id}:cancel hides /{kind}/{id} for /jobs/7.
// It returns false if one of routes, such as /jobs/{id}, serves the requests that r doesn't match.
func (r Route) Hides(other Route, routes []Route) bool {
	if !r.takesRequestsOf(other) || r.SharesRoute(other) {
		return false
	}
	accepts := func(own, wanted string) bool {
		if !hasParameter(own) || WithoutNames(own) == "{}" || WithoutNames(own) == WithoutNames(wanted) {
			return true
		}
		return !hasParameter(wanted) && strings.Count(own, "{") == 1 && canShareSegment(own, wanted)
	}
	return !slices.ContainsFunc(routes, func(sibling Route) bool {
		return r.SharesRoute(sibling) && slices.EqualFunc(strings.Split(sibling.Path, "/"), strings.Split(other.Path, "/"), accepts)
	})
}

// Swallows reports whether Echo would choose r for a request to the longer route other. Echo lets a
// trailing parameter match the rest of the path, unless some route continues after it; see
// IsContinuedBy.
func (r Route) Swallows(other Route) bool {
	if r.Method != other.Method || !strings.HasSuffix(r.Path, "}") || strings.Count(other.Path, "/") <= strings.Count(r.Path, "/") {
		return false
	}
	if !strings.HasPrefix(r.Path, literalStart(other.Path)) {
		return false
	}
	a, b := strings.Split(r.Path, "/"), strings.Split(other.Path, "/")
	return canShareRequest(a, b) && Compare(a, b) < 0
}

// IsContinuedBy reports whether Echo puts child below the last segment of r.
func (r Route) IsContinuedBy(child Route) bool {
	if !strings.HasPrefix(child.Path, literalStart(r.Path)) {
		return false
	}
	a, c := strings.Split(r.Path, "/"), strings.Split(child.Path, "/")
	return len(c) > len(a) && Compare(a, c) == 0 && canShareRequest(a, c) && !HasColonInName(child.Path)
}

// literalStart returns the segments before the first one with a parameter. It allocates nothing, so
// it rules out most pairs of a large spec's routes cheaply.
func literalStart(template string) string {
	before, _, _ := strings.Cut(template, "{")
	return before[:strings.LastIndexByte(before, '/')+1]
}
