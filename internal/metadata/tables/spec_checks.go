package tables

import (
	"errors"
	"fmt"

	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
	"github.com/onceberg/onceberg/internal/metadata/schemas"
)

// checkFields returns an error if Java can't read the spec, whatever the schema.
func (s *spec) checkFields() error {
	names := map[string]bool{}
	for _, field := range s.fields {
		switch {
		case field.Name == "" || names[field.Name]:
			return fault.New(fault.Invalid, "Invalid partition spec: the name %q is empty or not unique", field.Name)
		case field.object.Get("source-id") == nil:
			return fault.New(fault.Invalid, "Invalid partition spec: field %s has no source-id", field.Name)
		}
		names[field.Name] = true
	}
	return nil
}

// checkAsNewSpec returns an error if iceberg-go cannot read the spec.
func (s *spec) checkAsNewSpec() error {
	if text := s.object.Get("spec-id"); text != nil {
		if id, err := rawjson.AsInt64(text); err != nil || id < 0 {
			return fmt.Errorf("spec-id must be 0 or a positive integer, got %.40s", text)
		}
	}
	ids, names, sources := map[int]bool{}, map[string]bool{}, map[string]bool{}
	for _, field := range s.fields {
		switch err := checkNewSource(field.object, field.sourceID(), field.Transform); {
		case err != nil:
			return fmt.Errorf("field %s: %w", field.Name, err)
		case names[field.Name]:
			return fmt.Errorf("duplicate partition name: %s", field.Name)
		case sources[field.sourceKey()] && field.Transform != schemas.Void:
			return fmt.Errorf("redundant partition field %s: another field has the same source and transform", field.Name)
		case ids[field.ID] && field.ID != 0:
			return fmt.Errorf("duplicate field ID %d", field.ID)
		}
		ids[field.ID], names[field.Name], sources[field.sourceKey()] = true, true, true
	}
	return nil
}

// checkNewSource returns an error if iceberg-go can't read the source or transform of a partition
// or sort field.
func checkNewSource(field *rawjson.Object, source int, transform schemas.Transform) error {
	switch {
	case field.Has("source-id") && field.Has("source-ids"):
		return errors.New("expected either source-id or source-ids, got both")
	case source < 0:
		return fmt.Errorf("source-id must not be negative, got %d", source)
	case transform == "":
		return errors.New("transform must not be empty")
	}
	return nil
}

// checkAllSpecs checks every spec against the current schema, because Java binds even old specs to
// that schema when it loads the table.
func (s *state) checkAllSpecs(check func(*spec, *schemas.Schema) error) error {
	schema, err := s.schema()
	if err != nil {
		return err
	}
	for _, item := range s.specs.Items() {
		parsed := s.parsedSpecs[item.ID]
		if parsed == nil {
			if parsed, err = parseSpec(item.Text); err != nil {
				return err
			}
			s.parsedSpecs[item.ID] = parsed
		}
		if err := check(parsed, schema); err != nil {
			return err
		}
	}
	return nil
}

// checkNames returns an error if a field has the name of a column that is not its source.
func (s *spec) checkNames(schema *schemas.Schema) error {
	for _, field := range s.fields {
		column := schema.ColumnByName(field.Name)
		if column != nil && column.ID != field.sourceID() && schema.Column(field.sourceID()) != nil {
			return fault.New(fault.IllegalArgument,
				"Cannot create identity partition sourced from different field in schema: %s", field.Name)
		}
	}
	return nil
}

// checkAsOldSpec returns an error if the spec would stop Java from loading a table with this
// schema, even when it isn't the default spec. An old spec's source columns may be missing.
func (s *spec) checkAsOldSpec(schema *schemas.Schema) error {
	for _, field := range s.fields {
		column := schema.Column(field.sourceID())
		if column == nil || field.Transform.CanTransform(column.Type) {
			continue
		}
		if !column.Type.IsNested() || field.Transform != schemas.Identity {
			return fault.New(fault.Invalid, "Invalid source type %s for transform: %s, in partition field %s",
				column.Type, field.Transform, field.Name)
		}
	}
	return s.checkNames(schema)
}

// checkSchema returns an error if the spec can't be used to partition data with this schema.
func (s *spec) checkSchema(schema *schemas.Schema) error {
	if err := s.checkNames(schema); err != nil {
		return err
	}
	for _, field := range s.fields {
		if field.Transform == schemas.Void {
			continue // the field was dropped, and its column may not exist
		}
		for _, source := range field.SourceIDs {
			if err := field.checkSource(schema.Column(source)); err != nil {
				return err
			}
		}
	}
	return nil
}

func (f *specField) checkSource(column *schemas.Column) error {
	if column == nil {
		return fault.New(fault.Invalid, "Cannot find source column for partition field: %d: %s: %s(%d)", f.ID, f.Name, f.Transform, f.sourceID())
	}
	if !column.Type.IsPrimitive() {
		return fault.New(fault.Invalid, "Cannot partition by non-primitive source field: %s", column.Type)
	}
	if !f.Transform.CanTransform(column.Type) {
		return fault.New(fault.Invalid, "Invalid source type %s for transform: %s", column.Type, f.Transform)
	}
	for parent := column.Parent; parent != nil; parent = parent.Parent {
		if parent.Type.Kind != schemas.Struct {
			return fault.New(fault.Invalid, "Invalid partition field parent: %s", parent.Type)
		}
	}
	return nil
}
