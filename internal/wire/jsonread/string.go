package jsonread

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// Text reads a string and returns its decoded contents, which may alias the input.
func (r *Reader) Text() []byte {
	if r.Peek() != '"' {
		r.fail()
		return nil
	}
	start := r.pos + 1
	// Fast path for strings that contain only plain bytes.
	for text, i := r.text, start; i+8 <= len(text); i += 8 {
		if special := specialBytes(binary.LittleEndian.Uint64(text[i : i+8])); special != 0 {
			i += bits.TrailingZeros64(special) / 8
			if text[i] != '"' {
				break
			}
			r.pos = i + 1
			return text[start:i]
		}
	}
	escaped := r.skipString()
	switch {
	case r.failed:
		return nil
	case escaped:
		return unescape(r.text[start : r.pos-1])
	}
	return r.text[start : r.pos-1]
}

// skipString consumes the string found by Peek, and reports whether it contains an escape.
func (r *Reader) skipString() (escaped bool) {
	text := r.text
	for i := r.pos + 1; i < len(text); {
		if i+8 <= len(text) {
			special := specialBytes(binary.LittleEndian.Uint64(text[i : i+8]))
			if special == 0 {
				i += 8
				continue
			}
			i += bits.TrailingZeros64(special) / 8
		}
		size := 1
		switch c := text[i]; {
		case c == '"':
			r.pos = i + 1
			return escaped
		case c == '\\':
			_, size = decodeEscape(text[i:])
			escaped = true
		case c < ' ':
			size = 0
		case c >= utf8.RuneSelf:
			if _, size = utf8.DecodeRune(text[i:]); size == 1 {
				size = 0
			}
		}
		if size == 0 && !r.tolerates(text[i:]) {
			break
		}
		i += max(size, 1)
	}
	r.fail()
	return false
}

// tolerates reports whether the reader accepts the invalid character or escape at the start of
// rest.
func (r *Reader) tolerates(rest []byte) bool {
	if r.standard {
		return rest[0] >= utf8.RuneSelf || unicodeEscape(rest) >= 0
	}
	return r.lenient
}

// IsPlain reports whether the eight bytes in word are free of quotes, backslashes, control
// characters and non-ASCII bytes.
func IsPlain(word uint64) bool { return specialBytes(word) == 0 }

// specialBytes tests eight little-endian bytes at once. The lowest set bit of the result falls in
// the first byte that is not plain.
func specialBytes(word uint64) uint64 {
	const ones = 0x0101010101010101
	// Each subtraction sets the high bit of a byte that is smaller than the subtrahend.
	special := word | (word - ' '*ones) | ((word ^ '"'*ones) - ones) | ((word ^ '\\'*ones) - ones)
	return special & (0x80 * ones)
}

// unescape decodes the escapes in a string's contents. An invalid escape becomes U+FFFD.
func unescape(text []byte) []byte {
	out := make([]byte, 0, len(text))
	for {
		i := bytes.IndexByte(text, '\\')
		if i < 0 {
			return append(out, text...)
		}
		char, size := decodeEscape(text[i:])
		if size == 0 {
			char, size = utf8.RuneError, 1
			if unicodeEscape(text[i:]) >= 0 {
				size = len(`\ud800`)
			}
		}
		out, text = utf8.AppendRune(append(out, text[:i]...), char), text[i+size:]
	}
}

// decodeEscape decodes the escape at the start of text. If it is invalid, size is 0.
func decodeEscape(text []byte) (char rune, size int) {
	if len(text) < 2 {
		return 0, 0
	}
	if i := strings.IndexByte(`"\/bfnrt`, text[1]); i >= 0 {
		return rune("\"\\/\b\f\n\r\t"[i]), 2
	}
	switch char = unicodeEscape(text); {
	case char < 0:
		return 0, 0
	case !utf16.IsSurrogate(char):
		return char, 6
	}
	if char = utf16.DecodeRune(char, unicodeEscape(text[6:])); char == utf8.RuneError {
		return 0, 0
	}
	return char, 12
}

// unicodeEscape returns the code unit of the \uXXXX escape at the start of text, or -1.
func unicodeEscape(text []byte) rune {
	if len(text) < 6 || text[0] != '\\' || text[1] != 'u' {
		return -1
	}
	code, err := strconv.ParseUint(string(text[2:6]), 16, 16)
	if err != nil {
		return -1
	}
	return rune(code)
}
