package sequence

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// dataType is a schema or a column type. Map keys are always strings.
type dataType struct {
	Type      string    `json:"type"`
	SchemaID  int       `json:"schema-id"`
	Fields    []column  `json:"fields"`
	ElementID int       `json:"element-id"`
	Element   *dataType `json:"element"`
	KeyID     int       `json:"key-id"`
	ValueID   int       `json:"value-id"`
	Value     *dataType `json:"value"`
}

type column struct {
	ID       int      `json:"id"`
	Name     string   `json:"name"`
	Required bool     `json:"required"`
	Type     dataType `json:"type"`
}

var long = dataType{Type: "long"}

func structOf(id int, name string) *dataType {
	return &dataType{Type: "struct", Fields: []column{{ID: id, Name: name, Type: long}}}
}

// UnmarshalJSON reads the name of a primitive type, or the object of a nested type.
func (t *dataType) UnmarshalJSON(text []byte) error {
	if json.Unmarshal(text, &t.Type) == nil {
		return nil
	}
	type object dataType
	return json.Unmarshal(text, (*object)(t))
}

// MarshalJSON writes only the fields that apply to the type.
func (t *dataType) MarshalJSON() ([]byte, error) {
	switch t.Type {
	case "struct":
		return json.Marshal(jsonObject{"type": t.Type, "fields": t.Fields})
	case "list":
		return json.Marshal(jsonObject{"type": t.Type, "element-id": t.ElementID, "element": t.Element, "element-required": false})
	case "map":
		return json.Marshal(jsonObject{"type": t.Type, "key-id": t.KeyID, "key": "string", "value-id": t.ValueID, "value": t.Value, "value-required": false})
	}
	return json.Marshal(t.Type)
}

func (t *dataType) id() int { return t.SchemaID }

func (t *dataType) asSchema(id int) jsonObject {
	return jsonObject{"type": "struct", "schema-id": id, "fields": t.Fields}
}

// walk visits every column at any depth, including list elements and map keys and values.
func (t *dataType) walk(prefix string, visit func(path string, c *column)) {
	if t == nil {
		return
	}
	children := t.Fields
	if t.Element != nil {
		children = []column{{ID: t.ElementID, Name: "element", Type: *t.Element}}
	} else if t.Value != nil {
		children = []column{{ID: t.KeyID, Name: "key"}, {ID: t.ValueID, Name: "value", Type: *t.Value}}
	}
	for _, c := range children {
		visit(prefix+c.Name, &c)
		c.Type.walk(prefix+c.Name+".", visit)
	}
}

// structs returns pointers to the structs at any depth, for the caller to modify.
func (t *dataType) structs() (all []*dataType) {
	if t == nil {
		return nil
	}
	if t.Type == "struct" {
		all = append(all, t)
	}
	for i := range t.Fields {
		all = append(all, t.Fields[i].Type.structs()...)
	}
	return slices.Concat(all, t.Element.structs(), t.Value.structs())
}

// firstSchema returns the schema of new tables and views.
func firstSchema(nested bool) *dataType {
	schema := structOf(1, "id")
	if nested {
		schema.Fields = append(schema.Fields, column{ID: 2, Name: "s", Type: *structOf(3, "a")},
			column{ID: 4, Name: "l", Type: dataType{Type: "list", ElementID: 5, Element: structOf(6, "b")}})
	}
	return schema
}

// evolve returns a commit that replaces the schema with a copy in which modify has changed one
// struct. It returns nil if modify returns false.
func evolve(t *entry, s step, modify func(within *dataType) bool) *commit {
	m, schema := &t.Metadata, &dataType{}
	if json.Unmarshal(rest.EncodeJSON(m.schema(m.SchemaID)), schema) != nil || schema.Type != "struct" || !modify(pick(s, schema.structs()...)) {
		return nil
	}
	last := m.LastColumn
	schema.walk("", func(_ string, c *column) { last = max(last, c.ID) })
	return &commit{
		requirements: []jsonObject{{"type": "assert-last-assigned-field-id", "last-assigned-field-id": m.LastColumn}},
		updates: []jsonObject{
			{"action": "add-schema", "schema": schema.asSchema(nextID(m.Schemas)), "last-column-id": last},
			{"action": "set-current-schema", "schema-id": lastAdded},
		},
		apply: func(f facts) {
			f.setColumns(schema)
			f["last-column-id"] = strconv.Itoa(last)
		},
	}
}

// addedPrefix is the name prefix of added columns. Only those are renamed and dropped, because
// partition specs use the others.
const addedPrefix = "c"

func isAdded(c column) bool { return strings.HasPrefix(c.Name, addedPrefix) }

func addColumn(t *entry, s step) *commit {
	id := t.Metadata.LastColumn + 1
	types := []dataType{long, *structOf(id+1, "a"), {Type: "list", ElementID: id + 1, Element: &long}, {Type: "map", KeyID: id + 1, ValueID: id + 2, Value: structOf(id+3, "a")}}
	return evolve(t, s, func(within *dataType) bool {
		within.Fields = append(within.Fields, column{ID: id, Name: fmt.Sprint(addedPrefix, s.id), Type: types[s.id%len(types)]})
		return true
	})
}

func renameColumn(t *entry, s step) *commit {
	return evolve(t, s, func(within *dataType) bool {
		i := slices.IndexFunc(within.Fields, isAdded)
		if i >= 0 {
			within.Fields[i].Name = fmt.Sprint(addedPrefix, s.id)
		}
		return i >= 0
	})
}

func dropColumn(t *entry, s step) *commit {
	c := evolve(t, s, func(within *dataType) bool {
		before := len(within.Fields)
		within.Fields = slices.DeleteFunc(within.Fields, isAdded)
		return len(within.Fields) < before
	})
	if c != nil {
		// The result may equal an earlier schema, and the Apache library then rejects ID -1.
		c.optional = true
	}
	return c
}

func useEarlierSchema(t *entry, s step) *commit {
	return withOther(s, t.Metadata.Schemas, t.Metadata.SchemaID, func(schema *dataType) *commit {
		return &commit{
			updates: []jsonObject{{"action": "set-current-schema", "schema-id": schema.SchemaID}}, optional: true,
			apply: func(f facts) { f.setColumns(schema) },
		}
	})
}

// repeatSchema adds a schema that the table already has. Its highest column ID may be below
// last-column-id, which must not decrease.
func repeatSchema(t *entry, s step) *commit {
	return withOther(s, t.Metadata.Schemas, t.Metadata.SchemaID, func(schema *dataType) *commit {
		return &commit{updates: []jsonObject{{"action": "add-schema", "schema": schema.asSchema(nextID(t.Metadata.Schemas))}}, optional: true, apply: func(facts) {}}
	})
}

// removeSchema may be rejected if the table has snapshots, since they could use the schema.
func removeSchema(t *entry, s step) *commit {
	return withOther(s, t.Metadata.Schemas, t.Metadata.SchemaID, func(schema *dataType) *commit {
		return &commit{
			updates:  []jsonObject{{"action": "remove-schemas", "schema-ids": []int{schema.SchemaID}}},
			optional: len(t.Metadata.Snapshots) > 0, apply: func(facts) {},
		}
	})
}
