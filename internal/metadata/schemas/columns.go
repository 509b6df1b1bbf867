package schemas

import (
	"fmt"
	"maps"
	"math"
	"slices"
)

// Column is a field of a schema or of a nested struct, the element of a list, or the key or value
// of a map.
type Column struct {
	Field
	// Parent is the column that contains this column, or nil.
	Parent *Column
	// fullName includes the names of the parents.
	fullName string
	// position is the column's index in its parent.
	position int
}

// Column returns the column with the given ID, or nil.
func (s *Schema) Column(id int) *Column { return s.columns[id] }

// Columns returns all columns in the order of their IDs.
func (s *Schema) Columns() []*Column {
	return slices.SortedFunc(maps.Values(s.columns), func(a, b *Column) int { return a.ID - b.ID })
}

// Replaces reports whether this column looks like a new one that took old's ID: it has another
// parent, or another name along with another position or an incompatible type.
func (c *Column) Replaces(old *Column) bool {
	if c.Name == old.Name {
		return c.parentID() != old.parentID()
	}
	renamed := *old
	renamed.Name = c.Name
	return c.position != old.position || !c.IsSame(&renamed)
}

// IsSame reports whether other, which has this column's ID in another schema, has the same name and
// parent, and the same type or one that can be promoted to this column's.
func (c *Column) IsSame(other *Column) bool {
	if c.Name != other.Name || c.parentID() != other.parentID() {
		return false
	}
	from, to := other.Type, c.Type
	switch {
	case from.IsNested():
		return to.Is(from.Kind) // the fields are columns of their own
	case from.Is(Decimal) && to.Is(Decimal):
		return from.Scale == to.Scale && from.Size <= to.Size
	}
	return from.String() == to.String() || from.Is(Int) && to.Is(Long) || from.Is(Float) && to.Is(Double)
}

// parentID returns the ID of the column's parent, or -1.
func (c *Column) parentID() int {
	if c.Parent == nil {
		return -1
	}
	return c.Parent.ID
}

// ColumnByName returns the column with a name such as "address.city", or nil.
func (s *Schema) ColumnByName(name string) *Column { return s.names[name] }

// ColumnID returns the ID of the named column. Unlike ColumnByName, it rejects an ambiguous name.
func (s *Schema) ColumnID(name string) (int, error) {
	column := s.names[name]
	if column == nil {
		return 0, fmt.Errorf("no column named %q", name)
	}
	if other := s.shadowed[name]; other != nil {
		return 0, fmt.Errorf("column name %q is ambiguous: it matches %q (ID %d) and %q (ID %d)",
			name, column.fullName, column.ID, other.fullName, other.ID)
	}
	return column.ID, nil
}

// HighestFieldID returns the highest ID of all columns, or 0.
func (s *Schema) HighestFieldID() int {
	highest := 0
	for id := range s.columns {
		highest = max(highest, id)
	}
	return highest
}

// lengthOfNames returns the total length of the full names of fields and their nested columns.
// prefix is the length of the parent's full name, including the trailing dot.
func lengthOfNames(fields []Field, prefix int) (total int) {
	for _, field := range fields {
		name := prefix + len(field.Name)
		total += name + lengthOfNames(field.Type.Fields, name+len("."))
	}
	return total
}

// addColumns indexes fields and their nested columns. prefix is the parent's full name, including
// the trailing dot.
func (s *Schema) addColumns(fields []Field, parent *Column, prefix string) error {
	for position, field := range fields {
		name := prefix + field.Name
		column := &Column{field, parent, name, position}
		switch {
		case field.ID < math.MinInt32 || field.ID > math.MaxInt32:
			return fmt.Errorf("field %s has id %d", name, field.ID)
		case s.columns[field.ID] != nil:
			return fmt.Errorf("multiple fields for id %d: %s and %s", field.ID, s.columns[field.ID].Name, field.Name)
		case s.names[name] != nil:
			return fmt.Errorf("multiple fields for name %s: %d and %d", name, s.names[name].ID, field.ID)
		case field.Type.Kind == Unknown && field.Required:
			return fmt.Errorf("field %s has type unknown, so it must be optional", name)
		}
		s.columns[field.ID], s.names[name] = column, column
		if err := s.addColumns(field.Type.Fields, column, name+"."); err != nil {
			return err
		}
	}
	return nil
}

// addShortNames adds names such as "points.x" for "points.element.x". Full names take precedence.
func (s *Schema) addShortNames(fields []Field, prefix string, inListOrMap bool) {
	for _, field := range fields {
		name := prefix + field.Name
		if column := s.columns[field.ID]; s.names[name] == nil {
			s.names[name] = column
		} else if s.names[name] != column {
			s.shadowed[name] = column
		}
		isStruct := field.Type.Kind == Struct
		if inListOrMap && isStruct && field.Name != "key" {
			s.addShortNames(field.Type.Fields, prefix, false)
		} else {
			s.addShortNames(field.Type.Fields, name+".", !isStruct)
		}
	}
}
