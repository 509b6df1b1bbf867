package codec

import (
	"strings"

	"github.com/onceberg/onceberg/internal/jsonread"
)

// Shapes are the schemas of request bodies, by name. Generated code has a table of them.
//
// A body is checked against its shape while it is decoded, because Go types do not detect a missing
// member, a null, or a wrong value within a union.
type Shapes map[string]Shape

// Shape is a schema. It refers to other shapes by name. An empty or unknown name allows any
// value.
type Shape struct {
	// Types are the allowed JSON types. Zero allows all.
	Types JSONType
	// Required members must be present. They may be null only if their shape allows it. Other
	// members may always be null, which means absent.
	Required []string
	// Members maps the members that the schema names to their shapes.
	Members map[string]string
	// Items is the shape of array elements.
	Items string
	// Values is the shape of members that are not in Members. If Open is false, these members are
	// ignored.
	Values string
	Open   bool
	// NullOr is the name of a shape. The value must have that shape or be null. The other fields
	// are then empty.
	NullOr string
	// Discriminator is the member whose value selects a shape from Variants. The object must have
	// the selected shape in addition to this shape. The key for a number or a boolean is its JSON.
	Discriminator string
	Variants      map[string]string
	// AnyOf lists the variants of a union without a discriminator. The value must have at least one of
	// these shapes.
	AnyOf []string
	// Tag is a member whose value distinguishes the variants in AnyOf. If Tagged has that value, only
	// the variants that it lists are possible.
	Tag    string
	Tagged map[string][]string
	// Closed refuses members that are not in Members.
	Closed bool
	// Limits restrict the values other than null.
	Limits []Limit
	// WriteOnly lists the members that a response must not have.
	WriteOnly []string
}

// JSONType is a set of JSON types.
type JSONType uint8

// The JSON types. An integer is a number without fraction and exponent.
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

// String returns a text such as "a string or null".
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
	return value == JSONInteger && t&JSONNumber != 0 // each integer is a number too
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
