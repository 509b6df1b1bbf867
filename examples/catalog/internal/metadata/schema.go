package metadata

import (
	"encoding/json"
	"reflect"
	"slices"
)

type schema struct {
	Type          string  `json:"type"`
	ID            int32   `json:"schema-id"`
	IdentifierIDs []int32 `json:"identifier-field-ids,omitempty"`
	Fields        []field `json:"fields"`
}

type field struct {
	ID             int32            `json:"id"`
	Name           string           `json:"name"`
	Required       bool             `json:"required"`
	Type           dataType         `json:"type"`
	Doc            string           `json:"doc,omitempty"`
	InitialDefault *json.RawMessage `json:"initial-default,omitempty"`
	WriteDefault   *json.RawMessage `json:"write-default,omitempty"`
}

// column is a part of a schema that has an ID: a field of a struct, the element of a list, or the
// key or the value of a map.
type column struct {
	id          *int32
	name        string // with the names of its parents, such as address.city
	dataType    *dataType
	field       *field // nil for elements, keys and values
	required    bool   // it and all its parents are required
	inListOrMap bool
}

// columns returns all columns, in the order in which Iceberg assigns IDs.
func (s *schema) columns() []column {
	return columnsBelow(column{dataType: &dataType{Name: "struct", Fields: s.Fields}, required: true}, "")
}

func columnsBelow(parent column, prefix string) []column {
	var children []column
	switch t := parent.dataType; t.Name {
	case "struct":
		for i := range t.Fields {
			f := &t.Fields[i]
			children = append(children, column{&f.ID, prefix + f.Name, &f.Type, f, parent.required && f.Required, parent.inListOrMap})
		}
	case "list":
		children = []column{{id: t.ElementID, name: prefix + "element", dataType: t.Element, inListOrMap: true}}
	case "map":
		children = []column{
			{id: t.KeyID, name: prefix + "key", dataType: t.Key, inListOrMap: true},
			{id: t.ValueID, name: prefix + "value", dataType: t.Value, inListOrMap: true},
		}
	}
	all := slices.Clone(children)
	for _, child := range children {
		all = append(all, columnsBelow(child, child.name+".")...)
	}
	return all
}

// addSchema adds a schema, unless the table has an equal schema. It returns the ID.
func (t *table) addSchema(s schema) (int32, error) {
	if err := s.validate(t.FormatVersion); err != nil {
		return noID, err
	}
	for _, other := range t.Schemas {
		if reflect.DeepEqual(other.Fields, s.Fields) && slices.Equal(other.IdentifierIDs, s.IdentifierIDs) {
			return other.ID, nil
		}
	}
	for _, c := range s.columns() {
		t.LastColumnID = max(t.LastColumnID, *c.id)
	}
	s.ID = nextID(t.Schemas)
	t.Schemas = append(t.Schemas, s)
	return s.ID, nil
}

func (s *schema) validate(formatVersion int) error {
	if s.Type != "struct" || s.Fields == nil {
		return invalid("A schema must be a struct with fields")
	}
	columns, ids, names := s.columns(), map[int32]bool{}, map[string]bool{}
	for _, c := range columns {
		switch {
		case *c.id < 0 || ids[*c.id]:
			return invalid("Column %s: invalid or duplicate ID %d", c.name, *c.id)
		case names[c.name]:
			return invalid("Duplicate column name: %s", c.name)
		}
		ids[*c.id], names[c.name] = true, true
		if err := c.validate(formatVersion); err != nil {
			return err
		}
	}
	for _, id := range s.IdentifierIDs {
		if c := find(columns, id); c == nil || !c.required || c.dataType.is("struct list map variant float double") {
			return invalid("Identifier field %d must be a required primitive column, and not a float or double", id)
		}
	}
	return nil
}

func (c column) validate(formatVersion int) error {
	switch name := c.dataType.Name; {
	case typesOfFormat3.MatchString(name):
		if formatVersion < 3 {
			return invalid("Column %s: %s is not supported until v3", c.name, name)
		}
	case !typesOfFormat2.MatchString(name):
		return invalid("Column %s: unknown type %q", c.name, name)
	}
	switch f := c.field; {
	case f == nil:
	case f.Required && c.dataType.is("unknown"):
		return invalid("Column %s: the type unknown must be optional", c.name)
	case f.InitialDefault != nil && formatVersion < 3:
		return invalid("Column %s: initial-default is not supported until v3", c.name)
	case !c.dataType.acceptsDefault(f.InitialDefault) || !c.dataType.acceptsDefault(f.WriteDefault):
		return invalid("Column %s: the default is not a value of the type %s", c.name, c.dataType.Name)
	}
	return nil
}
