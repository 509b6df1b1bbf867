package jsonread

import "strings"

// EscapePointerToken escapes a field name for use as one token of a JSON pointer (RFC 6901). It
// allocates only if the name needs escaping.
func EscapePointerToken(name string) string {
	return strings.ReplaceAll(strings.ReplaceAll(name, "~", "~0"), "/", "~1")
}

// UnescapePointerToken reverses [EscapePointerToken]. It leaves invalid escapes unchanged.
func UnescapePointerToken(token string) string {
	return strings.ReplaceAll(strings.ReplaceAll(token, "~1", "/"), "~0", "~")
}
