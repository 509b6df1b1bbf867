package schemas

import (
	"fmt"

	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
)

// NewIDs maps a request's column IDs to the newly assigned ones, which run from 1 to len(NewIDs).
type NewIDs map[int]int

// AssignIDs assigns fresh IDs to all columns of a new table. As in Apache's implementation, all of
// a struct's fields are numbered before any columns nested in them.
func AssignIDs(text rawjson.Value) (rawjson.Value, NewIDs, error) {
	ids := NewIDs{}
	schema, err := rawjson.SplitObject(text)
	if err == nil {
		err = ids.assignFields(schema)
	}
	if err != nil {
		return nil, nil, fault.New(fault.Invalid, "Invalid schema: %w", err)
	}
	if err := ids.ReplaceList(schema, "identifier-field-ids"); err != nil {
		return nil, nil, fault.New(fault.IllegalArgument, "Invalid identifier-field-ids: %w", err)
	}
	schema.Set("schema-id", rawjson.OfInt(0))
	return schema.Text(), ids, nil
}

// Replace returns the new ID for the column ID in text.
func (ids NewIDs) Replace(text rawjson.Value) (rawjson.Value, error) {
	id, err := rawjson.AsInt32(text)
	if err != nil {
		return nil, err
	}
	newID, ok := ids[id]
	if !ok {
		return nil, fmt.Errorf("no column has id %d", id)
	}
	return rawjson.OfInt(newID), nil
}

// ReplaceList replaces each column ID in the named array property of object with its new ID. The
// property may be absent.
func (ids NewIDs) ReplaceList(object *rawjson.Object, name string) error {
	if object.Get(name) == nil {
		return nil
	}
	replaced, err := rawjson.ArrayOf(ids.Replace)(object.Get(name))
	if err == nil {
		object.Set(name, rawjson.OfArray(replaced))
	}
	return err
}

// assignFields assigns IDs to the fields of a struct, and then to the columns that are nested in
// them.
func (ids NewIDs) assignFields(structType *rawjson.Object) error {
	fields, err := rawjson.ArrayOf(rawjson.SplitObject)(structType.Get("fields"))
	if err != nil {
		return fmt.Errorf("fields: %w", err)
	}
	for _, field := range fields {
		if err := ids.assignID(field, "id"); err != nil {
			return err
		}
	}
	texts := make([]rawjson.Value, len(fields))
	for i, field := range fields {
		if err := ids.assignNested(field, "type"); err != nil {
			return fmt.Errorf("field %s: %w", field.Get("name"), err)
		}
		texts[i] = field.Text()
	}
	structType.Set("fields", rawjson.OfArray(texts))
	return nil
}

// assignNested assigns IDs to the columns of the struct, list or map type stored in the given
// property of object. It does nothing for a primitive type.
func (ids NewIDs) assignNested(object *rawjson.Object, property string) error {
	nested, err := rawjson.SplitObject(object.Get(property))
	if err != nil {
		return nil // a primitive type name, or a value that Parse will reject
	}
	var parts []string
	switch name, _ := rawjson.AsString(nested.Get("type")); name {
	case "struct":
		err = ids.assignFields(nested)
	case "list":
		parts = []string{"element"}
	case "map":
		parts = []string{"key", "value"}
	default:
		err = fmt.Errorf("unknown nested type %q", name)
	}
	for _, part := range parts {
		if err == nil {
			err = ids.assignID(nested, part+"-id")
		}
	}
	for _, part := range parts {
		if err == nil {
			err = ids.assignNested(nested, part)
		}
	}
	object.Set(property, nested.Text())
	return err
}

// assignID replaces the column ID in the given property of object with the next new ID.
func (ids NewIDs) assignID(object *rawjson.Object, property string) error {
	id, err := rawjson.AsInt32(object.Get(property))
	if err != nil {
		return fmt.Errorf("%s: %w", property, err)
	}
	if _, exists := ids[id]; exists {
		return fmt.Errorf("multiple fields for id %d", id)
	}
	ids[id] = len(ids) + 1
	object.Set(property, rawjson.OfInt(ids[id]))
	return nil
}
