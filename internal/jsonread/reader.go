// Package jsonread reads the values of a JSON text, and checks the syntax in the same pass.
//
// Unlike the decoders of encoding/json, a Reader can return to an earlier position. Unions need
// this, because a value is checked against one variant after the other. go-faster/jx is no faster, and it accepts
// invalid UTF-8 and half a surrogate pair, which could give two different requests the same hash.
package jsonread

import "bytes"

// maxDepth limits the nesting of arrays and objects. encoding/json has the same limit.
const maxDepth = 10_000

// Reader reads a JSON text in UTF-8. After a syntax error, it behaves as at the end of the text. A
// copy of a Reader has its own position.
type Reader struct {
	text    []byte
	pos     int
	depth   int
	failed  bool
	lenient bool
	// standard is true if strings may have invalid UTF-8 and half a surrogate pair.
	standard bool
}

// New returns a reader at the start of text.
func New(text []byte) Reader { return Reader{text: text} }

// NewStandard returns a reader that accepts the same texts as encoding/json. It checks the whole syntax, but a string
// may have invalid UTF-8 or half a surrogate pair.
func NewStandard(text []byte) Reader { return Reader{text: text, standard: true} }

// NewLenient returns a reader for a text that is validated elsewhere. It does not check the content of strings, nor of
// the arrays and objects that [Reader.Value] returns. Other writers of Iceberg's metadata may have stored half a
// surrogate pair, which [Reader.Text] then returns as U+FFFD.
func NewLenient(text []byte) Reader { return Reader{text: text, lenient: true} }

// Valid reports whether text is a single JSON value in UTF-8, without half a surrogate pair.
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

// Done reports whether the whole text was read without a syntax error.
func (r *Reader) Done() bool { return r.Peek() == 0 && r.pos == len(r.text) && !r.failed }

// Offset returns the number of bytes read so far.
func (r *Reader) Offset() int { return r.pos }

// Remaining returns the number of bytes that are not read yet.
func (r *Reader) Remaining() int { return len(r.text) - r.pos }

// Since returns the text from an earlier offset to the current one.
func (r *Reader) Since(offset int) []byte { return r.text[offset:r.pos] }

// Rest returns the text that is not read yet.
func (r *Reader) Rest() []byte { return r.text[r.pos:] }

// Advance reads the first bytes of Rest. The caller must have checked their syntax.
func (r *Reader) Advance(size int) { r.pos += size }

func (r *Reader) fail() { r.failed, r.pos = true, len(r.text) }

// Peek skips white space and returns the next byte without reading it. At the end it returns 0.
func (r *Reader) Peek() byte {
	for ; r.pos < len(r.text); r.pos++ {
		if c := r.text[r.pos]; c > ' ' || c != ' ' && c != '\n' && c != '\t' && c != '\r' {
			return c
		}
	}
	return 0
}

// Open reads the opening bracket that Peek has returned. It reports whether an element or a member
// follows. If not, it also reads the closing bracket.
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

// More reads the comma or the closing bracket after an element or a member. It returns true for a
// comma.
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

// Name reads the name of a member and the colon after it.
func (r *Reader) Name() []byte {
	name := r.Text()
	if r.Peek() != ':' {
		r.fail()
		return nil
	}
	r.pos++
	return name
}

// Find reads an object up to the value of its first member with a name. It returns false if the next
// value is not an object with such a member.
func (r *Reader) Find(name string) bool {
	if r.Peek() != '{' {
		return false
	}
	for more := r.Open('}'); more; more = r.More('}') {
		if string(r.Name()) == name {
			return !r.failed
		}
		r.Skip()
	}
	return false
}

// Skip reads the next value, including its elements or members.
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

// Value reads the next value and returns its JSON text.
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

// skipBrackets reads an array or object without checking its content, which is faster than Skip.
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

// Token reads the next bracket, comma, colon, string with its quotes, or word such as a number. At the end it returns
// nil. It checks neither words nor the order of tokens, so a caller can measure a text of any depth before it is validated.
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

// IsInteger reports whether the number that Peek has found has neither a fraction nor an exponent.
func (r *Reader) IsInteger() bool {
	for _, c := range r.text[r.pos:] {
		if c-'0' > 9 && c != '-' {
			return c != '.' && c != 'e' && c != 'E'
		}
	}
	return true
}

// PeekNatural returns the value that Peek has found and the size of its text, without reading it. The size
// is 0 unless the value is an integer without a sign that fits an int64.
func (r *Reader) PeekNatural() (number int64, size int) {
	const maxDigits = 19 // an overflow with this many digits gives a negative number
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

// skipByte reads the next byte if it is c, and reports whether it was.
func (r *Reader) skipByte(c byte) bool {
	if r.pos == len(r.text) || r.text[r.pos] != c {
		return false
	}
	r.pos++
	return true
}

// skipDigits reads at least one digit.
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
