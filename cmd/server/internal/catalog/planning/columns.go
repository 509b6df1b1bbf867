package planning

import (
	"fmt"
	"strings"

	"github.com/apache/iceberg-go"
)

// columns looks up a schema's columns by name.
type columns struct {
	schema     *iceberg.Schema
	ignoreCase bool
	// ids maps full column names to IDs. If ignoreCase is true, the names are lowercased, and one
	// that several columns share maps to ambiguous.
	ids map[string]int
	// comparable holds the columns whose predicates the planner evaluates, by ID.
	comparable map[int]*column
	// required is true for the IDs of required columns whose ancestors are all required too.
	required map[int]bool
}

// column is a column with one primitive value per row.
type column struct {
	iceberg.NestedField
	// nested is true for a field of a struct.
	nested bool
}

func (c *columns) addComparable(fields []iceberg.NestedField, nested, required bool) {
	for _, field := range fields {
		c.required[field.ID] = required && field.Required
		if parent, ok := field.Type.(*iceberg.StructType); ok {
			c.addComparable(parent.FieldList, true, c.required[field.ID])
		} else if isComparable(field.Type) {
			c.comparable[field.ID] = &column{field, nested}
		}
	}
}

// ambiguous is the ID for a name that several columns share.
const ambiguous = -1

func newColumns(schema *iceberg.Schema, ignoreCase bool) (*columns, error) {
	names, err := iceberg.IndexByName(schema)
	if err != nil {
		return nil, fmt.Errorf("index the columns of schema %d: %w", schema.ID, err)
	}
	c := &columns{schema, ignoreCase, names, map[int]*column{}, map[int]bool{}}
	c.addComparable(schema.Fields(), false, true)
	if ignoreCase {
		c.ids = make(map[string]int, len(names))
		for name, id := range names {
			name = strings.ToLower(name)
			if other, exists := c.ids[name]; exists && other != id {
				id = ambiguous
			}
			c.ids[name] = id
		}
	}
	return c, nil
}

// fullName returns a column's qualified name, such as "address.city".
func (c *columns) fullName(column *iceberg.NestedField) string {
	name, _ := c.schema.FindColumnName(column.ID)
	return name
}

func (c *columns) find(name string) (*iceberg.NestedField, error) {
	key := name
	if c.ignoreCase {
		key = strings.ToLower(name)
	}
	id, exists := c.ids[key]
	if exists && id == ambiguous {
		return nil, fmt.Errorf("column %q is ambiguous: it matches several columns whose names differ only in case", name)
	}
	column, _ := c.schema.FindFieldByID(id)
	if !exists {
		return nil, fmt.Errorf("column %q does not exist in schema %d", name, c.schema.ID)
	}
	return &column, nil
}
