package rawjson

import (
	"fmt"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
)

// The limits of Jackson, the JSON parser of Iceberg's Java library.
const (
	// MaxNameLength is the maximum length of a field name in bytes.
	MaxNameLength   = 50_000
	maxStringLength = 20_000_000
	maxNumberLength = 1000
	// maxNesting is below Jackson's 1000, because a response nests a value more deeply than its
	// request or file does.
	maxNesting = 995
)

// CheckJavaLimits returns an error if text, which must be valid JSON, exceeds a parser limit of
// Iceberg's Java library.
func CheckJavaLimits(text Value) error {
	depth := 0
	r := jsonread.NewLenient(text)
	for token := r.Token(); token != nil; token = r.Token() {
		switch token[0] {
		case '"':
			length := len(token) - len(`""`)
			if length > maxStringLength {
				return fmt.Errorf("the string %s is longer than %d bytes", shorten(token[1:]), maxStringLength)
			}
			if length > MaxNameLength && r.Peek() == ':' {
				return fmt.Errorf("the key %s is longer than %d bytes", shorten(token[1:]), MaxNameLength)
			}
		case '{', '[':
			if depth++; depth > maxNesting {
				return fmt.Errorf("the JSON is nested too deeply: more than %d levels", maxNesting)
			}
		case '}', ']':
			depth--
		default:
			if len(token) > maxNumberLength && countDigits(token) > maxNumberLength {
				return fmt.Errorf("a number has more than %d digits", maxNumberLength)
			}
		}
	}
	return nil
}

func countDigits(number Value) (n int) {
	for _, c := range number {
		if c >= '0' && c <= '9' {
			n++
		}
	}
	return n
}
