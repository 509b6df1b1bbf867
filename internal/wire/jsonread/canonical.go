package jsonread

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"hash"
	"slices"
	"strconv"
	"strings"
)

// AppendCanonical appends the canonical form of JSON text to out. Two texts have the same form if
// and only if they represent the same value, regardless of whitespace, property order, escapes and
// number formatting. Duplicate properties keep their relative order, and numbers whose exponent
// needs more than 32 bits are compared literally.
//
// The form is meant for hashing and comparison, and is not JSON. If Validate would reject text,
// AppendCanonical returns out unchanged and false.
func AppendCanonical(out, text []byte) (result []byte, ok bool) {
	c := canonicalizer{Reader: New(text), properties: make([]property, 0, 16)}
	result = c.appendValue(slices.Grow(out, min(len(text), 4*maxUnhashedValue)), nil)
	if !c.Done() {
		return out, false
	}
	return result, true
}

// maxUnhashedValue is the size above which a property value's canonical form is replaced with its
// SHA-256. Sorting an object copies its values, so without hashing, a value nested in 100 objects
// would be copied 100 times. Stored records depend on this number.
const maxUnhashedValue = 512

type canonicalizer struct {
	Reader
	properties []property // of all open objects
	unsorted   []byte     // a buffer for sorting
}

// property holds a property's offsets in the output.
type property struct{ start, nameEnd, end int }

// propertyValue is the property value being appended. A long one is hashed incrementally, so the
// output never holds all of it.
type propertyValue struct {
	start int       // position in the output
	hash  hash.Hash // nil while the value is short
}

// append appends text to the output, moving the value into the hash once it grows long. v is nil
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

// finish replaces a long value with its hash.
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

// appendLength appends a string's length prefix, which the decoded text follows.
func appendLength(out, text []byte) []byte {
	return append(strconv.AppendInt(append(out, '"'), int64(len(text)), 10), ':')
}

// appendObject appends an object's properties, sorted by name.
func (c *canonicalizer) appendObject(out []byte) []byte {
	start := len(out)
	outer := len(c.properties)
	var value propertyValue
	for more := c.Open('}'); more; more = c.More('}') {
		// Grow explicitly, because append would take many small steps for a large object.
		if len(c.properties) == cap(c.properties) {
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

// appendCanonicalNumber appends a number as its significant digits and a power of ten, so -12.50
// becomes -125e-1. A float64 couldn't distinguish 2^53 from 2^53+1.
func appendCanonicalNumber(out []byte, number string) []byte {
	digits := number
	power := int64(0)
	if i := strings.IndexAny(number, "eE"); i >= 0 {
		var err error
		if power, err = strconv.ParseInt(number[i+1:], 10, 32); err != nil {
			return append(out, number...) // exponents beyond 32 bits are compared literally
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
