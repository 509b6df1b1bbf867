package schemas

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/apache/iceberg-go"
)

// Column is a field of a schema or of a nested struct, the element of a list, or the key or value of a map.
type Column struct {
	iceberg.NestedField
	// Parent is the column that contains this column, or nil.
	Parent *Column
}

// Column returns the column with an ID, or nil.
func (s *Schema) Column(id int) *Column { return s.columns[id] }

func (s *Schema) sortedColumns() []*Column {
	return slices.SortedFunc(maps.Values(s.columns), func(a, b *Column) int { return a.ID - b.ID })
}

// ColumnByName returns the column with a name such as "address.city", or nil.
func (s *Schema) ColumnByName(name string) *Column { return s.names[name] }

// HighestFieldID returns the highest ID of all columns, or 0. iceberg-go's method returns 0 if a struct has no fields.
func (s *Schema) HighestFieldID() int {
	highest := 0
	for id := range s.columns {
		highest = max(highest, id)
	}
	return highest
}

func nestedFields(t iceberg.Type) []iceberg.NestedField {
	switch t := t.(type) {
	case *iceberg.StructType:
		return t.FieldList
	case *iceberg.ListType:
		return []iceberg.NestedField{t.ElementField()}
	case *iceberg.MapType:
		return []iceberg.NestedField{t.KeyField(), t.ValueField()}
	}
	return nil
}

// lengthOfNames returns the total length of the full names of the fields and all columns in them. prefix is the length of
// the parent's full name with the dot after it.
func lengthOfNames(fields []iceberg.NestedField, prefix int) (total int) {
	for _, field := range fields {
		name := prefix + len(field.Name)
		total += name + lengthOfNames(nestedFields(field.Type), name+len("."))
	}
	return total
}

// addColumns adds the fields, and all columns in them, to the indexes. prefix is the parent's full name with a dot.
func (s *Schema) addColumns(fields []iceberg.NestedField, parent *Column, prefix string) error {
	for _, field := range fields {
		column, name := &Column{field, parent}, prefix+field.Name
		_, isUnknown := field.Type.(iceberg.UnknownType)
		switch {
		case field.ID < math.MinInt32 || field.ID > math.MaxInt32:
			return fmt.Errorf("field %s has id %d", name, field.ID)
		case s.columns[field.ID] != nil:
			return fmt.Errorf("multiple fields for id %d: %s and %s", field.ID, s.columns[field.ID].Name, field.Name)
		case s.names[name] != nil:
			return fmt.Errorf("multiple fields for name %s: %d and %d", name, s.names[name].ID, field.ID)
		case isUnknown && field.Required:
			return fmt.Errorf("field %s has the type unknown and must be optional", name)
		}
		s.columns[field.ID], s.names[name] = column, column
		if err := s.addColumns(nestedFields(field.Type), column, name+"."); err != nil {
			return err
		}
	}
	return nil
}

// addShortNames adds names such as "points.x" for "points.element.x". Full names take precedence.
func (s *Schema) addShortNames(fields []iceberg.NestedField, prefix string, inListOrMap bool) {
	for _, field := range fields {
		name := prefix + field.Name
		if s.names[name] == nil {
			s.names[name] = s.columns[field.ID]
		}
		_, isStruct := field.Type.(*iceberg.StructType)
		if inListOrMap && isStruct && field.Name != "key" {
			s.addShortNames(nestedFields(field.Type), prefix, false)
		} else {
			s.addShortNames(nestedFields(field.Type), name+".", !isStruct)
		}
	}
}
