// Package mixedpath matches path template segments that mix parameters with literal text, such as
// {name}.json and {id}:cancel.
package mixedpath

import (
	"regexp"
	"strings"
	"sync"
)

var parameter = regexp.MustCompile(`\{[^{}/]+\}`)

// IsMixed reports whether a template segment contains both a parameter and other text.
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

// patterns caches each segment's *regexp.Regexp. Templates come from code rather than requests, so
// it is bounded.
var patterns sync.Map

// Match returns the escaped parameter values in a path segment, or nil if it doesn't match the
// template segment. Values are never empty, and earlier ones match greedily. An escaped character
// such as %3A is part of a value.
func Match(template, escaped string) []string {
	pattern, ok := patterns.Load(template)
	if !ok {
		texts := parameter.Split(template, -1)
		for i, text := range texts {
			// The runtime escapes each plus sign.
			texts[i] = strings.ReplaceAll(regexp.QuoteMeta(text), `\+`, `(?:\+|%2B)`)
		}
		pattern, _ = patterns.LoadOrStore(template, regexp.MustCompile("^"+strings.Join(texts, `((?:%..|[^%])+)`)+"$"))
	}
	if match := pattern.(*regexp.Regexp).FindStringSubmatch(escaped); match != nil {
		return match[1:]
	}
	return nil
}
