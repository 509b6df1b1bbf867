package rawjson

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
)

// AsInt64 reads an integer. Numbers with a fraction or an exponent are errors, because IDs must not
// be rounded.
func AsInt64(text Value) (int64, error) {
	n, err := strconv.ParseInt(string(bytes.TrimSpace(text)), 10, 64)
	if err != nil {
		return 0, typeError("an integer", text)
	}
	return n, nil
}

// AsInt32 reads a 32-bit integer, the size of most Iceberg IDs.
func AsInt32(text Value) (int, error) {
	n, err := AsInt64(text)
	if err == nil && (n < math.MinInt32 || n > math.MaxInt32) {
		err = typeError("a 32-bit integer", text)
	}
	return int(n), err
}

// AsString reads a string.
func AsString(text Value) (string, error) {
	if firstByte(text) != '"' {
		return "", typeError("a string", text)
	}
	r := jsonread.NewLenient(text)
	s := string(r.Text())
	return s, syntaxError(&r)
}

// AsBool reads a boolean.
func AsBool(text Value) (bool, error) {
	value := string(bytes.TrimSpace(text))
	if value != "true" && value != "false" {
		return false, typeError("true or false", text)
	}
	return value == "true", nil
}

// AsArray returns the elements of an array.
func AsArray(text Value) ([]Value, error) {
	r := jsonread.NewLenient(text)
	if r.Peek() != '[' {
		return nil, typeError("an array", text)
	}
	elements := []Value{}
	for more := r.Open(']'); more; more = r.More(']') {
		elements = append(elements, r.Value())
	}
	return elements, syntaxError(&r)
}

// ArrayOf returns a function that reads an array by calling read on each element.
func ArrayOf[T any](read func(Value) (T, error)) func(Value) ([]T, error) {
	return func(text Value) ([]T, error) {
		elements, err := AsArray(text)
		if err != nil {
			return nil, err
		}
		values := make([]T, len(elements))
		for i, element := range elements {
			if values[i], err = read(element); err != nil {
				return nil, fmt.Errorf("element %d: %w", i, err)
			}
		}
		return values, nil
	}
}

// AsStringObject reads an object that has only string values.
func AsStringObject(text Value) (*Object, error) {
	object, err := SplitObject(text)
	if err != nil {
		return nil, typeError("an object", text)
	}
	// Check every copy of a duplicate key, because some libraries decode them all.
	_ = eachField(text, func(key []byte, value Value) { // SplitObject validated the text
		if err == nil && firstByte(value) != '"' {
			err = fmt.Errorf("expected a string for key %q, got %s", key, shorten(value))
		}
	})
	if err != nil {
		return nil, err
	}
	return object, nil
}

// Member returns one field of an object, or nil if it is absent or null. It is faster than
// [SplitObject].
func Member(text Value, name string) Value {
	var found Value
	err := eachField(text, func(key []byte, value Value) {
		if string(key) == name {
			found = value
		}
	})
	if err != nil || isNull(found) {
		return nil
	}
	return found
}

// OfString returns a string as JSON.
func OfString(s string) Value { return appendString(make(Value, 0, len(s)+len(`""`)), s) }

func appendString(text Value, s string) Value {
	if !strings.ContainsFunc(s, func(r rune) bool { return r < ' ' || r > '~' || r == '"' || r == '\\' }) {
		return append(append(append(text, '"'), s...), '"')
	}
	var escaped bytes.Buffer
	encoder := json.NewEncoder(&escaped)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(s) // never fails for a string
	return append(text, bytes.TrimSuffix(escaped.Bytes(), []byte("\n"))...)
}

// OfInt returns an integer as JSON.
func OfInt[N ~int | ~int64](n N) Value { return strconv.AppendInt(nil, int64(n), 10) }

// OfArray returns elements as a JSON array.
func OfArray(elements []Value) Value {
	size := len("[]")
	for _, element := range elements {
		size += len(element) + len(",")
	}
	text := append(make(Value, 0, size), '[')
	for i, element := range elements {
		if i > 0 {
			text = append(text, ',')
		}
		text = append(text, element...)
	}
	return append(text, ']')
}

// Decode decodes text into maps, slices, strings, booleans and [json.Number], omitting null fields.
func Decode(text Value) (any, error) {
	decoder := json.NewDecoder(bytes.NewReader(WithoutNulls(text)))
	decoder.UseNumber()
	var value any
	err := decoder.Decode(&value)
	return value, err
}

// Canonical returns an encoding that is identical for [Equal] values. Numbers keep their digits, so
// 1 and 1.0 differ.
func Canonical(text Value) (string, error) {
	value, err := Decode(text)
	if err != nil {
		return "", err
	}
	canonical, err := json.Marshal(value)
	return string(canonical), err
}

// Equal reports whether two values are equal, ignoring field order and null fields.
func Equal(a, b Value) bool {
	if bytes.Equal(a, b) {
		return true
	}
	x, errX := Canonical(a)
	y, errY := Canonical(b)
	return errX == nil && errY == nil && x == y
}

// WithoutNulls removes null fields at every level, but keeps null array elements. It doesn't
// descend into the fields named in keep.
func WithoutNulls(text Value, keep ...string) Value {
	if !bytes.Contains(text, []byte("null")) {
		return text
	}
	if elements, err := AsArray(text); err == nil {
		for i, element := range elements {
			elements[i] = WithoutNulls(element, keep...)
		}
		return OfArray(elements)
	}
	object, err := SplitObject(text)
	if err != nil {
		return text
	}
	for name, value := range object.All() {
		if isNull(value) {
			object.Delete(name)
		} else if !slices.Contains(keep, name) {
			object.Set(name, WithoutNulls(value, keep...))
		}
	}
	return object.Text()
}

func syntaxError(r *jsonread.Reader) error {
	if r.Failed() {
		return errMalformed
	}
	return nil
}

func isNull(text Value) bool { return len(text) == 0 || string(bytes.TrimSpace(text)) == "null" }

// firstByte returns the first byte after any white space, which identifies the value's type.
func firstByte(text Value) byte {
	if text = bytes.TrimSpace(text); len(text) > 0 {
		return text[0]
	}
	return 0
}

func typeError(expected string, text Value) error {
	return fmt.Errorf("expected %s, got %s", expected, shorten(text))
}

// shorten truncates a value for use in an error message.
func shorten(text Value) string {
	const maxLength = 40
	text = bytes.TrimSpace(text)
	if len(text) == 0 {
		return "nothing"
	}
	if len(text) > maxLength {
		return string(bytes.ToValidUTF8(text[:maxLength], nil)) + "..."
	}
	return string(text)
}

var errMalformed = errors.New("malformed JSON")
