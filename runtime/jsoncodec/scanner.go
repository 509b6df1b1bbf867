package jsoncodec

import (
	"bytes"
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

// Scanner reads a JSON text that Validate accepts.
type Scanner struct {
	text []byte
	pos  int
}

// NewScanner returns a scanner at the start of text.
func NewScanner(text []byte) *Scanner { return &Scanner{text: text} }

// Offset returns the number of bytes read so far.
func (s *Scanner) Offset() int { return s.pos }

// Peek returns the first byte of the next token without reading it, and 0 at the
// end of the text.
func (s *Scanner) Peek() byte {
	for ; s.pos < len(s.text); s.pos++ {
		switch c := s.text[s.pos]; c {
		case ' ', '\t', '\r', '\n', ',', ':':
		default:
			return c
		}
	}
	return 0
}

// Next reads the next token: a string with its quotes, a number, true, false, null,
// or a bracket. It skips commas and colons.
func (s *Scanner) Next() []byte {
	first, start := s.Peek(), s.pos
	s.pos++
	switch first {
	case '{', '}', '[', ']':
	case '"':
		for ; s.text[s.pos] != '"'; s.pos++ {
			if s.text[s.pos] == '\\' {
				s.pos++
			}
		}
		s.pos++
	default:
		for s.pos < len(s.text) && bytes.IndexByte([]byte(" \t\r\n,]}"), s.text[s.pos]) < 0 {
			s.pos++
		}
	}
	return s.text[start:s.pos]
}

// More reports whether the current object or array has more elements. If not, it
// reads the closing bracket.
func (s *Scanner) More() bool {
	if c := s.Peek(); c != '}' && c != ']' {
		return true
	}
	s.pos++
	return false
}

// Skip reads the next value, including its elements or members.
func (s *Scanner) Skip() {
	for depth := 0; ; {
		switch s.Next()[0] {
		case '{', '[':
			depth++
		case '}', ']':
			depth--
		}
		if depth == 0 {
			return
		}
	}
}

// Unquote returns the text of a JSON string. The argument includes the quotes.
func Unquote(quoted []byte) string {
	if bytes.IndexByte(quoted, '\\') < 0 {
		return string(quoted[1 : len(quoted)-1])
	}
	var text string
	_ = json.Unmarshal(quoted, &text) // valid, see Scanner
	return text
}
