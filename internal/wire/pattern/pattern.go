// Package pattern converts the regular expressions in a spec, which use ECMAScript's syntax, to
// Go's, and bounds the cost of matching them.
package pattern

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf16"
)

const highSurrogate, lowSurrogate = `\\u[dD][89abAB][[:xdigit:]]{2}`, `\\u[dD][c-fC-F][[:xdigit:]]{2}`

var (
	unicodeEscape = regexp.MustCompile(`\\u([[:xdigit:]]{4})`)
	// token matches whatever ForGo converts, quoted text, and the brackets that tell whether it is
	// in a class. The end of a range of high surrogates doesn't start a pair.
	token = regexp.MustCompile(highSurrogate + lowSurrogate + `|` + highSurrogate + `-` + highSurrogate +
		`|\\u[[:xdigit:]]{4}|\\Q.*?(?:\\E|$)|\\.|\[:\^?[a-z]+:\]|\[\^?\]?|\]`)
)

// The contents of character classes for ECMAScript's \s and \S. Go's only know ASCII spaces.
const (
	spaces    = `\s\v\x{FEFF}\pZ`
	nonSpaces = `\x00-\x08\x0E-\x1F!-\x9F\xA1-\x{167F}\x{1681}-\x{1FFF}\x{200B}-\x{2027}\x{202A}-\x{202E}` +
		`\x{2030}-\x{205E}\x{2060}-\x{2FFF}\x{3001}-\x{FEFE}\x{FF00}-\x{10FFFF}`
)

// ForGo converts the escapes that Go lacks or interprets differently. Go may still reject the
// result, for example if it has a lookahead.
func ForGo(pattern string) string {
	inClass := false
	class := func(content string) string {
		if inClass {
			return content
		}
		return "[" + content + "]"
	}
	return token.ReplaceAllStringFunc(WithoutSlashes(pattern), func(text string) string {
		switch {
		case text == "]" || inClass && (text == "[]" || text == "[^]"):
			inClass = false
		case text[0] == '[' && !strings.HasSuffix(text, ":]"):
			inClass = true
		case text == `\s`:
			return class(spaces)
		case text == `\S`:
			return class(nonSpaces)
		case strings.HasPrefix(text, `\u`) && len(text) != len(`\uD800\uDC00`):
			return unicodeEscape.ReplaceAllString(text, `\x{$1}`)
		case strings.HasPrefix(text, `\u`):
			high, _ := strconv.ParseInt(text[2:6], 16, 32)
			low, _ := strconv.ParseInt(text[8:], 16, 32)
			return fmt.Sprintf(`\x{%X}`, utf16.DecodeRune(rune(high), rune(low)))
		}
		return text
	})
}

// literal matches an anchored JavaScript literal, such as /^a$/i.
var literal = regexp.MustCompile(`^/(\^.*)/[gu]*([ims]*)[gu]*;?$`)

// WithoutSlashes converts a JavaScript literal that a spec uses by mistake. As a pattern, it would
// match no string.
func WithoutSlashes(pattern string) string {
	return strings.TrimPrefix(literal.ReplaceAllString(pattern, "(?$2)$1"), "(?)")
}
