package codec

import (
	"bytes"
	"reflect"
	"slices"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
	"github.com/onceberg/onceberg/runtime/internal/gotype"
	"github.com/onceberg/onceberg/runtime/jsoncodec"
)

// keepDropped adds to the encoding of a holder's field what its Go type dropped from the original
// JSON, such as the digits of a large integer, because a variant may declare a more exact type. A
// changed field keeps its encoding, since what was dropped belongs to its previous value.
func keepDropped(encoded, original []byte, field reflect.Value) []byte {
	restored := restoreDropped(encoded, original, gotype.Of(field.Type()))
	if bytes.Equal(restored, encoded) || !isUnchanged(encoded, original, field) {
		return encoded
	}
	return restored
}

// isUnchanged reports whether a field still has its original value, or one with the same encoding,
// such as a nil list in place of an empty one.
func isUnchanged(encoded, original []byte, field reflect.Value) bool {
	before, problem := decodeScratch(original, gotype.Of(field.Type()))
	if problem != nil {
		return false
	}
	// Encoding first would double the work at each level of nested unions.
	if reflect.DeepEqual(before.Interface(), field.Interface()) {
		return true
	}
	text, err := jsoncodec.Marshal(before.Interface())
	return err == nil && bytes.Equal(text, encoded)
}

// restoreDropped returns encoded itself if nothing was dropped. It stops at nested unions, which
// keep their own JSON.
func restoreDropped(encoded, original []byte, t *gotype.Type) []byte {
	if original == nil || bytes.Equal(encoded, original) {
		return encoded
	}
	switch t.Kind {
	case gotype.Pointer, gotype.Nullable:
		return restoreDropped(encoded, original, t.Elem)
	case gotype.Slice:
		return restoreInArray(encoded, original, t.Elem)
	case gotype.Struct, gotype.Map:
		return restoreInObject(encoded, original, t)
	case gotype.Float:
		if jsonread.IsNumber(original) && !fitsFloat64(string(original)) {
			return original
		}
	}
	return encoded
}

func restoreInObject(encoded, original []byte, t *gotype.Type) []byte {
	properties := jsonread.SplitObject[[]byte](jsonread.NewLenient(encoded))
	if properties == nil {
		return encoded
	}
	isRestored := false
	for name, text := range jsonread.SplitObject[[]byte](jsonread.NewLenient(original)) {
		if holds := propertyType(t, name); holds != nil {
			text = restoreDropped(properties[name], text, holds)
		}
		if !bytes.Equal(text, properties[name]) {
			properties[name] = text
			isRestored = true
		}
	}
	if !isRestored {
		return encoded
	}
	return jsonread.JoinObject(properties)
}

// propertyType returns the type in which a struct or map stores a property, or nil if it drops it.
func propertyType(t *gotype.Type, name string) *gotype.Type {
	if t.Kind == gotype.Map {
		return t.Elem
	}
	if i := t.FieldIndex([]byte(name)); i >= 0 {
		return t.Fields[i].Type
	}
	if t.Additional != nil {
		return t.Additional.Type.Elem
	}
	return nil
}

func restoreInArray(encoded, original []byte, element *gotype.Type) []byte {
	elements := splitArray(encoded)
	originals := splitArray(original)
	if len(elements) == 0 || len(elements) != len(originals) {
		return encoded
	}
	for i := range elements {
		elements[i] = restoreDropped(elements[i], originals[i], element)
	}
	return slices.Concat([]byte("["), bytes.Join(elements, []byte(",")), []byte("]"))
}

// splitArray returns the JSON of each element, or nil if text is not an array.
func splitArray(text []byte) (elements [][]byte) {
	r := jsonread.NewLenient(text)
	if r.Peek() != '[' {
		return nil
	}
	for more := r.Open(']'); more; more = r.More(']') {
		elements = append(elements, r.Value())
	}
	return elements
}
