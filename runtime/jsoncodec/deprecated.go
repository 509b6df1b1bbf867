package jsoncodec

import "github.com/onceberg/onceberg/internal/jsonread"

// Scanner reads a JSON text that Validate accepts.
//
// Deprecated: Use [encoding/json.Decoder].
type Scanner struct{ reader jsonread.Reader }

// NewScanner returns a scanner at the start of text.
//
// Deprecated: Use [encoding/json.NewDecoder].
func NewScanner(text []byte) *Scanner { return &Scanner{jsonread.NewLenient(text)} }

// Offset returns the number of bytes read so far.
func (s *Scanner) Offset() int { return s.reader.Offset() }

// Peek returns the first byte of the next token without reading it, and 0 at the
// end of the text.
func (s *Scanner) Peek() byte {
	if c := s.reader.Peek(); c == ',' || c == ':' {
		s.reader.Token()
	}
	return s.reader.Peek()
}

// Next reads the next token: a string with its quotes, a number, true, false, null,
// or a bracket. It skips commas and colons.
func (s *Scanner) Next() []byte {
	s.Peek()
	return s.reader.Token()
}

// More reports whether the current object or array has more elements. If not, it
// reads the closing bracket.
func (s *Scanner) More() bool {
	if c := s.Peek(); c != '}' && c != ']' {
		return true
	}
	s.reader.Token()
	return false
}

// Skip consumes the next value, including any nested ones.
func (s *Scanner) Skip() {
	s.Peek()
	s.reader.Skip()
}
