// Package jsoncodec encodes JSON the way Iceberg clients expect. Applications need only
// [Marshal].
package jsoncodec

import (
	"bytes"
	"encoding"
	"encoding/json"
	"reflect"
	"strings"
)

// Marshal is like json.Marshal, but doesn't escape <, > and &, and encodes nil slices and maps as
// [] and {}, because the Iceberg spec doesn't allow null for a required list. It also fills in the
// constants of generated models, and encodes their unset required nullables as null. It fails if a
// field points to an unset union.
//
// A nil slice or map stays null inside an interface value, or a type with its own MarshalJSON or
// MarshalText. []byte and json.RawMessage don't count as lists.
func Marshal(value any) ([]byte, error) {
	e := encoder{compactRaw: true}
	if text := e.encode(nil, value, ""); e.err == nil {
		return text, nil
	}
	return nil, e.err
}

// marshalWithoutNil is Marshal for the types that only encoding/json supports.
func marshalWithoutNil(value any) ([]byte, error) {
	text, err := marshal(value)
	if err != nil || value == nil || !bytes.Contains(text, []byte("null")) {
		return text, err
	}
	return marshal(replaceNil(reflect.ValueOf(value), false).Interface())
}

// marshal is json.Marshal without the escapes for <, > and &.
func marshal(value any) ([]byte, error) {
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(value)
	return bytes.TrimSuffix(text.Bytes(), []byte("\n")), err
}

// replaceNil returns a copy of v with empty slices and maps instead of nil. If
// omitEmpty is true, v itself may stay nil. v must not contain a cycle.
func replaceNil(v reflect.Value, omitEmpty bool) reflect.Value {
	t := v.Type()
	if t.Kind() == reflect.Map && t.Key().Kind() == reflect.Bool {
		return replaceNilInNullable(v)
	}
	if reflect.PointerTo(t).Implements(marshaler) || reflect.PointerTo(t).Implements(textMarshaler) {
		return v
	}
	switch t.Kind() {
	case reflect.Struct:
		return replaceNilInStruct(v)
	case reflect.Pointer:
		if v.IsNil() {
			return v
		}
		out := reflect.New(t.Elem())
		out.Elem().Set(replaceNil(v.Elem(), false))
		return out
	case reflect.Slice:
		return replaceNilInSlice(v, omitEmpty)
	case reflect.Map:
		return replaceNilInMap(v, omitEmpty)
	}
	return v
}

func replaceNilInSlice(v reflect.Value, omitEmpty bool) reflect.Value {
	isOmitted := v.IsNil() && omitEmpty
	if isOmitted || v.Type().Elem().Kind() == reflect.Uint8 {
		return v
	}
	out := reflect.MakeSlice(v.Type(), v.Len(), v.Len())
	for i := range v.Len() {
		out.Index(i).Set(replaceNil(v.Index(i), false))
	}
	return out
}

func replaceNilInMap(v reflect.Value, omitEmpty bool) reflect.Value {
	if v.IsNil() && omitEmpty {
		return v
	}
	out := reflect.MakeMapWithSize(v.Type(), v.Len())
	for key, value := range v.Seq2() {
		out.SetMapIndex(key, replaceNil(value, false))
	}
	return out
}

// replaceNilInStruct is replaceNil for the fields that encoding/json writes.
func replaceNilInStruct(v reflect.Value) reflect.Value {
	t := v.Type()
	out := reflect.New(t).Elem()
	out.Set(v)
	for i := range t.NumField() {
		if field := t.Field(i); field.IsExported() && field.Tag.Get("json") != "-" {
			_, options, _ := strings.Cut(field.Tag.Get("json"), ",")
			out.Field(i).Set(replaceNil(v.Field(i), strings.Contains(options, "omit")))
		}
	}
	return out
}

// replaceNilInNullable is replaceNil for a nullable.Nullable, which is a map with the value
// under the key true.
func replaceNilInNullable(v reflect.Value) reflect.Value {
	key := reflect.ValueOf(true)
	value := v.MapIndex(key)
	if !value.IsValid() {
		return v
	}
	out := reflect.MakeMap(v.Type())
	out.SetMapIndex(key, replaceNil(value, false))
	return out
}

var marshaler, textMarshaler = reflect.TypeFor[json.Marshaler](), reflect.TypeFor[encoding.TextMarshaler]()
