package schemas

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/onceberg/onceberg/internal/metadata/rawjson"
)

// decoder parses a schema's types by the rules of Iceberg's Java library. It records the first
// error.
type decoder struct {
	// isNew also enforces other libraries' rules, because all of them must be able to read a newly
	// added schema.
	isNew bool
	err   error
	// invalidDefault is the first error found in a default value. It doesn't make the schema
	// unusable.
	invalidDefault error
}

// requiredProperty reads a property of object, and records any error in d.
func requiredProperty[T any](d *decoder, object *rawjson.Object, name string, read func(rawjson.Value) (T, error)) T {
	value, err := read(object.Get(name))
	if err != nil && d.err == nil {
		d.err = fmt.Errorf("%s: %w", name, err)
	}
	return value
}

// optionalProperty is like requiredProperty, but returns the zero value if the property is absent
// or null.
func optionalProperty[T any](d *decoder, object *rawjson.Object, name string, read func(rawjson.Value) (T, error)) T {
	if object.Get(name) == nil {
		return *new(T)
	}
	return requiredProperty(d, object, name, read)
}

// checkNames applies [rawjson.CheckNames] to text if the schema is new.
func (d *decoder) checkNames(text rawjson.Value, known ...string) {
	if d.isNew && d.err == nil {
		d.err = rawjson.CheckNames(text, known...)
	}
}

func (d *decoder) readType(text rawjson.Value) (*Type, error) {
	if name, err := rawjson.AsString(text); err == nil {
		t, portable, err := parseTypeName(name)
		if err == nil && d.isNew && !portable {
			err = fmt.Errorf("unrecognized field type %.100q: only Java can read it", name)
		}
		return t, err
	}
	object, err := rawjson.SplitObject(text)
	if err != nil {
		return nil, errors.New("expected a type name, struct, list or map")
	}
	d.checkNames(text, "type", "fields", "element", "element-id", "element-required", "key", "key-id", "value", "value-id", "value-required")
	t := &Type{Kind: Kind(requiredProperty(d, object, "type", rawjson.AsString))}
	switch t.Kind {
	case Struct:
		t.Fields = requiredProperty(d, object, "fields", rawjson.ArrayOf(d.readField))
	case List:
		t.Fields = []Field{d.readChild(object, "element")}
	case Map:
		t.Fields = []Field{d.readChild(object, "key"), d.readChild(object, "value")}
	default:
		return nil, fmt.Errorf("unknown nested type %q", t.Kind)
	}
	return t, nil
}

// readChild reads the element of a list, or the key or value of a map.
func (d *decoder) readChild(object *rawjson.Object, name string) Field {
	return Field{
		Name:     name,
		ID:       requiredProperty(d, object, name+"-id", rawjson.AsInt32),
		Type:     requiredProperty(d, object, name, d.readType),
		Required: name == "key" || requiredProperty(d, object, name+"-required", rawjson.AsBool),
	}
}

func (d *decoder) readField(text rawjson.Value) (field Field, err error) {
	object, err := rawjson.SplitObject(text)
	if err != nil || d.err != nil {
		return field, err
	}
	field = Field{
		Name:     requiredProperty(d, object, "name", rawjson.AsString),
		ID:       int(requiredProperty(d, object, "id", rawjson.AsInt64)),
		Type:     requiredProperty(d, object, "type", d.readType),
		Required: requiredProperty(d, object, "required", rawjson.AsBool),
		Doc:      optionalProperty(d, object, "doc", rawjson.AsString),
	}
	d.checkNames(text, "name", "id", "type", "required", "doc", "initial-default", "write-default")
	if d.err != nil {
		d.err = fmt.Errorf("column %.100q: %w", field.Name, d.err)
		return field, nil
	}
	field.InitialDefault = d.readDefault(object, "initial-default", field)
	field.WriteDefault = d.readDefault(object, "write-default", field)
	return field, nil
}

func (d *decoder) readDefault(object *rawjson.Object, name string, field Field) rawjson.Value {
	value := object.Get(name)
	if object.Has(name) && d.invalidDefault == nil {
		d.invalidDefault = checkDefault(field, value)
	}
	if d.isNew && value != nil && field.Type.Is(Float, Double) {
		if _, err := strconv.ParseFloat(string(value), 64); errors.Is(err, strconv.ErrRange) {
			d.err = fmt.Errorf("column %.100q: %s is too large for a double", field.Name, name)
		}
	}
	return value
}
