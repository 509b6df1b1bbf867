package schemas

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/apache/iceberg-go"

	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/rawjson"
)

// decoder reads the types in a schema by the rules of Iceberg's Java library. iceberg-go's rules differ in both
// directions: it accepts "ID" for "id", and refuses "INT" for "int". The decoder keeps its first error.
type decoder struct {
	err error
	// invalidDefault is the first error in a default value. The schema can be used in spite of it.
	invalidDefault error
}

// member reads a required member of an object.
func member[T any](d *decoder, object *rawjson.Object, name string, read func(rawjson.Value) (T, error)) T {
	value, err := read(object.Get(name))
	if err != nil && d.err == nil {
		d.err = fmt.Errorf("%s: %w", name, err)
	}
	return value
}

// optionalMember returns the zero value if the member is missing or null.
func optionalMember[T any](d *decoder, object *rawjson.Object, name string, read func(rawjson.Value) (T, error)) T {
	if object.Get(name) == nil {
		return *new(T)
	}
	return member(d, object, name, read)
}

func (d *decoder) readType(text rawjson.Value) (iceberg.Type, error) {
	if name, err := rawjson.AsString(text); err == nil {
		return parseTypeName(name)
	}
	object, err := rawjson.SplitObject(text)
	if err != nil {
		return nil, errors.New("expected the name of a type, or a struct, list or map")
	}
	switch kind := member(d, object, "type", rawjson.AsString); kind {
	case "struct":
		return &iceberg.StructType{FieldList: member(d, object, "fields", rawjson.ArrayOf(d.readField))}, nil
	case "list":
		return &iceberg.ListType{
			ElementID:       member(d, object, "element-id", rawjson.AsInt32),
			Element:         member(d, object, "element", d.readType),
			ElementRequired: member(d, object, "element-required", rawjson.AsBool),
		}, nil
	case "map":
		return &iceberg.MapType{
			KeyID:         member(d, object, "key-id", rawjson.AsInt32),
			KeyType:       member(d, object, "key", d.readType),
			ValueID:       member(d, object, "value-id", rawjson.AsInt32),
			ValueType:     member(d, object, "value", d.readType),
			ValueRequired: member(d, object, "value-required", rawjson.AsBool),
		}, nil
	default:
		return nil, fmt.Errorf("unknown nested type %q", kind)
	}
}

func (d *decoder) readField(text rawjson.Value) (field iceberg.NestedField, err error) {
	object, err := rawjson.SplitObject(text)
	if err != nil || d.err != nil {
		return field, err
	}
	field = iceberg.NestedField{
		Name:     member(d, object, "name", rawjson.AsString),
		ID:       int(member(d, object, "id", rawjson.AsInt64)),
		Type:     member(d, object, "type", d.readType),
		Required: member(d, object, "required", rawjson.AsBool),
		Doc:      optionalMember(d, object, "doc", rawjson.AsString),
	}
	if d.err != nil {
		d.err = fmt.Errorf("column %.100q: %w", field.Name, d.err)
		return field, nil
	}
	field.InitialDefault = d.readDefault(object, "initial-default", field)
	field.WriteDefault = d.readDefault(object, "write-default", field)
	return field, nil
}

// readDefault returns a default value in the form that iceberg-go uses.
func (d *decoder) readDefault(object *rawjson.Object, name string, field iceberg.NestedField) (value any) {
	if !object.Has(name) {
		return nil
	}
	if d.invalidDefault == nil {
		d.invalidDefault = checkDefault(field, object.Get(name))
	}
	_ = json.Unmarshal(object.Get(name), &value) // fails only for null and for numbers beyond a float64
	return value
}

var simpleTypes = map[string]iceberg.Type{
	"boolean": iceberg.BooleanType{}, "int": iceberg.Int32Type{}, "long": iceberg.Int64Type{},
	"float": iceberg.Float32Type{}, "double": iceberg.Float64Type{}, "date": iceberg.DateType{}, "time": iceberg.TimeType{},
	"timestamp": iceberg.TimestampType{}, "timestamptz": iceberg.TimestampTzType{},
	"timestamp_ns": iceberg.TimestampNsType{}, "timestamptz_ns": iceberg.TimestampTzNsType{},
	"string": iceberg.StringType{}, "uuid": iceberg.UUIDType{}, "binary": iceberg.BinaryType{},
	"unknown": iceberg.UnknownType{}, "variant": iceberg.VariantType{},
	"geometry": iceberg.GeometryType{}, "geography": iceberg.GeographyType{},
}

var (
	fixedName     = regexp.MustCompile(`^(?i)fixed\[\s*(\d+)\s*\]$`)
	decimalName   = regexp.MustCompile(`^(?i)decimal\(\s*(\d+)\s*,\s*(\d+)\s*\)$`)
	geometryName  = regexp.MustCompile(`^(?i)geometry\s*\(([^)]*)\)$`)
	geographyName = regexp.MustCompile(`^(?i)geography\s*\(([^,]*)(?:,\s*(\w+)\s*)?\)$`)
)

func parseTypeName(name string) (iceberg.Type, error) {
	const maxDigits = 38
	if t := simpleTypes[strings.ToLower(name)]; t != nil {
		return t, nil
	}
	if parts := fixedName.FindStringSubmatch(name); parts != nil {
		length, err := strconv.ParseInt(parts[1], 10, 32)
		return iceberg.FixedTypeOf(int(length)), err
	}
	if parts := decimalName.FindStringSubmatch(name); parts != nil {
		precision, _ := strconv.Atoi(parts[1]) // the largest int after an overflow
		scale, _ := strconv.Atoi(parts[2])
		if precision = max(precision, scale, 1); precision > maxDigits { // only Java allows a lower precision
			return nil, fmt.Errorf("%s has more than %d digits", name, maxDigits)
		}
		return iceberg.DecimalTypeOf(precision, scale), nil
	}
	if parts := geometryName.FindStringSubmatch(name); parts != nil {
		return iceberg.GeometryTypeOf(strings.TrimSpace(parts[1]))
	}
	if parts := geographyName.FindStringSubmatch(name); parts != nil {
		return iceberg.GeographyTypeOf(strings.TrimSpace(parts[1]), cmp.Or(strings.ToLower(parts[2]), "spherical"))
	}
	return nil, fmt.Errorf("unrecognized field type %.100q", name)
}
