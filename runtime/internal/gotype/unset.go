package gotype

import (
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"
)

// ErrUnset is wrapped by the error for a response that lacks a required value.
var ErrUnset = errors.New("not set")

// failureMark starts the text of a union that keeps an error. It is invalid JSON, so that no
// encoder can take the union for an absent one.
const failureMark = '!'

// FailedUnion returns the text of a union that keeps err instead of a value.
func FailedUnion(err error) []byte {
	cause := strings.ReplaceAll(err.Error(), errFailed.Error()+": ", "") // each nested union would repeat it
	return append([]byte{failureMark}, cause...)
}

var errFailed = fmt.Errorf("the union is %w, because a With method failed", ErrUnset)

// UnionError returns the error that a union's text keeps, or nil.
func UnionError(text []byte) error {
	if len(text) == 0 || text[0] != failureMark {
		return nil
	}
	return fmt.Errorf("%w: %s", errFailed, text[1:])
}

// CheckUnions returns an error naming the field if v requires or points to a union, or requires raw
// JSON, that was never set. It walks the whole value, which must be acyclic, so callers encode the
// value first and call it only if the result looks suspect.
func CheckUnions(v reflect.Value) error {
	pointer, found := Of(v.Type()).findUnset(v)
	switch {
	case !found:
		return nil
	case pointer == "":
		return fmt.Errorf("the union %s is %w; call one of its With or From methods", reflect.Indirect(v).Type().Name(), ErrUnset)
	}
	return fmt.Errorf("the field %s is %w; if it is a union, call one of its With or From methods", pointer, ErrUnset)
}

// IsUnset reports whether v is a union that was never set, or a pointer to such a union.
func (t *Type) IsUnset(v reflect.Value) bool {
	switch t.Kind {
	case Pointer:
		return !v.IsNil() && t.Elem.IsUnset(v.Elem())
	case Union:
		return v.Field(0).IsNil()
	case Other:
		if !isUnionWithFields(t.Go) || !v.Field(v.NumField()-1).IsZero() {
			return false
		}
		// The union's own fields may form a complete value, unless it has a discriminator.
		return v.IsZero() || t.Go.Implements(discriminated)
	}
	return false
}

var discriminated = reflect.TypeFor[interface{ Discriminator() (string, error) }]()

// findUnset returns the path to a required union in v that was never set.
func (t *Type) findUnset(v reflect.Value) (pointer string, found bool) {
	if t.IsUnset(v) {
		return "", true
	}
	switch {
	case t.Kind == Pointer, v.Kind() == reflect.Interface:
		if !v.IsNil() {
			return Of(v.Elem().Type()).findUnset(v.Elem())
		}
	case t.Kind == Nullable:
		value := v.MapIndex(reflect.ValueOf(true))
		if value.IsValid() {
			return t.Elem.findUnset(value)
		}
	case t.Kind == Slice, t.Kind == Map:
		return t.findUnsetElement(v)
	case v.Kind() == reflect.Struct:
		return t.findUnsetField(v)
	}
	return "", false
}

func (t *Type) findUnsetElement(v reflect.Value) (pointer string, found bool) {
	for key, element := range v.Seq2() {
		pointer, found = t.Elem.findUnset(element)
		if !found {
			continue
		}
		if t.Kind == Slice {
			return "/" + strconv.FormatInt(key.Int(), 10) + pointer, true
		}
		return "/" + key.String() + pointer, true
	}
	return "", false
}

func (t *Type) findUnsetField(v reflect.Value) (pointer string, found bool) {
	for _, field := range t.Fields {
		value := v.Field(field.Index)
		if field.OmitEmpty && field.Type.Kind != Pointer && field.Type.IsUnset(value) {
			continue
		}
		if t.isPartition(field) {
			continue
		}
		// An additional property replaces the field or records its absence.
		if value.IsZero() && t.hasAdditional(v, field.Name) {
			continue
		}
		if field.Form == RequiredRaw && value.IsNil() {
			return "/" + field.Name, true
		}
		if pointer, found = field.Type.findUnset(value); found {
			return "/" + field.Name + pointer, true
		}
	}
	if t.Additional == nil {
		return "", false
	}
	return t.Additional.Type.findUnset(v.Field(t.Additional.Index))
}

// isPartition reports whether field holds the partition values of an Iceberg file. They may be null
// although the spec doesn't say so, and since no From method sets null, applications leave such
// values unset.
func (t *Type) isPartition(field Field) bool {
	return field.Name == "partition" && field.Type.Kind == Slice && t.FieldIndex([]byte("file-path")) >= 0
}

func (t *Type) hasAdditional(v reflect.Value, name string) bool {
	return t.Additional != nil && v.Field(t.Additional.Index).MapIndex(reflect.ValueOf(name)).IsValid()
}
