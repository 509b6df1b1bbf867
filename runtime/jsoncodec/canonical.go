package jsoncodec

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"hash"
	"slices"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/internal/jsonread"
)

// AppendCanonical appends the canonical form of a JSON text to out. Two texts have
// the same form exactly if they are the same value: white space, the order of
// members, escapes and the spelling of numbers do not matter. Members with the
// same name keep their order. Numbers whose exponent needs more than 32 bits are
// compared by their spelling.
//
// The form is for hashing and comparing. It is not JSON. If Validate refuses the
// text, AppendCanonical returns out unchanged and ok is false.
func AppendCanonical(out, text []byte) (result []byte, ok bool) {
	c := canonicalizer{Reader: jsonread.New(text), properties: make([]property, 0, 16)}
	result = c.appendValue(slices.Grow(out, min(len(text), 4*maxUnhashedValue)), nil)
	if !c.Done() {
		return out, false
	}
	return result, true
}

// maxUnhashedValue is the size above which the canonical form of a member's value is replaced by its
// SHA-256. Sorting an object copies the values of its members. Without the hashes, a value within 100
// nested objects would be copied 100 times. Stored records depend on this number.
const maxUnhashedValue = 512

type canonicalizer struct {
	jsonread.Reader
	properties []property // of all open objects
	unsorted   []byte     // a buffer for sorting
}

// property has the positions of a property in the output.
type property struct{ start, nameEnd, end int }

// propertyValue is the value of the member that is being appended. A long value is hashed piece by
// piece, so that it is never in the output as a whole.
type propertyValue struct {
	start int       // position in the output
	hash  hash.Hash // nil while the value is short
}

// append appends text to the output. If the value becomes long, it moves to the hash. v is nil
// outside objects.
func (v *propertyValue) append(out, text []byte) []byte {
	if v == nil || len(out)-v.start+len(text) <= maxUnhashedValue {
		return append(out, text...)
	}
	if v.hash == nil {
		v.hash = sha256.New()
	}
	v.hash.Write(out[v.start:])
	v.hash.Write(text)
	return out[:v.start]
}

// finish replaces a long value by its hash.
func (v *propertyValue) finish(out []byte) []byte {
	out = v.append(out, nil)
	if v.hash == nil {
		return out
	}
	v.hash.Write(out[v.start:])
	return v.hash.Sum(append(out[:v.start], '#'))
}

func (c *canonicalizer) appendValue(out []byte, within *propertyValue) []byte {
	first := c.Peek()
	switch first {
	case '{':
		return c.appendObject(out)
	case '[':
		out = append(out, '[')
		for more := c.Open(']'); more; more = c.More(']') {
			out = within.append(append(c.appendValue(out, within), ','), nil)
		}
		return append(out, ']')
	case '"':
		text := c.Text()
		return within.append(appendLength(out, text), text)
	}
	start := c.Offset()
	c.Skip()
	switch {
	case c.Failed():
		return out
	case first == 't' || first == 'f' || first == 'n':
		return append(out, c.Since(start)...)
	}
	return appendCanonicalNumber(out, string(c.Since(start)))
}

// appendLength appends the start of a string. The decoded text follows it.
func appendLength(out, text []byte) []byte {
	return append(strconv.AppendInt(append(out, '"'), int64(len(text)), 10), ':')
}

// appendObject appends the members of an object, sorted by name.
func (c *canonicalizer) appendObject(out []byte) []byte {
	start := len(out)
	outer := len(c.properties)
	var value propertyValue
	for more := c.Open('}'); more; more = c.More('}') {
		if len(c.properties) == cap(c.properties) { // append would grow large objects in many small steps
			c.properties = slices.Grow(c.properties, len(c.properties))
			out = slices.Grow(out, len(out))
		}
		name := c.Name()
		nameStart := len(out)
		out = append(appendLength(out, name), name...)
		value = propertyValue{start: len(out)}
		out = value.finish(c.appendValue(out, &value))
		c.properties = append(c.properties, property{nameStart, value.start, len(out)})
	}
	properties := c.properties[outer:]
	slices.SortFunc(properties, func(a, b property) int {
		return cmp.Or(bytes.Compare(out[a.start:a.nameEnd], out[b.start:b.nameEnd]), a.start-b.start)
	})
	c.properties = c.properties[:outer]
	c.unsorted = append(c.unsorted[:0], out[start:]...)
	out = append(out[:start], '{')
	for _, m := range properties {
		out = append(out, c.unsorted[m.start-start:m.end-start]...)
	}
	return append(out, '}')
}

// appendCanonicalNumber appends a number as digits without outer zeros and a power of ten: it writes
// -12.50 as -125e-1. A float64 would not distinguish 2^53 and 2^53+1.
func appendCanonicalNumber(out []byte, number string) []byte {
	digits := number
	power := int64(0)
	if i := strings.IndexAny(number, "eE"); i >= 0 {
		var err error
		if power, err = strconv.ParseInt(number[i+1:], 10, 32); err != nil {
			return append(out, number...) // an exponent beyond 32 bits equals only the same spelling
		}
		digits = number[:i]
	}
	digits, negative := strings.CutPrefix(digits, "-")
	if whole, fraction, found := strings.Cut(digits, "."); found {
		digits = whole + fraction
		power -= int64(len(fraction))
	}
	significant := strings.TrimRight(digits, "0")
	power += int64(len(digits) - len(significant))
	significant = strings.TrimLeft(significant, "0")
	if significant == "" {
		return append(out, '0')
	}
	if negative {
		out = append(out, '-')
	}
	out = append(append(out, significant...), 'e')
	return strconv.AppendInt(out, power, 10)
}
