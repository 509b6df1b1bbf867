// Package schemas validates, compares and assigns IDs to table and view schemas. Start with
// [Parse].
//
// Schemas are kept as raw JSON, because their fields can have properties that only newer engines
// know, and default values too large for a float64. A new schema must be readable by both Iceberg's
// Java library and iceberg-go.
package schemas

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
)

const (
	// NewestVersion is the newest format version that the engine supports.
	NewestVersion = 3
	// maxNames limits the total length of all columns' full names, in bytes. A full name includes
	// the parents' names, so a long name counts once for every column nested under it.
	maxNames = 16 << 20
	// rowIDColumn and lastUpdatedColumn are the IDs of the columns that row lineage adds to data
	// files.
	rowIDColumn, lastUpdatedColumn = 2147483540, 2147483539
)

// Schema is a parsed schema with an index of its columns.
type Schema struct {
	ID                 int
	Fields             []Field
	IdentifierFieldIDs []int

	columns map[int]*Column
	// names indexes the columns by full name, and by short names that omit "element" and "value"
	// before a struct's fields.
	names map[string]*Column
	// shadowed holds the columns whose short name refers to another column in names.
	shadowed       map[string]*Column
	text           rawjson.Value
	invalidDefault error
}

// Parse parses a new schema and validates it against the table spec and the additional rules that
// some Iceberg libraries enforce. The caller should store [Schema.Text].
func Parse(text rawjson.Value) (*Schema, error) {
	s, err := (&decoder{isNew: true}).readSchema(withFloatDefaults(rawjson.WithoutNulls(text)))
	if err != nil {
		return nil, err
	}
	if s.invalidDefault != nil {
		return nil, s.invalidDefault
	}
	for _, column := range s.Columns() {
		switch {
		case column.ID < 0:
			return nil, fault.New(fault.Invalid, "Invalid schema: field %s has id %d", column.Name, column.ID)
		case column.Name == "":
			return nil, fault.New(fault.Invalid, "Invalid schema: field %d has an empty name", column.ID)
		}
	}
	return s, nil
}

// CheckStored returns an error if Java cannot read a schema in a metadata file.
func CheckStored(text rawjson.Value) error {
	s, err := ParseStored(text)
	if err != nil {
		return err
	}
	return s.invalidDefault
}

// ParseStored parses a schema from a metadata file. It accepts invalid default values, so that a
// table that has one can still be used and repaired.
func ParseStored(text rawjson.Value) (*Schema, error) { return new(decoder).readSchema(text) }

