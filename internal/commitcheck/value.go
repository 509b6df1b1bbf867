package commitcheck

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
)

// value is a decoded JSON value. Its methods return zero values on a type mismatch, so a malformed
// update is simply not in effect.
type value struct{ decoded any }

func decodeValue(text []byte) value {
	var v value
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	_ = decoder.Decode(&v.decoded) // the text is valid or absent
	return v
}

func (v value) isNull() bool { return v.decoded == nil }

func (v value) object() map[string]any {
	object, _ := v.decoded.(map[string]any)
	return object
}

// get returns the first of the named fields that is not null.
func (v value) get(names ...string) value {
	for _, name := range names {
		if field := v.object()[name]; field != nil {
			return value{field}
		}
	}
	return value{}
}

func (v value) elements() (elements []value) {
	list, _ := v.decoded.([]any)
	for _, element := range list {
		elements = append(elements, value{element})
	}
	return elements
}

// text returns a string, a number or a boolean as text.
func (v value) text() string {
	switch scalar := v.decoded.(type) {
	case string:
		return scalar
	case json.Number:
		return scalar.String()
	case bool:
		return strconv.FormatBool(scalar)
	}
	return ""
}

// definingFields are the fields, at any depth, that distinguish schemas, partition specs, sort
// orders, view versions, statistics and encryption keys. A catalog may assign or drop any other
// field.
var definingFields = strings.Fields(`fields identifier-field-ids id name type required doc initial-default write-default
	element-id element element-required key-id key value-id value value-required keys values
	source-id source-ids transform direction null-order
	timestamp-ms representations sql dialect default-catalog default-namespace statistics-path encrypted-key-metadata`)

// appendDefinition appends a canonical encoding of v that covers only definingFields. field is v's
// name in its parent object. Empty and absent values encode identically.
func (v value) appendDefinition(out []byte, field string) []byte {
	if v.object() != nil {
		out = append(out, '{')
		for _, name := range definingFields {
			out = append(v.get(name).appendDefinition(out, name), ',')
		}
		return append(out, '}')
	}
	elements := v.elements()
	text := v.text()
	switch field {
	case "identifier-field-ids":
		slices.SortFunc(elements, func(a, b value) int { return strings.Compare(a.text(), b.text()) })
	case "type", "element", "key", "value", "transform", "direction", "null-order":
		// Writers differ on the space in "decimal(9, 2)", and some omit a schema's type.
		text = strings.TrimPrefix(strings.ToLower(strings.ReplaceAll(text, " ", "")), "struct")
	}
	for _, element := range elements {
		out = append(element.appendDefinition(out, ""), ';')
	}
	if text != "" {
		out = strconv.AppendQuote(out, text)
	}
	return out
}

func (v value) definition() string { return string(v.appendDefinition(nil, "")) }
