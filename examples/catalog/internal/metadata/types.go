package metadata

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

var (
	typesOfFormat2 = regexp.MustCompile(`^(boolean|int|long|float|double|date|time|timestamp|timestamptz|string|uuid|binary|` +
		`fixed\[ *\d{1,9} *\]|decimal\( *([1-9]|[12]\d|3[0-8]) *, *\d{1,2} *\)|struct|list|map)$`)
	typesOfFormat3 = regexp.MustCompile(`^(unknown|variant|timestamp_ns|timestamptz_ns|(geometry|geography)(\(.+\))?)$`)
)

// dataType is the type of a column. In JSON, a primitive type is a string, and a struct, list or
// map is an object.
type dataType struct {
	Name            string    `json:"type"`
	Fields          []field   `json:"fields,omitzero"`
	ElementID       *int32    `json:"element-id,omitempty"`
	Element         *dataType `json:"element,omitempty"`
	ElementRequired *bool     `json:"element-required,omitempty"`
	KeyID           *int32    `json:"key-id,omitempty"`
	Key             *dataType `json:"key,omitempty"`
	ValueID         *int32    `json:"value-id,omitempty"`
	Value           *dataType `json:"value,omitempty"`
	ValueRequired   *bool     `json:"value-required,omitempty"`
}

// typeObject is dataType without its JSON methods.
type typeObject dataType

// MarshalJSON implements json.Marshaler.
func (t dataType) MarshalJSON() ([]byte, error) {
	if t.is("struct list map") {
		return json.Marshal(typeObject(t))
	}
	return json.Marshal(t.Name)
}

// UnmarshalJSON implements json.Unmarshaler.
func (t *dataType) UnmarshalJSON(text []byte) (err error) {
	if text[0] == '"' {
		err = json.Unmarshal(text, &t.Name)
	} else {
		err = json.Unmarshal(text, (*typeObject)(t))
	}
	switch {
	case err != nil:
		return err
	case t.Name == "struct" && t.Fields == nil,
		t.Name == "list" && (t.ElementID == nil || t.Element == nil || t.ElementRequired == nil),
		t.Name == "map" && (t.KeyID == nil || t.Key == nil || t.ValueID == nil || t.Value == nil || t.ValueRequired == nil):
		return fmt.Errorf("the type %.200s lacks a required member", text)
	}
	return nil
}

// is reports whether the type is one of the names, which spaces separate. It ignores parameters
// such as the precision of a decimal.
func (t dataType) is(names string) bool {
	return slices.Contains(strings.Fields(names), withoutParameters(t.Name))
}

// withoutParameters returns bucket for bucket[16], and decimal for decimal(9,2).
func withoutParameters(name string) string {
	if i := strings.IndexAny(name, "(["); i >= 0 {
		return name[:i]
	}
	return name
}

// acceptsDefault reports whether a default value is missing or has the right JSON type.
func (t dataType) acceptsDefault(value *json.RawMessage) bool {
	switch {
	case value == nil:
		return true
	case t.is("struct list map unknown variant geometry geography"):
		return false
	case t.is("boolean"):
		return json.Unmarshal(*value, new(bool)) == nil
	case t.is("int"):
		return json.Unmarshal(*value, new(int32)) == nil
	case t.is("long"):
		return json.Unmarshal(*value, new(int64)) == nil
	case t.is("float double"):
		return json.Unmarshal(*value, new(float64)) == nil
	}
	return json.Unmarshal(*value, new(string)) == nil
}
