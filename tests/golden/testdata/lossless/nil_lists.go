package lossless

import (
	"bytes"
	"fmt"
	"reflect"
	"strings"
)

// checkNilLists returns an error if the JSON of a value changes when its empty lists and maps
// become nil. If value is a union, it also checks the types of the union.
func checkNilLists(value any) error {
	full, err := encode(value)
	if err != nil {
		return err
	}
	v := reflect.ValueOf(value)
	if err := checkUnion(v); err != nil {
		return err
	}
	setNil(v.Elem())
	text, err := encode(value)
	if err == nil && !bytes.Equal(text, full) {
		err = fmt.Errorf("with nil lists it is %s, and not %s", text, full)
	}
	return err
}

// checkUnion decodes a union as each of its types, and returns an error if the JSON changes when the
// empty lists and maps become nil.
func checkUnion(union reflect.Value) error {
	made := reflect.New(union.Type().Elem())
	for method := range union.Type().Methods() {
		name, is := strings.CutPrefix(method.Name, "As")
		from := made.MethodByName("From" + name)
		if !is || !from.IsValid() {
			continue
		}
		decoded := union.MethodByName(method.Name).Call(nil)
		if !decoded[1].IsNil() {
			continue // the union has a different type
		}
		var texts [2][]byte
		member := reflect.New(decoded[0].Type()).Elem()
		member.Set(decoded[0])
		for i := range texts {
			if failed := from.Call([]reflect.Value{member})[0]; !failed.IsNil() {
				return failed.Interface().(error)
			}
			text, err := encode(made.Interface())
			if err != nil {
				return err
			}
			texts[i] = text
			setNil(member)
		}
		if !bytes.Equal(texts[0], texts[1]) {
			return fmt.Errorf("as %s it is %s with nil lists, and not %s", name, texts[1], texts[0])
		}
	}
	return nil
}

// setNil replaces the empty lists and maps in a value by nil.
func setNil(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			setNil(v.Elem())
		}
	case reflect.Struct:
		for declared, field := range v.Fields() {
			if field.CanSet() && !strings.Contains(declared.Tag.Get("json"), "omitzero") { // there, nil means absent
				setNil(field)
			}
		}
	case reflect.Slice:
		if v.Len() == 0 {
			v.SetZero()
		}
		for i := range v.Len() {
			setNil(v.Index(i))
		}
	case reflect.Map:
		if v.Len() == 0 {
			v.SetZero()
		}
		for name, old := range v.Seq2() {
			entry := reflect.New(old.Type()).Elem()
			entry.Set(old)
			setNil(entry)
			v.SetMapIndex(name, entry)
		}
	}
}
