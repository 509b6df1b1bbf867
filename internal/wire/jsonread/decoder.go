package jsonread

import (
	"bytes"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"unicode/utf8"
)

// Decoder extracts a few fields from a large JSON document in one pass. It accepts the same input
// as [encoding/json.Unmarshal] and produces the same values, including for nulls and duplicate
// fields. It stops at the first error.
type Decoder struct {
	reader    Reader
	lastName  []byte // the most recently read field name
	typeError error
}

// NewDecoder returns a decoder at the start of text.
func NewDecoder(text []byte) *Decoder { return &Decoder{reader: NewStandard(text)} }

// Finish returns the first error, or an error if any input remains.
func (d *Decoder) Finish() error {
	switch {
	case d.typeError != nil:
		return d.typeError
	case d.reader.Done():
		return nil
	}
	return fmt.Errorf("invalid JSON %s", d.position())
}

func (d *Decoder) position() string {
	if d.lastName == nil {
		return "before the first field"
	}
	return fmt.Sprintf("near field %.100q", d.lastName)
}

func (d *Decoder) failWithType(expected string) {
	if !d.reader.failed {
		d.typeError = fmt.Errorf("expected %s %s", expected, d.position())
		d.reader.fail()
	}
}

// skipNull consumes the next value if it is null, and reports whether it did.
func (d *Decoder) skipNull() bool {
	if d.reader.Peek() != 'n' {
		return false
	}
	d.reader.Skip()
	return true
}

// expect reports whether the next value starts with first. Any other value except null is an error.
func (d *Decoder) expect(first byte, kind string) bool {
	if d.reader.Peek() == first {
		return true
	}
	if !d.skipNull() {
		d.failWithType(kind)
	}
	return false
}

// Members reads an object, yielding each field name. Values that the loop body doesn't read are
// skipped.
func (d *Decoder) Members() iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		if !d.expect('{', "an object") {
			return
		}
		r := &d.reader
		for more := r.Open('}'); more; more = r.More('}') {
			name := r.Name()
			if r.failed {
				return
			}
			d.lastName = name
			start := r.pos
			if !yield(name) {
				return
			}
			if r.pos == start {
				r.Skip()
			}
		}
	}
}

// IsField reports whether name matches field. Like encoding/json, it ignores case.
func IsField(name []byte, field string) bool {
	return string(name) == field || bytes.EqualFold(name, []byte(field))
}

// Value reads the next value and returns its raw JSON, which aliases the input.
func (d *Decoder) Value() []byte { return d.reader.Value() }

// ValueOf is like Value, but lets read decode the value in the same pass. read may leave the value
// unread.
func (d *Decoder) ValueOf(read func()) []byte {
	d.reader.Peek()
	start := d.reader.pos
	read()
	if d.reader.pos == start {
		d.reader.Skip()
	}
	return d.reader.Since(start)
}

// String reads a string. Null leaves target unchanged.
func (d *Decoder) String(target *string) {
	if !d.expect('"', "a string") {
		return
	}
	text := d.reader.Text()
	if utf8.Valid(text) {
		*target = string(text)
	} else {
		*target = string(bytes.Runes(text)) // each invalid byte becomes U+FFFD
	}
}

// Int64 reads an integer. Null leaves target unchanged.
func (d *Decoder) Int64(target *int64) {
	if d.skipNull() {
		return
	}
	number, err := strconv.ParseInt(string(d.reader.Value()), 10, 64)
	if err != nil {
		d.failWithType("a 64-bit integer")
		return
	}
	*target = number
}

// OptionalInt64 reads an integer. It returns nil for null.
func (d *Decoder) OptionalInt64() *int64 {
	if d.skipNull() {
		return nil
	}
	var number int64
	d.Int64(&number)
	return &number
}

// List reads an array into target, and calls read for each element. Null is an empty array.
func List[T any](d *Decoder, target *[]T, read func(*T, *Decoder)) {
	if !d.expect('[', "an array") || !d.reader.Open(']') {
		*target = nil
		return
	}
	list := (*target)[:0]
	for more := true; more; more = d.reader.More(']') {
		// append would grow a long list by only a quarter, and so copy it more often.
		if len(list) == cap(list) {
			list = slices.Grow(list, len(list)+1)
		}
		list = list[:len(list)+1]
		read(&list[len(list)-1], d)
	}
	*target = list
}
