package iceberg

import (
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// Separator joins the levels of a namespace. It is URL-encoded, as advertised by the server.
type Separator string

// DefaultSeparator applies unless the server advertises another, and the spec requires every server
// to accept it regardless. An empty Separator is equivalent.
const DefaultSeparator Separator = "\x1f"

// SeparatorWarning is logged by the guard when a server performs authorization checks and
// advertises a non-default separator.
const SeparatorWarning = "the server advertises a namespace-separator, so a namespace has several spellings; " +
	"if Config.Authorize reads one with req.PathValue or req.Query, use req.NamespaceLevels or req.ParentLevels instead (logged once)"

// IsDefault reports whether s is a spelling of DefaultSeparator.
func (s Separator) IsDefault() bool { return s == "" || s.decoded() == string(DefaultSeparator) }

func (s Separator) decoded() string {
	text, err := url.PathUnescape(string(s))
	if err != nil {
		return string(s)
	}
	return text
}

// inPath returns the separator as clients write it into a path.
func (s Separator) inPath() string {
	if s.decoded() == string(s) {
		return url.PathEscape(string(s))
	}
	return upperEscapes(string(s))
}

var percentEscape = regexp.MustCompile(`%[[:xdigit:]]{2}`)

func upperEscapes(text string) string {
	return percentEscape.ReplaceAllStringFunc(text, strings.ToUpper)
}

// join returns the escaped path segment for a namespace. It falls back to DefaultSeparator if s
// would also split one of the levels.
func (s Separator) join(levels []string) string {
	escaped := make([]string, len(levels))
	for i, level := range levels {
		escaped[i] = escape(level)
	}
	segment := strings.Join(escaped, s.inPath())
	if s.IsDefault() || !slices.Equal(strings.Split(segment, s.inPath()), escaped) {
		return strings.Join(escaped, DefaultSeparator.inPath())
	}
	return segment
}

// WithSeparator replaces DefaultSeparator with separator in the namespace of a path returned by
// PathOf or ObjectPaths.
func (r Rule) WithSeparator(path string, separator Separator) string {
	segments := strings.Split(path, "/")
	i := slices.IndexFunc(strings.Split(r.Read, "/"), parameter.MatchString)
	if separator.IsDefault() || i < 0 || i >= len(segments) {
		return path
	}
	namespace, _ := url.QueryUnescape(segments[i])
	levels := DefaultSeparator.Split(namespace)
	if len(levels) > 1 {
		segments[i] = separator.join(levels)
	}
	return strings.Join(segments, "/")
}

// Split returns the levels of a decoded namespace. It also accepts DefaultSeparator, which older
// clients use whatever the server advertises.
func (s Separator) Split(namespace string) []string {
	if s.IsDefault() || strings.Contains(namespace, string(DefaultSeparator)) {
		s = DefaultSeparator
	}
	return strings.Split(namespace, s.decoded())
}

// SplitSegment returns the levels of the namespace in a validly escaped path segment. With the
// separator %2E, a literal dot is part of its level, unless the engine decodes the separator; see
// [Engine.DecodesSeparator].
func (s Separator) SplitSegment(segment string, engine Engine) []string {
	segment = upperEscapes(segment)
	if s.IsDefault() || strings.Contains(segment, DefaultSeparator.inPath()) {
		s = DefaultSeparator
	}
	levels := strings.Split(segment, s.inPath())
	for i, level := range levels {
		levels[i], _ = url.QueryUnescape(level)
	}
	if len(levels) > 1 {
		return levels
	}
	needsNoEscape := escape(s.decoded()) == s.decoded()
	if needsNoEscape && !engine.DecodesSeparator() {
		return levels
	}
	return s.Split(levels[0]) // clients and proxies differ in which characters they escape
}
