// Package jsonread reads JSON values and validates their syntax in a single pass. [Reader] is the
// low-level scanner, and [Decoder] builds on it to extract selected fields. [AppendCanonical]
// compares texts by value.
//
// Unlike encoding/json's decoders, a Reader can backtrack, which unions need in order to try a
// value against each variant in turn. go-faster/jx is no faster, and it accepts invalid UTF-8 and
// unpaired surrogates, which could give two different requests the same hash.
package jsonread

import "bytes"

// maxDepth limits the nesting of arrays and objects. encoding/json has the same limit.
const maxDepth = 10_000

// Reader scans UTF-8 encoded JSON. After a syntax error, it behaves as if at the end of the input.
// A copy of a Reader has an independent position.
type Reader struct {
	text    []byte
	pos     int
	depth   int
	failed  bool
	lenient bool
	// standard allows invalid UTF-8 and unpaired surrogates in strings.
	standard bool
}

// New returns a reader at the start of text.
func New(text []byte) Reader { return Reader{text: text} }

// NewStandard returns a reader that accepts the same input as encoding/json: it validates all
// syntax, but allows invalid UTF-8 and unpaired surrogates in strings.
func NewStandard(text []byte) Reader { return Reader{text: text, standard: true} }

// NewLenient returns a reader for input that is validated elsewhere. It doesn't check the contents
// of strings, or of the arrays and objects that [Reader.Value] returns. Other Iceberg writers may
// have stored unpaired surrogates in metadata, which [Reader.Text] returns as U+FFFD.
func NewLenient(text []byte) Reader { return Reader{text: text, lenient: true} }

// Valid reports whether text is a single JSON value in valid UTF-8, with no unpaired surrogates.
func Valid(text []byte) bool {
	r := New(text)
	r.Skip()
	return r.Done()
}

// ValidStandard is a faster [encoding/json.Valid].
func ValidStandard(text []byte) bool {
	r := NewStandard(text)
	r.Skip()
	return r.Done()
}

// IsNumber reports whether text is a JSON number without white space.
func IsNumber(text []byte) bool {
	r := New(text)
	r.skipNumber()
	return r.pos == len(text) && !r.failed
}

// Failed reports whether the reader has found a syntax error.
func (r *Reader) Failed() bool { return r.failed }

// Done reports whether all input was read without a syntax error.
func (r *Reader) Done() bool { return r.Peek() == 0 && r.pos == len(r.text) && !r.failed }

// Offset returns the number of bytes read so far.
func (r *Reader) Offset() int { return r.pos }

// Remaining returns the number of unread bytes.
func (r *Reader) Remaining() int { return len(r.text) - r.pos }

// Since returns the input between an earlier offset and the current one.
func (r *Reader) Since(offset int) []byte { return r.text[offset:r.pos] }

// Rest returns the unread input.
func (r *Reader) Rest() []byte { return r.text[r.pos:] }

// Advance skips size bytes, whose syntax the caller must already have checked.
func (r *Reader) Advance(size int) { r.pos += size }

func (r *Reader) fail() { r.failed, r.pos = true, len(r.text) }

// Peek skips white space and returns the next byte without consuming it, or 0 at the end of the
// input.
func (r *Reader) Peek() byte {
	for ; r.pos < len(r.text); r.pos++ {
		if c := r.text[r.pos]; c > ' ' || c != ' ' && c != '\n' && c != '\t' && c != '\r' {
			return c
		}
	}
	return 0
}

// Open consumes the opening bracket that Peek returned, and reports whether an element or field
// follows. If not, it also consumes the closing bracket.
func (r *Reader) Open(closing byte) bool {
	r.pos++
	switch {
	case r.depth == maxDepth:
		r.fail()
		return false
	case r.Peek() == closing:
		r.pos++
		return false
	}
	r.depth++
	return true
}

// More consumes the comma or closing bracket after an element or field, and reports whether it was
// a comma.
func (r *Reader) More(closing byte) bool {
	switch r.Peek() {
	case ',':
		r.pos++
		return true
	case closing:
		r.pos++
		r.depth--
	default:
		r.fail()
	}
	return false
}

// Name reads a field name and the colon after it.
func (r *Reader) Name() []byte {
	name := r.Text()
	if r.Peek() != ':' {
		r.fail()
		return nil
	}
	r.pos++
	return name
}

// Find advances to the value of the first field called name. It returns false if the next value is
// not an object with such a field.
func (r *Reader) Find(name string) bool {
	if r.Peek() != '{' {
		return false
	}
	for more := r.Open('}'); more; more = r.More('}') {
		if string(r.Name()) == name {
			return !r.failed
		}
		r.Value()
	}
	return false
}

