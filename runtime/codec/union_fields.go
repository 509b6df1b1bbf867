package codec

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
	"github.com/onceberg/onceberg/runtime/internal/gotype"
	"github.com/onceberg/onceberg/runtime/jsoncodec"
)

// This file handles unions whose schema has properties alongside its variants. The generated
// struct, called the holder, has a field for each property plus the JSON of the whole object.

// MarshalWithFields returns a union's JSON, updated with the current values of the holder's fields.
// Unlike WithChangedFields, it encodes every field, which fills in nested constants and required
// lists.
func MarshalWithFields[U any](union []byte, holder *U) ([]byte, error) {
	if string(union) == "null" || gotype.UnionError(union) != nil {
		return MarshalUnion(union)
	}
	properties, err := propertiesOf(union)
	if err != nil {
		return nil, err
	}
	t, v := describeHolder(holder)
	for _, field := range t.Fields {
		text, err := marshalField(field, v.Field(field.Index))
		switch {
		case err != nil:
			return nil, fmt.Errorf("field %s: %w", field.Name, err)
		case text != nil:
			properties[field.Name] = keepDropped(text, properties[field.Name], v.Field(field.Index))
		case string(properties[field.Name]) != "null":
			delete(properties, field.Name)
		}
	}
	if t.Additional != nil {
		for name, value := range v.Field(t.Additional.Index).Seq2() {
			text, err := jsoncodec.Marshal(value.Interface())
			if err != nil {
				return nil, err
			}
			properties[name.String()] = keepDropped(text, properties[name.String()], value)
		}
	}
	return jsoncodec.Marshal(properties)
}

// marshalField returns the JSON of a holder's field, or nil if the field is omitted.
func marshalField(field gotype.Field, value reflect.Value) ([]byte, error) {
	switch {
	case field.Const != "" && value.IsZero():
		return []byte(field.Const), nil
	case (field.OmitEmpty || field.OmitNil) && value.IsZero():
		return nil, nil
	case field.Type.Kind == gotype.Pointer && field.Type.IsUnset(value):
		return nil, gotype.CheckUnions(value)
	}
	return jsoncodec.Marshal(value.Interface())
}

// UnmarshalWithFields stores text in a union and decodes the holder's fields from it.
func UnmarshalWithFields[U any](text []byte, union *json.RawMessage, holder *U) error {
	t, v := describeHolder(holder)
	v.SetZero()
	if err := new(validator).decodeAs(text, nil, t.AsStruct(), v); err != nil {
		return err
	}
	*union = bytes.Clone(bytes.TrimSpace(text))
	return nil
}

// FromWithFields is like From, but also updates the holder's fields for the variant's properties
// and removes the previous variant's. In a new union, a field that the caller has set survives a
// variant that leaves it unset.
func FromWithFields[U, T any](holder *U, union *json.RawMessage, value T, tag string, values ...string) error {
	var text json.RawMessage
	if err := From(&text, value, tag, values...); err != nil {
		return err
	}
	return setWithFields(holder, union, reflect.ValueOf(&value).Elem(), text, tag)
}

// FromLiteralWithFields is like FromWithFields, with the tag and the values of FromLiteral.
func FromLiteralWithFields[U, T any](holder *U, union *json.RawMessage, value T, tag string, values ...string) error {
	var text json.RawMessage
	if err := FromLiteral(&text, value, tag, values...); err != nil {
		return err
	}
	return setWithFields(holder, union, reflect.ValueOf(&value).Elem(), text, tag)
}

// setWithFields stores text, the JSON of a variant, in a union and updates the holder's fields.
func setWithFields[U any](holder *U, union *json.RawMessage, variant reflect.Value, text json.RawMessage, tag string) error {
	properties, err := propertiesOf(text)
	if err != nil {
		return err
	}
	changed := *holder
	t, v := describeHolder(&changed)
	previous, _ := propertiesOf(*union) // validated when it was stored
	for _, field := range t.Fields {
		decoded := reflect.New(field.Type.Go).Elem()
		property := properties[field.Name]
		isDeclared := gotype.Of(variant.Type()).FieldIndex([]byte(field.Name)) >= 0
		// A variant from AsX carries copies of the union's fields among its unknown properties.
		if !isDeclared && field.Name != tag && (property == nil || bytes.Equal(property, previous[field.Name])) {
			continue
		}
		if property != nil {
			if err := decode(property, decoded); err != nil {
				return err.within(field.Name)
			}
		}
		own := v.Field(field.Index)
		if len(*union) > 0 || field.Name == tag || own.IsZero() || setsProperty(variant, field.Name, property) {
			own.Set(decoded)
		}
	}
	if t.Additional != nil {
		entries := v.Field(t.Additional.Index)
		entries.Set(withoutProperties(entries, previous, properties))
	}
	*holder = changed
	*union = text
	return nil
}

// withoutProperties returns a copy of a map without the entries that either variant has.
func withoutProperties(entries reflect.Value, previous, next map[string]json.RawMessage) reflect.Value {
	kept := reflect.MakeMap(entries.Type())
	for name, entry := range entries.Seq2() {
		if previous[name.String()] == nil && next[name.String()] == nil {
			kept.SetMapIndex(name, entry)
		}
	}
	return kept
}

// setsProperty reports whether a variant declares and sets a property, whose JSON is text, as
// opposed to omitting it or encoding an unset field's empty value.
func setsProperty(variant reflect.Value, name string, text []byte) bool {
	t := gotype.Of(variant.Type())
	if i := t.FieldIndex([]byte(name)); t.Kind == gotype.Struct {
		return i >= 0 && (t.Fields[i].Const != "" || !variant.Field(t.Fields[i].Index).IsZero())
	}
	// A nested union has only the JSON of its own variant.
	return !slices.Contains([]string{"", "null", `""`, "0", "false", "[]", "{}"}, string(text))
}

// ClearField resets the holder's field for a property of another variant that the variant in union
// forbids. It does nothing if union has that property, or every property in one of the unless
// lists, which identify the inner variants that allow it.
func ClearField[U any](holder *U, union []byte, property string, unless ...[]string) {
	lacks := func(name string) bool {
		r := jsonread.New(union)
		return !r.Find(name)
	}
	isAllowed := slices.ContainsFunc(unless, func(required []string) bool { return !slices.ContainsFunc(required, lacks) })
	t, v := describeHolder(holder)
	if i := t.FieldIndex([]byte(property)); i >= 0 && !isAllowed && lacks(property) {
		v.Field(t.Fields[i].Index).SetZero()
	}
}

func describeHolder[U any](holder *U) (*gotype.Type, reflect.Value) {
	return gotype.Of(reflect.TypeFor[U]()), reflect.ValueOf(holder).Elem()
}
