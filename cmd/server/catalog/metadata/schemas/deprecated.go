// Package schemas forwards to the schemas of the library's metadata engine, and converts them to
// iceberg-go's types.
//
// Deprecated: Use package [github.com/onceberg/onceberg/metadata].
package schemas

import (
	"github.com/apache/iceberg-go"

	"github.com/onceberg/onceberg/cmd/server/catalog/internal/icebergtypes"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
	"github.com/onceberg/onceberg/internal/metadata/schemas"
)

// NewIDs maps a request's column IDs to the newly assigned ones, which run from 1 to len(NewIDs).
type NewIDs = schemas.NewIDs

// AssignIDs assigns new IDs to all columns of a new table.
func AssignIDs(text rawjson.Value) (rawjson.Value, NewIDs, error) { return schemas.AssignIDs(text) }

// CheckStored returns an error if Java cannot read a schema in a metadata file.
func CheckStored(text rawjson.Value) error { return schemas.CheckStored(text) }

// EqualityKey returns a string that is the same for equal schemas.
func EqualityKey(text rawjson.Value) (string, error) { return schemas.EqualityKey(text) }

// NewestVersion is the newest format version that the engine supports.
const NewestVersion = schemas.NewestVersion

// Schema is a parsed schema with an index of its columns.
type Schema struct {
	*iceberg.Schema
	parsed  *schemas.Schema
	columns map[*schemas.Column]*Column
}

// Column is a field of a schema or of a nested type.
type Column struct {
	iceberg.NestedField
	// Parent is the column that contains this column, or nil.
	Parent *Column
}

// Parse parses and checks a new schema.
func Parse(text rawjson.Value) (*Schema, error) { return convert(schemas.Parse(text)) }

// ParseStored parses a schema in a metadata file.
func ParseStored(text rawjson.Value) (*Schema, error) { return convert(schemas.ParseStored(text)) }

func convert(parsed *schemas.Schema, err error) (*Schema, error) {
	if err != nil {
		return nil, err
	}
	s := &Schema{icebergtypes.Schema(parsed), parsed, map[*schemas.Column]*Column{}}
	s.addColumns(s.Fields(), nil)
	return s, nil
}

func (s *Schema) addColumns(fields []iceberg.NestedField, parent *Column) {
	for _, field := range fields {
		column := &Column{field, parent}
		s.columns[s.parsed.Column(field.ID)] = column
		if nested, ok := field.Type.(iceberg.NestedType); ok {
			s.addColumns(nested.Fields(), column)
		}
	}
}

// Column returns the column with an ID, or nil.
func (s *Schema) Column(id int) *Column { return s.columns[s.parsed.Column(id)] }

// ColumnByName returns the column with a name such as "address.city", or nil.
func (s *Schema) ColumnByName(name string) *Column { return s.columns[s.parsed.ColumnByName(name)] }

// HighestFieldID returns the highest ID of all columns, or 0.
func (s *Schema) HighestFieldID() int { return s.parsed.HighestFieldID() }

// Text returns the schema as JSON.
func (s *Schema) Text() rawjson.Value { return s.parsed.Text() }

// CheckFormatVersion returns an error if the schema isn't valid in the given format version.
func (s *Schema) CheckFormatVersion(version int) error { return s.parsed.CheckFormatVersion(version) }
