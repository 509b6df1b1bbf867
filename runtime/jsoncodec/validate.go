package jsoncodec

import (
	"encoding/json"
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/onceberg/onceberg/internal/jsonread"
)

// Validate returns an error unless text is a single JSON value in UTF-8. It also refuses
// half a surrogate pair, such as "\ud800": encoding/json would replace it by U+FFFD,
// so that different texts became equal.
func Validate(text []byte) error {
	if jsonread.Valid(text) {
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
	return errors.New(`not valid JSON: it has half a surrogate pair, such as \ud800 alone`)
}

// Unquote returns the text of a valid JSON string. The argument includes the quotes.
func Unquote(quoted []byte) string {
	r := jsonread.NewLenient(quoted)
	return string(r.Text())
}