func (d *decoder) readSchema(text rawjson.Value) (*Schema, error) {
	invalid := func(err error) error { return fault.New(fault.Invalid, "Invalid schema: %w", err) }
	object, err := rawjson.SplitObject(text)
	if err != nil {
		return nil, invalid(err)
	}
	d.checkNames(text, "type", "fields", "schema-id", "identifier-field-ids")
	kind := requiredProperty(d, object, "type", rawjson.AsString)
	fields := requiredProperty(d, object, "fields", rawjson.ArrayOf(d.readField))
	id := optionalProperty(d, object, "schema-id", rawjson.AsInt32)
	identifiers := optionalProperty(d, object, "identifier-field-ids", rawjson.ArrayOf(rawjson.AsInt32))
	switch {
	case d.err != nil:
		return nil, invalid(d.err)
	case kind != "struct":
		return nil, invalid(fmt.Errorf("type must be struct, got %q", kind))
	case lengthOfNames(fields, 0) > maxNames:
		return nil, invalid(fmt.Errorf("the combined length of all full column names exceeds %d bytes", maxNames))
	}
	s := &Schema{
		columns: map[int]*Column{}, names: map[string]*Column{}, shadowed: map[string]*Column{},
		text: text, invalidDefault: d.invalidDefault,
	}
	if err := s.addColumns(fields, nil, ""); err != nil {
		return nil, invalid(err)
	}
	s.addShortNames(fields, "", false)
	s.ID, s.Fields, s.IdentifierFieldIDs = id, fields, identifiers
	for _, id := range identifiers {
		if err := s.checkIdentifierField(id); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// Text returns the schema as JSON.
func (s *Schema) Text() rawjson.Value { return s.text }

// checkIdentifierField returns an error if a column cannot be an identifier field.
func (s *Schema) checkIdentifierField(id int) error {
	column := s.Column(id)
	if column == nil {
		return fault.New(fault.IllegalArgument, "Cannot add fieldId %d as an identifier field: field does not exist", id)
	}
	reason := ""
	switch {
	case column.Type.Is(Float, Double):
		reason = "must not be float or double field"
	case !column.Type.IsPrimitive():
		reason = "not a primitive type field"
	case !column.Required:
		reason = "not a required field"
	}
	for parent := column.Parent; parent != nil && reason == ""; parent = parent.Parent {
		if parent.Type.Kind != Struct {
			reason = "must not be nested in " + parent.Name
		} else if !parent.Required {
			reason = "must not be nested in an optional field " + parent.Name
		}
	}
	if reason != "" {
		return fault.New(fault.IllegalArgument, "Cannot add field %s as an identifier field: %s", column.Name, reason)
	}
	return nil
}

// CheckFormatVersion returns an error if the schema isn't valid in the given format version. The
// error lists every type and initial default that needs a newer version.
func (s *Schema) CheckFormatVersion(version int) error {
	const firstVersion = 3 // introduced every type and default that version 1 lacks
	var problems []string
	for _, column := range s.Columns() {
		if version >= firstVersion {
			break
		}
		name := column.fullName
		if column.Type.Is(TimestampNs, TimestampTzNs, Variant, Unknown, Geometry, Geography) {
			problems = append(problems, fmt.Sprintf("Invalid type for %s: %s is not supported until v%d", name, column.Type, firstVersion))
		}
		if column.InitialDefault != nil {
			problems = append(problems, fmt.Sprintf("Invalid initial default for %s: non-null default (%v) is not supported until v%d",
				name, formatDefault(column.InitialDefault), firstVersion))
		}
	}
	if len(problems) > 0 {
		return fault.New(fault.Invalid, "Invalid schema for v%d:\n- %s", version, strings.Join(problems, "\n- "))
	}
	if column := cmp.Or(s.Column(rowIDColumn), s.Column(lastUpdatedColumn)); column != nil {
		return fault.New(fault.Invalid, "Invalid schema: field %s has the reserved id %d", column.fullName, column.ID)
	}
	return nil
}

// EqualityKey returns a key that is identical for equivalent schemas. It ignores the schema ID, the
// order of identifier fields, and spaces in type names.
func EqualityKey(text rawjson.Value) (string, error) { return keyWithout(text) }

// IsCopyOf reports whether a schema that a client sent is its copy of a stored one. DuckDB's copies
// lack the column comments.
func IsCopyOf(sent, stored rawjson.Value) bool {
	key, err := EqualityKey(sent)
	whole, _ := EqualityKey(stored)
	bare, _ := keyWithout(stored, "doc")
	return err == nil && (key == whole || key == bare)
}

// keyWithout returns the equality key of a schema without the ignored fields, at any depth.
func keyWithout(text rawjson.Value, ignored ...string) (string, error) {
	decoded, err := rawjson.Decode(text)
	if err != nil {
		return "", fault.New(fault.Invalid, "Invalid schema: %w", err)
	}
	normalize(decoded, ignored)
	if schema, ok := decoded.(map[string]any); ok {
		delete(schema, "schema-id")
		var identifiers []string
		ids, _ := schema["identifier-field-ids"].([]any)
		for _, id := range ids {
			identifiers = append(identifiers, fmt.Sprint(id))
		}
		slices.Sort(identifiers)
		schema["identifier-field-ids"] = slices.Compact(identifiers)
	}
	key, err := json.Marshal(decoded)
	return string(key), err
}

// normalize deletes the ignored fields and strips spaces from type names such as "decimal(9, 2)",
// leaving default values untouched.
func normalize(decoded any, ignored []string) {
	switch decoded := decoded.(type) {
	case map[string]any:
		for _, name := range ignored {
			delete(decoded, name)
		}
		for _, property := range []string{"type", "element", "key", "value"} {
			if name, ok := decoded[property].(string); ok {
				decoded[property] = strings.ReplaceAll(name, " ", "")
			} else {
				normalize(decoded[property], ignored)
			}
		}
		normalize(decoded["fields"], ignored)
	case []any:
		for _, element := range decoded {
			normalize(element, ignored)
		}
	}
}
