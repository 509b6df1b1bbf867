package pathtemplate

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
)

// Spellings returns the other forms in which a router may see the literal text of a template.
// Clients percent-encode characters such as a space or "é", in upper or lower case, and Echo
// matches the decoded path whenever net/url would encode it the same way again.
func Spellings(template string) (spellings []string) {
	if !strings.ContainsFunc(template, func(r rune) bool { return r == '%' || needsEscape(r) }) {
		return nil
	}
	for _, spell := range []func(string) string{escapeWith("%%%02X"), escapeWith("%%%02x"), decode} {
		names := append(parameter.FindAllString(template, -1), "")
		var spelled strings.Builder
		for i, text := range parameter.Split(template, -1) {
			spelled.WriteString(spell(text) + names[i])
		}
		if spelled.String() != template && !slices.Contains(spellings, spelled.String()) {
			spellings = append(spellings, spelled.String())
		}
	}
	return spellings
}

// needsEscape reports whether a character is invalid in the path of a URL.
func needsEscape(r rune) bool {
	return r <= ' ' || r > '~' || r == '<' || r == '>' || r == '\\' || r == '^' || r == '|'
}

// escapeWith returns a function that percent-encodes text, leaving existing escapes intact.
func escapeWith(format string) func(string) string {
	return func(text string) string {
		var escaped []byte
		for i, c := range []byte(text) {
			_, err := url.PathUnescape(text[i:min(i+3, len(text))])
			if needsEscape(rune(c)) || c == '%' && err != nil {
				escaped = fmt.Appendf(escaped, format, c)
			} else {
				escaped = append(escaped, c)
			}
		}
		return string(escaped)
	}
}

// decode returns text as Echo sees it, unless the result would turn into a wildcard or a parameter.
func decode(text string) string {
	decoded, err := url.PathUnescape(text)
	if err != nil || strings.ContainsAny(decoded, "*{}") {
		return text
	}
	if u := (url.URL{Path: decoded}); u.EscapedPath() != escapeWith("%%%02X")(text) {
		return text
	}
	return decoded
}

// Alias is another spelling of a route.
type Alias struct {
	Route
	// Of is the index of the original route.
	Of int
	// Displaces is the index of a route that would lose requests to the alias, or -1. Such an alias
	// must not be added, because a deployed server may depend on that route getting them.
	Displaces int
}

// Aliases returns the other spellings of routes; see Spellings.
func Aliases(routes []Route) (aliases []Alias) {
	for i, route := range routes {
		for _, path := range Spellings(route.Path) {
			alias := Alias{Route{route.Method, path}, i, -1}
			for j, other := range routes {
				if j != i && alias.takesRequestsOf(other) {
					alias.Displaces = j
				}
			}
			aliases = append(aliases, alias)
		}
	}
	return aliases
}
