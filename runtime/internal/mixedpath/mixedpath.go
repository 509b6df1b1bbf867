// Package mixedpath matches the segments of path templates that mix parameters with text, such as {name}.json and {id}:cancel.
package mixedpath

import (
	"regexp"
	"strings"
	"sync"
)

var parameter = regexp.MustCompile(`\{[^{}/]+\}`)

// IsMixed reports whether a segment of a template has a parameter and further text.
func IsMixed(segment string) bool {
	last := strings.LastIndexByte(segment, '{')
	if last == 0 { // the only parameter starts the segment
		return !strings.HasSuffix(segment, "}")
	}
	return last > 0
}

// WithoutNames replaces each parameter in a template by {}.
func WithoutNames(template string) string { return replaceParameters(template, "{}") }

// TextLength returns the length of the text around the parameters of a template. If several templates match a path, the one
// with the most text is meant.
func TextLength(template string) int { return len(replaceParameters(template, "")) }

// replaceParameters replaces each parameter in a template by a text. A regular expression would make the
// tables of routes slow to build.
func replaceParameters(template, text string) string {
	var result strings.Builder
	for {
		end := strings.IndexByte(template, '}')
		if end < 0 {
			return result.String() + template
		}
		if start := strings.LastIndexAny(template[:end], "{/"); start >= 0 && template[start] == '{' && start+1 < end {
			result.WriteString(template[:start] + text)
		} else {
			result.WriteString(template[:end+1])
		}
		template = template[end+1:]
	}
}

// Names returns the names of the parameters in a template.
func Names(template string) []string {
	names := parameter.FindAllString(template, -1)
	for i, name := range names {
		names[i] = strings.Trim(name, "{}")
	}
	return names
}

// patterns has the *regexp.Regexp of each segment. Templates come from the program, so their number is limited.
var patterns sync.Map

// Match returns the escaped values of the parameters in a segment of a path, or nil if the segment does not match the template's segment.
// No value is empty, and earlier values are as long as possible. An escaped character, such as %3A, belongs to a value.
func Match(template, escaped string) []string {
	pattern, ok := patterns.Load(template)
	if !ok {
		texts := parameter.Split(template, -1)
		for i, text := range texts {
			texts[i] = strings.ReplaceAll(regexp.QuoteMeta(text), `\+`, `(?:\+|%2B)`) // the runtime escapes each plus
		}
		pattern, _ = patterns.LoadOrStore(template, regexp.MustCompile("^"+strings.Join(texts, `((?:%..|[^%])+)`)+"$"))
	}
	if match := pattern.(*regexp.Regexp).FindStringSubmatch(escaped); match != nil {
		return match[1:]
	}
	return nil
}
