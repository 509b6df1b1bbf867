package rawjson

import (
	"fmt"
)

// The limits of Jackson, the JSON parser of Iceberg's Java library.
const (
	// MaxNameLength is the maximum length of a member's name in bytes.
	MaxNameLength   = 50_000
	maxStringLength = 20_000_000
	maxNumberLength = 1000
	// maxNesting is lower than Jackson's 1000, because a response nests a value deeper than its request or file does.
	maxNesting = 995
)

// CheckJavaLimits returns an error if valid JSON exceeds a limit of the parser in Iceberg's Java library.
func CheckJavaLimits(text Value) error {
	depth, digits := 0, 0
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			start := i + 1
			i = endOfString(text, i)
			if i-start > maxStringLength {
				return fmt.Errorf("the string %s has more than %d bytes", shorten(text[start:i]), maxStringLength)
			}
			if i-start > MaxNameLength && i < len(text) && firstByte(text[i+1:]) == ':' {
				return fmt.Errorf("the key %s has more than %d bytes", shorten(text[start:i]), MaxNameLength)
			}
		case c == '{', c == '[':
			if depth++; depth > maxNesting {
				return fmt.Errorf("the text is nested too deep: more than %d levels", maxNesting)
			}
		case c == '}', c == ']':
			depth--
		case c == ',':
			digits = 0
		case c >= '0' && c <= '9':
			if digits++; digits > maxNumberLength {
				return fmt.Errorf("a number has more than %d digits", maxNumberLength)
			}
		}
	}
	return nil
}
