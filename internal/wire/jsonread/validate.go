package jsonread

import (
	"encoding/json"
	"errors"
	"fmt"
	"unicode/utf8"
)

// Validate returns an error unless text is a single UTF-8 JSON value. It also rejects unpaired
// surrogates such as "\ud800", which encoding/json would replace with U+FFFD, making different
// texts compare equal.
func Validate(text []byte) error {
	if Valid(text) {
		return nil
	}
	if !utf8.Valid(text) {
		return errors.New("not valid UTF-8")
	}
	if !json.Valid(text) {
		err := json.Unmarshal(text, new(json.RawMessage))
		if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
			return fmt.Errorf("not valid JSON: %w at byte %d", err, syntax.Offset)
		}
		return fmt.Errorf("not valid JSON: %w", err)
	}
	return errors.New(`not valid JSON: it contains an unpaired surrogate, such as \ud800`)
}

// Unquote decodes a valid JSON string. The argument must include the quotes.
func Unquote(quoted []byte) string {
	r := NewLenient(quoted)
	return string(r.Text())
}
