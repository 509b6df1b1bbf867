package codec

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
)

// Shapes maps names to request body schemas. Generated code contains one such table.
//
// A body is validated against its shape during decoding, because Go types alone can't detect a
// missing property, a null or an invalid value inside a union.
type Shapes map[string]Shape

// Shape is a schema. It refers to other shapes by name. An empty or unknown name allows any
// value.
type Shape struct {
	// Types are the allowed JSON types. Zero allows all.
	Types JSONType
	// Required lists the properties that must be present. They may be null only if their shape
	// allows it. Other properties may always be null, which means absent.
	Required []string
	// Members maps the schema's declared properties to their shapes.
	Members map[string]string
	// Items is the shape of array elements.
	Items string
	// Tuple replaces Items with a shape for each position. The last one applies to all remaining
	// elements.
	Tuple []string
	// Values is the shape of properties that are not in Members. They are ignored unless Open is
	// true.
	Values string
	Open   bool
	// NullOr names a shape that the value must match unless it is null. If it is set, the other
	// fields are empty.
	NullOr string
	// Discriminator is the property whose value selects a shape from Variants. The object must
	// match both that shape and this one. Numbers and booleans are keyed by their JSON.
	Discriminator string
	Variants      map[string]string
	// AnyOf lists the variants of a union without a discriminator. The value must match at least
	// one.
	AnyOf []string
	// Tag is a property whose value distinguishes the variants in AnyOf. If the value is a key in
	// Tagged, only the variants listed there are possible.
	Tag    string
	Tagged map[string][]string
	// EitherOr maps properties to the only variant in AnyOf that requires them. An object that has
	// two of them, neither null, must not match both variants.
	EitherOr map[string]string
	// Closed rejects properties that are not in Members.
	Closed bool
	// Limits and Constraints restrict values. They apply to null only if Types is zero.
	Limits      []Limit
	Constraints *Constraints
	// WriteOnly lists the properties that must not appear in a response.
	WriteOnly []string
	// ReadOnly maps the properties that only a response must contain to the JSON of their empty
	// value, or to "" if they have none.
	ReadOnly map[string]string
}

// JSONType is a set of JSON types.
type JSONType uint8

// The JSON types. A whole number with a fraction or exponent, such as 2.0, is an integer only where
// no other number is allowed, so that a union can tell it from 2.
const (
	JSONNull JSONType = 1 << iota
	JSONBoolean
	JSONInteger
	JSONNumber
	JSONString
	JSONArray
	JSONObject
)

// scalarTypes are the types that a discriminator can have.
const scalarTypes = JSONBoolean | JSONInteger | JSONNumber | JSONString

// String returns a description such as "a string or null".
func (t JSONType) String() string {
	var names []string
	for i, name := range []string{"a boolean", "an integer", "a number", "a string", "an array", "an object"} {
		if t&(JSONBoolean<<i) != 0 {
			names = append(names, name)
		}
	}
	if t&JSONNull != 0 {
		names = append(names, "null")
	}
	return strings.Join(names, " or ")
}

// allows reports whether the set includes the type of a value. The empty set allows all types.
func (t JSONType) allows(value JSONType) bool {
	if t == 0 || t&value != 0 {
		return true
	}
	return value == JSONInteger && t&JSONNumber != 0 // every integer is also a number
}

// allowsAsInteger reports whether the next value, whose type is found, is a whole number such as 2.0
// that the set allows only as an integer.
func (t JSONType) allowsAsInteger(found JSONType, r jsonread.Reader) bool {
	return found == JSONNumber && !t.allows(JSONNumber) && t.allows(JSONInteger) && asInteger(r.Value()) != nil
}

// asInteger respells a whole number such as 1.5E+3 as plain digits. It returns nil for a fraction,
// and for an exponent that no integer type can hold.
func asInteger(number []byte) []byte {
	canonical, ok := jsonread.AppendCanonical(nil, number)
	digits, exponent, _ := strings.Cut(string(canonical), "e")
	zeros, err := strconv.Atoi(cmp.Or(exponent, "0"))
	if !ok || err != nil || zeros < 0 || zeros > 20 {
		return nil
	}
	return []byte(digits + strings.Repeat("0", zeros))
}

// nextType returns the type of the next value without reading it.
func nextType(r *jsonread.Reader) JSONType {
	switch r.Peek() {
	case '{':
		return JSONObject
	case '[':
		return JSONArray
	case '"':
		return JSONString
	case 't', 'f':
		return JSONBoolean
	case 'n':
		return JSONNull
	}
	if r.IsInteger() {
		return JSONInteger
	}
	return JSONNumber
}
