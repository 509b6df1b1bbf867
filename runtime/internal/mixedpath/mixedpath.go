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
