package pathtemplate

import (
	"cmp"
	"slices"
	"strings"
)

// Suffix is a template as the guard's middleware sees it. The middleware doesn't know the server's
// base path, so it matches the end of a request's path, and lets {prefix} span any number of
// segments.
type Suffix struct {
	// Head and Tail are the segments before and after {prefix}. Without it, all are in Tail.
	Head, Tail []string
	HasPrefix  bool

	segments   []string // Head followed by Tail
	textLength int      // TextLength of segments
}

func isLiteral(segment string) bool { return !hasParameter(segment) }

// NewSuffix splits a template.
func NewSuffix(template string) Suffix {
	s := Suffix{Tail: strings.Split(strings.TrimPrefix(template, "/"), "/")}
	if i := slices.Index(s.Tail, "{prefix}"); i >= 0 {
		s.HasPrefix = true
		s.Head, s.Tail = s.Tail[:i], s.Tail[i+1:]
	}
	s.segments = slices.Concat(s.Head, s.Tail)
	s.textLength = TextLength(strings.Join(s.segments, "/"))
	return s
}

// Compare orders templates as the middleware tries them. The longest come first, or a commit to a
// table named "namespaces" would look like createNamespace with a long prefix. Those of equal
// length are in the order in which routers try them, so /v1/things comes before
// /v1/{prefix}/things.
func (s Suffix) Compare(other Suffix) int {
	return cmp.Or(
		len(other.segments)-len(s.segments),
		Compare(s.segments, other.segments),
		other.textLength-s.textLength,
		slices.Max(s.routedPrefixLengths())-slices.Max(other.routedPrefixLengths()),
	)
}

// HasUnanchoredPrefix reports whether no literal segment comes before {prefix}. The middleware then
// can't tell where the base path ends and the prefix begins.
func (s Suffix) HasUnanchoredPrefix() bool {
	return s.HasPrefix && !slices.ContainsFunc(s.Head, isLiteral)
}

// Captures reports whether the middleware may choose s for a request that routers give to other, as
// it chooses /{a}/{b} for /x under the base path /base. It assumes that the base path has none of
// the literal segments of s, and that no prefix repeats the segment before it, as in /v1/v1/things.
func (s Suffix) Captures(other Suffix) bool {
	if s.Compare(other) > 0 {
		return false
	}
	for _, length := range other.routedPrefixLengths() {
		request := other.withPrefix(length)
		if s.capturesWithPrefix(0, request) {
			return true
		}
		for n := 1; s.HasPrefix && n <= len(request); n++ {
			if s.capturesWithPrefix(n, request) {
				return true
			}
		}
	}
	return false
}

// capturesWithPrefix is Captures for one length of the prefix of s, and one route of the other
// template.
func (s Suffix) capturesWithPrefix(length int, request []string) bool {
	own := s.withPrefix(length)
	shared := min(len(own), len(request))
	base, end, requestEnd := own[:len(own)-shared], own[len(own)-shared:], request[len(request)-shared:]
	if slices.ContainsFunc(base, isLiteral) {
		return false
	}
	if !canShareRequest(end, requestEnd) || !slices.EqualFunc(end, requestEnd, canShareSegment) {
		return false
	}
	if i := slices.Index(request, "{prefix}"); i > 0 && len(own) < len(request) && isLiteral(request[i-1]) {
		if aligned := i - (len(request) - shared); aligned >= 0 && own[aligned] == request[i-1] {
			return false
		}
	}
	isRouted := slices.Contains(s.routedPrefixLengths(), length)
	return !isRouted || !Route{Path: strings.Join(own, "/")}.takesRequestsOf(Route{Path: strings.Join(request, "/")})
}

// routedPrefixLengths returns the numbers of segments that routers accept for {prefix}.
func (s Suffix) routedPrefixLengths() []int {
	switch {
	case !s.HasPrefix:
		return []int{0}
	case len(s.Tail) == 0:
		return []int{1}
	}
	return []int{0, 1}
}

// withPrefix returns the segments, with length parameters in place of {prefix}.
func (s Suffix) withPrefix(length int) []string {
	if length == 0 {
		return s.segments
	}
	return slices.Concat(s.Head, slices.Repeat([]string{"{prefix}"}, length), s.Tail)
}
