package codec

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"

	"github.com/onceberg/onceberg/internal/jsonread"
	"github.com/onceberg/onceberg/runtime/internal/gotype"
	"github.com/onceberg/onceberg/runtime/jsoncodec"
)

// From stores the JSON of a variant in a union. The argument tag names the member that tells the variants apart, and is
// empty if there is none. That member keeps its value if values contains it, and otherwise gets values[0].
// If values offers a choice and the member is set to something else, From returns an error.
func From[T any](union *json.RawMessage, value T, tag string, values ...string) error {
	return encodeVariant(union, &value, tag, values)
}

// FromLiteral is like From for a tag that is a number or a boolean. values has the JSON of its possible values.
// If values lacks 0 or false, a member with that value counts as not set.
func FromLiteral[T any](union *json.RawMessage, value T, tag string, values ...string) error {
	text, err := marshalComplete(&value)
	if err == nil {
		text, err = withLiteralTag(text, tag, values)
	}
	if err == nil {
		*union = text
	}
	return err
}

// encodeVariant is From with a pointer to the value. Like decodeVariant, it is compiled only once.
func encodeVariant(union *json.RawMessage, pointer any, tag string, values []string) error {
	// Setting the field saves a pass over the text, which may have megabytes.
	field, constant := tagField(reflect.ValueOf(pointer).Elem(), tag)
	if field.IsValid() {
		if field.IsZero() && constant != "" {
			field.SetString(jsoncodec.Unquote([]byte(constant)))
		}
		chosen, err := chooseTag(tag, field.String(), values)
		if err != nil {
			return err
		}
		field.SetString(chosen)
	}
	text, err := marshalComplete(pointer)
	if err == nil && tag != "" && !field.IsValid() {
		text, err = withTag(text, tag, values)
	}
	if err == nil {
		*union = text
	}
	return err
}

// marshalComplete is like jsoncodec.Marshal, but fails if the value needs a union that was never set. Within the text of
// another union, the handler could not find that mistake.
func marshalComplete(value any) ([]byte, error) {
	text, err := jsoncodec.Marshal(value)
	if err == nil && bytes.Contains(text, []byte("null")) {
		err = gotype.CheckUnions(reflect.ValueOf(value))
	}
	return text, err
}

// tagField returns the string field of a struct that holds a member, and the JSON of its constant. It returns the zero
// Value if there is no such field.
func tagField(v reflect.Value, tag string) (field reflect.Value, constant string) {
	t := gotype.Of(v.Type())
	i := t.FieldIndex([]byte(tag))
	if i < 0 || t.Kind != gotype.Struct || t.Fields[i].Type.Kind != gotype.String {
		return reflect.Value{}, ""
	}
	isReplaced := t.Additional != nil && v.Field(t.Additional.Index).MapIndex(reflect.ValueOf(tag)).IsValid()
	if isReplaced { // by an additional property of the same name
		return reflect.Value{}, ""
	}
	return v.Field(t.Fields[i].Index), t.Fields[i].Const
}

func chooseTag(tag, own string, values []string) (string, error) {
	switch {
	case slices.Contains(values, own):
		return own, nil
	case own == "" || len(values) == 1:
		return values[0], nil
	}
	return "", fmt.Errorf("%s is %q, but the variant needs one of %q", tag, shorten(own), values)
}

// withTag sets the discriminator in the text of an object.
func withTag(text []byte, tag string, values []string) ([]byte, error) {
	own := ""
	if r := jsonread.New(text); r.Find(tag) && r.Peek() == '"' { // a value of another type is replaced
		own = string(r.Text())
	}
	chosen, err := chooseTag(tag, own, values)
	hasCorrectTag := chosen == own && own != ""
	if err != nil || hasCorrectTag {
		return text, err
	}
	return withProperty(text, tag, quote(chosen))
}

// withLiteralTag is withTag for a number or a boolean.
func withLiteralTag(text []byte, tag string, values []string) ([]byte, error) {
	own, _ := Discriminator(text, tag) // a list or an object is replaced
	if slices.Contains(values, own) {
		return text, nil
	}
	if own == "0" || own == "false" {
		own = ""
	}
	chosen, err := chooseTag(tag, own, values)
	if err != nil {
		return nil, err
	}
	return withProperty(text, tag, []byte(chosen))
}

// withProperty sets a member in the text of an object.
func withProperty(text []byte, name string, value []byte) ([]byte, error) {
	properties, err := propertiesOf(text)
	if err != nil {
		return nil, err
	}
	properties[name] = value
	return jsoncodec.Marshal(properties)
}

// propertiesOf returns the members of an object. An empty text and null have no members.
func propertiesOf(text []byte) (map[string]json.RawMessage, error) {
	properties := map[string]json.RawMessage{}
	if len(text) == 0 || string(text) == "null" {
		return properties, nil
	}
	err := Unmarshal(text, &properties)
	return properties, err
}
