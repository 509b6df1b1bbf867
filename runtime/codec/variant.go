package codec

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
	"github.com/onceberg/onceberg/runtime/internal/gotype"
	"github.com/onceberg/onceberg/runtime/jsoncodec"
)

// ErrOtherVariant is returned by a union's As methods if it holds a different variant.
var ErrOtherVariant = errors.New("the union holds a different variant")

// Variant describes how to tell one of a union's variants from the others.
type Variant struct {
	// Types are the JSON types of the variant. Zero allows all.
	Types JSONType
	// Values are the allowed strings for the Tag property, if the object has it. Without a Tag,
	// they are the allowed strings for the value itself. Nil allows any. Numeric and boolean tags
	// are compared as JSON.
	Tag    string
	Values []string
	// Required properties must be present in an object, and Forbidden ones absent.
	Required, Forbidden []string
}

// As decodes a union as variant T. The JSON must match one of the descriptions, of which there are
// several if the variant is itself a union.
func As[T any](union []byte, descriptions ...Variant) (value T, err error) {
	err = decodeVariant(union, &value, descriptions)
	return value, err
}

// decodeVariant implements As. A generic function is instantiated for each of the hundreds of types
// in a large spec, so As delegates to this one, which is compiled only once.
func decodeVariant(union []byte, pointer any, descriptions []Variant) error {
	if err := gotype.UnionError(union); err != nil {
		return err
	}
	value := reflect.ValueOf(pointer).Elem()
	var mismatch *shapeError
	for _, description := range descriptions {
		if mismatch = description.match(union); mismatch == nil {
			break
		}
	}
	if mismatch != nil && !isUntagged(union, value.Type(), descriptions) {
		return fmt.Errorf("%w than %T: %w", ErrOtherVariant, value.Interface(), mismatch)
	}
	if err := decode(union, value); err != nil {
		return err
	}
	return nil
}

// isUntagged reports whether a union was set to a value of type t with an empty tag. An empty tag
// names no variant, so the JSON must be exactly that value's encoding.
func isUntagged(union []byte, t reflect.Type, descriptions []Variant) bool {
	hasEmptyTag := func(v Variant) bool {
		r := jsonread.New(union)
		if v.Tag == "" || !r.Find(v.Tag) {
			return false
		}
		return r.Peek() == '"' && len(r.Text()) == 0
	}
	value := reflect.New(t).Elem()
	if !slices.ContainsFunc(descriptions, hasEmptyTag) || decode(union, value) != nil {
		return false
	}
	text, err := jsoncodec.Marshal(value.Interface())
	return err == nil && bytes.Equal(text, union)
}

// Visit decodes a variant and passes it to a visitor's method.
func Visit[T any](as func() (T, error), method func(T) error) error {
	value, err := as()
	if err != nil {
		return err
	}
	return method(value)
}

// ErrUnhandledVariant is the cause of the error for a variant that has no function in a visitor.
var ErrUnhandledVariant = errors.New("the visitor has no function for the variant")

// CallOrOther passes a variant to function or, if that is nil, passes its name to other. If both
// are nil it returns a 400 error, so that part of a request is never silently ignored.
func CallOrOther[T any](function func(T) error, value T, other func(string) error, name string) error {
	if function != nil {
		return function(value)
	}
	return callOther(other, name)
}

func callOther(other func(string) error, name string) error {
	if other != nil {
		return other(name)
	}
	return badRequest(ErrUnhandledVariant, "This server does not support %s", name)
}

// Discriminator returns a union's property as an unquoted string, or as JSON for a number or
// boolean. It returns "" if the property is missing.
func Discriminator(union []byte, property string) (string, error) {
	r := jsonread.New(union)
	if c := r.Peek(); c != '{' && c != 'n' {
		return "", cmp.Or(gotype.UnionError(union), errors.New("the union is not an object"))
	}
	if !r.Find(property) || r.Peek() == 'n' {
		return "", nil
	}
	if found := nextType(&r); !scalarTypes.allows(found) {
		return "", wrongType(scalarTypes&^JSONInteger, found).within(property)
	}
	return string(readTag(&r)), nil
}

// match returns the reason why text is not this variant, or nil.
func (v Variant) match(text []byte) *shapeError {
	start := jsonread.New(text)
	found := nextType(&start)
	switch r := start; {
	case len(text) == 0:
		return &shapeError{problem: "is not set"}
	case !v.Types.allows(found) && !v.Types.allowsAsInteger(found, r):
		return wrongType(v.Types, found)
	case found == JSONString && v.Tag == "":
		return v.matchValue(&r)
	case found != JSONObject:
		return nil
	case v.Tag != "" && r.Find(v.Tag):
		if err := v.matchValue(&r); err != nil {
			return err.within(v.Tag)
		}
	}
	for _, name := range v.Required {
		if r := start; !r.Find(name) {
			return &shapeError{path: []string{name}, problem: "is missing"}
		}
	}
	for _, name := range v.Forbidden {
		if r := start; r.Find(name) {
			return &shapeError{path: []string{name}, problem: "is present"}
		}
	}
	return nil
}

func (v Variant) matchValue(r *jsonread.Reader) *shapeError {
	if v.Values == nil {
		return nil
	}
	if r.Peek() == 'n' && !slices.Contains(v.Required, v.Tag) { // null means absent
		return nil
	}
	if value := string(readTag(r)); !slices.Contains(v.Values, value) {
		return &shapeError{problem: "is " + strconv.Quote(shorten(value))}
	}
	return nil
}
