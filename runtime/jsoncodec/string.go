package jsoncodec

import (
	"encoding/binary"
	"strings"
	"unicode/utf8"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
)

// appendString appends a string with the same escaping as Marshal. Most strings are short and need
// none, so it checks and copies several bytes at a time. The last step may overlap the previous
// one.
func appendString(out []byte, text string) []byte {
	size := len(text)
	if size < 4 || cap(out)-len(out) < size+len(`""`) {
		return appendEscaped(out, text)
	}
	quoted := out[len(out) : len(out)+size+len(`""`)]
	quoted[0] = '"'
	quoted[size+1] = '"'
	target := quoted[1 : size+1]
	if size < 8 {
		head := binary.LittleEndian.Uint32([]byte(text[:4]))
		tail := binary.LittleEndian.Uint32([]byte(text[size-4:]))
		if !jsonread.IsPlain(uint64(head)<<32 | uint64(tail)) {
			return appendEscaped(out, text)
		}
		binary.LittleEndian.PutUint32(target, head)
		binary.LittleEndian.PutUint32(target[size-4:], tail)
		return out[:len(out)+len(quoted)]
	}
	for done := 0; done < size; done += 8 {
		i := min(done, size-8)
		word := wordAt(text, i)
		if !jsonread.IsPlain(word) {
			return appendEscaped(out, text)
		}
		binary.LittleEndian.PutUint64(target[i:i+8], word)
	}
	return out[:len(out)+len(quoted)]
}

// wordAt returns the eight bytes at text[i:] as an integer.
func wordAt(text string, i int) uint64 { return binary.LittleEndian.Uint64([]byte(text[i : i+8])) }

// appendEscaped is the slow path of appendString, which escapes and may grow the buffer.
func appendEscaped(out []byte, text string) []byte {
	const hex = "0123456789abcdef"
	out = append(out, '"')
	copied := 0
	for i := 0; i < len(text); {
		if i+8 <= len(text) && jsonread.IsPlain(wordAt(text, i)) {
			i += 8
			continue
		}
		if c := text[i]; c >= ' ' && c < utf8.RuneSelf && c != '"' && c != '\\' {
			i++
			continue
		}
		char, size := utf8.DecodeRuneInString(text[i:])
		if size == 1 || char == '\u2028' || char == '\u2029' {
			out = append(out, text[copied:i]...)
			copied = i + size
			if short := strings.IndexByte("\"\\\b\f\n\r\t", text[i]); short >= 0 {
				out = append(out, '\\', `"\bfnrt`[short])
			} else {
				out = append(out, '\\', 'u', hex[char>>12], hex[char>>8&15], hex[char>>4&15], hex[char&15])
			}
		}
		i += size
	}
	return append(append(out, text[copied:]...), '"')
}
