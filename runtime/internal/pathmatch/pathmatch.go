// Package pathmatch matches request paths against operations' path templates. It matches from the
// end, so that a server can use any base path.
package pathmatch

import (
	"cmp"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/pathtemplate"
	"github.com/onceberg/onceberg/runtime/internal/mixedpath"
)

// Value is a path parameter. Raw is its text before decoding.
type Value struct{ Name, Raw string }

// AppendSegments appends the parts of path between its slashes, as strings.Split returns them.
func AppendSegments(segments []string, path string) []string {
	start := 0
	for i := range len(path) { // segments are too short for strings.IndexByte to pay off
		if path[i] == '/' {
			segments = append(segments, path[start:i])
			start = i + 1
		}
	}
	return append(segments, path[start:])
}

// Match matches a path template against the end of an escaped path, so that it works under any base
// path. It returns the path parameters, or false if there is no match.
func Match(template []string, path string) ([]Value, bool) {
	segments := AppendSegments(make([]string, 0, 16), path) // stays on the stack
	if len(segments) < len(template) {
		return nil, false
	}
	template = template[1:] // the text before the first slash is the base path
	segments = segments[len(segments)-len(template):]
	for i, text := range template {
		if !strings.Contains(text, "{") && !isSpellingOf(text, segments[i]) {
			return nil, false
		}
	}
	return ParametersIn(template, segments)
}

// MatchEnd matches part of a template against the last segments of a path. It doesn't allocate in
// the common case where a literal segment differs.
func MatchEnd(template, segments []string) ([]Value, bool) {
	if len(segments) < len(template) {
		return nil, false
	}
	segments = segments[len(segments)-len(template):]
	for i, text := range template {
		if strings.Contains(text, "{") {
			if segments[i] == "" {
				return nil, false
			}
		} else if !isSpellingOf(text, segments[i]) {
			if decoded, _ := url.PathUnescape(segments[i]); decoded != text {
				return nil, false
			}
		}
	}
	return ParametersIn(template, segments)
}

// isSpellingOf reports whether an escaped segment is an encoding of a template's literal segment.
func isSpellingOf(literal, escaped string) bool {
	if literal == escaped {
		return true
	}
	if !strings.Contains(escaped, "%") && !strings.Contains(literal, "%") {
		return false
	}
	return slices.ContainsFunc(append(pathtemplate.Spellings(literal), literal), func(spelling string) bool {
		// The runtime escapes each plus sign.
		return escaped == spelling || escaped == strings.ReplaceAll(spelling, "+", "%2B")
	})
}

// matchMixed is like mixedpath.Match, but tries every encoding of the template.
func matchMixed(template, escaped string) []string {
	if found := mixedpath.Match(template, escaped); found != nil {
		return found
	}
	for _, spelling := range pathtemplate.Spellings(template) {
		if found := mixedpath.Match(spelling, escaped); found != nil {
			return found
		}
	}
	return nil
}

// ParametersIn returns the path parameters in segments, which must be as long as template. It
// returns false if a mixed segment such as {name}.json doesn't match.
func ParametersIn(template, segments []string) ([]Value, bool) {
	values := make([]Value, 0, len(template)/2) // typically every other segment is a parameter
	for i, text := range template {
		if mixedpath.IsMixed(text) {
			names := mixedpath.Names(text)
			found := matchMixed(text, segments[i])
			if found == nil {
				return nil, false
			}
			for j, raw := range found {
				values = append(values, Value{names[j], raw})
			}
		} else if name, isParameter := ParameterName(text); isParameter {
			values = append(values, Value{name, segments[i]})
		}
	}
	return values, true
}

// ParameterName returns the name in a segment such as {table}. For other segments it returns the
// segment and false.
func ParameterName(segment string) (string, bool) {
	if strings.HasPrefix(segment, "{") && strings.HasSuffix(segment, "}") {
		return segment[1 : len(segment)-1], true
	}
	return segment, false
}

// SlashDecoder decodes only the slashes in an escaped path.
var SlashDecoder = strings.NewReplacer("%2F", "/", "%2f", "/")

// pathVariants are the path normalizations that routers commonly apply, most common first.
var pathVariants = []func(string) string{
	func(escaped string) string { return escaped },
	func(escaped string) string { return path.Clean("/" + escaped) },
	SlashDecoder.Replace,
}

// SplitBefore splits the escaped path of a request before the segments that match a template.
func SplitBefore(pathTemplate string, u *url.URL) (base string, segments []string, ok bool) {
	template := strings.Split(pathTemplate, "/")[1:]
	escaped := cmp.Or(u.RawPath, u.EscapedPath())
	for _, variant := range pathVariants {
		segments = strings.Split(variant(escaped), "/")
		if _, ok := MatchEnd(template, segments); ok {
			start := len(segments) - len(template)
			return strings.Join(segments[:start], "/"), segments[start:], true
		}
	}
	return "", nil, false
}

// Find returns the first parameter with the given name, or the zero value.
func Find(values []Value, name string) Value {
	if i := slices.IndexFunc(values, func(v Value) bool { return v.Name == name }); i >= 0 {
		return values[i]
	}
	return Value{}
}