// Skip consumes the next value, including any nested values.
func (r *Reader) Skip() {
	switch r.Peek() {
	case '"':
		r.skipString()
	case '{':
		for more := r.Open('}'); more; more = r.More('}') {
			r.Name()
			r.Skip()
		}
	case '[':
		for more := r.Open(']'); more; more = r.More(']') {
			r.Skip()
		}
	case 't':
		r.skipWord("true")
	case 'f':
		r.skipWord("false")
	case 'n':
		r.skipWord("null")
	default:
		r.skipNumber()
	}
}

// Value reads the next value and returns its raw JSON.
func (r *Reader) Value() []byte {
	first := r.Peek()
	start := r.pos
	if r.lenient && (first == '{' || first == '[') {
		r.skipBrackets()
	} else {
		r.Skip()
	}
	return r.text[start:r.pos]
}

// skipBrackets consumes an array or object without validating its contents, which is faster than
// Skip.
func (r *Reader) skipBrackets() {
	text, depth := r.text, 0
	for i := r.pos; i < len(text); i++ {
		switch text[i] {
		case '"':
			if n := bytes.IndexByte(text[i+1:], '"'); n >= 0 && text[i+n] != '\\' {
				i += n + 1
				continue
			}
			r.pos = i
			r.skipString()
			i = r.pos - 1
		case '{', '[':
			depth++
		case '}', ']':
			if depth--; depth == 0 {
				r.pos = i + 1
				return
			}
		}
	}
	r.fail()
}

// Token returns the next bracket, comma, colon, quoted string or bare word such as a number, or nil
// at the end of the input. It validates neither bare words nor token order, so callers can measure
// arbitrarily deep input before validating it.
func (r *Reader) Token() []byte {
	first := r.Peek()
	start := r.pos
	switch {
	case start == len(r.text):
		return nil
	case first == '"':
		r.skipString()
	case endsWord[first]:
		r.pos++
	default:
		end := start + 1
		for end < len(r.text) && !endsWord[r.text[end]] {
			end++
		}
		r.pos = end
	}
	return r.text[start:r.pos]
}

var endsWord = [256]bool{
	'{': true, '}': true, '[': true, ']': true, ',': true, ':': true, '"': true, ' ': true, '\t': true, '\r': true, '\n': true,
}

// IsInteger reports whether the number found by Peek has neither a fraction nor an exponent.
func (r *Reader) IsInteger() bool {
	for _, c := range r.text[r.pos:] {
		if c-'0' > 9 && c != '-' {
			return c != '.' && c != 'e' && c != 'E'
		}
	}
	return true
}

// PeekNatural returns the value found by Peek and its length in bytes, without consuming it. The
// length is 0 unless the value is an unsigned integer that fits in an int64.
func (r *Reader) PeekNatural() (number int64, size int) {
	const maxDigits = 19 // with this many digits, overflow yields a negative number
	rest := r.Rest()
	for _, c := range rest {
		if c-'0' > 9 {
			if !endsWord[c] {
				return 0, 0
			}
			break
		}
		number = number*10 + int64(c-'0')
		size++
	}
	hasLeadingZero := size > 1 && rest[0] == '0'
	if hasLeadingZero || size > maxDigits || number < 0 {
		return 0, 0
	}
	return number, size
}

// Bool reads true or false.
func (r *Reader) Bool() bool {
	if r.Peek() == 't' {
		r.skipWord("true")
		return true
	}
	r.skipWord("false")
	return false
}

func (r *Reader) skipWord(word string) {
	if rest := r.text[r.pos:]; len(rest) < len(word) || string(rest[:len(word)]) != word {
		r.fail()
		return
	}
	r.pos += len(word)
}

func (r *Reader) skipNumber() {
	r.skipByte('-')
	if !r.skipByte('0') {
		r.skipDigits()
	}
	if r.skipByte('.') {
		r.skipDigits()
	}
	if r.skipByte('e') || r.skipByte('E') {
		if !r.skipByte('+') {
			r.skipByte('-')
		}
		r.skipDigits()
	}
}

// skipByte consumes the next byte if it is c, and reports whether it did.
func (r *Reader) skipByte(c byte) bool {
	if r.pos == len(r.text) || r.text[r.pos] != c {
		return false
	}
	r.pos++
	return true
}

// skipDigits consumes one or more digits.
func (r *Reader) skipDigits() {
	end := r.pos
	for end < len(r.text) && r.text[end]-'0' <= 9 {
		end++
	}
	if end == r.pos {
		r.fail()
		return
	}
	r.pos = end
}
