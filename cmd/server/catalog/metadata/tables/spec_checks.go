package tables

import (
	"github.com/apache/iceberg-go"

	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/fault"
	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/schemas"
)

// checkFields returns an error if Java cannot read the spec with any schema.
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

// checkAllSpecs checks each spec against the current schema. Java also binds the old specs to this schema when it loads
// the table.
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
		if column != nil && column.ID != field.SourceID() && schema.Column(field.SourceID()) != nil {
			return fault.New(fault.IllegalArgument,
				"Cannot create identity partition sourced from different field in schema: %s", field.Name)
		}
	}
	return nil
}

// checkAsOldSpec returns an error if Java cannot load a table with the schema and the spec, even if the spec is not the
// default. The source columns of an old spec may be missing.
func (s *spec) checkAsOldSpec(schema *schemas.Schema) error {
	for _, field := range s.fields {
		column := schema.Column(field.SourceID())
		if column == nil || field.Transform.CanTransform(column.Type) {
			continue
		}
		if _, isNested := column.Type.(iceberg.NestedType); !isNested || field.Transform != (iceberg.IdentityTransform{}) {
			return fault.New(fault.Invalid, "Invalid source type %s for transform: %s, in partition field %s",
				column.Type, field.Transform, field.Name)
		}
	}
	return s.checkNames(schema)
}

// checkSchema returns an error if the spec cannot partition rows of a schema.
func (s *spec) checkSchema(schema *schemas.Schema) error {
	if err := s.checkNames(schema); err != nil {
		return err
	}
	for _, field := range s.fields {
		if _, void := field.Transform.(iceberg.VoidTransform); void {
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
		f.FieldID = f.id
		return fault.New(fault.Invalid, "Cannot find source column for partition field: %s", f.PartitionField.String())
	}
	if _, primitive := column.Type.(iceberg.PrimitiveType); !primitive {
		return fault.New(fault.Invalid, "Cannot partition by non-primitive source field: %s", column.Type)
	}
	if !f.Transform.CanTransform(column.Type) {
		return fault.New(fault.Invalid, "Invalid source type %s for transform: %s", column.Type, f.Transform)
	}
	for parent := column.Parent; parent != nil; parent = parent.Parent {
		if _, isStruct := parent.Type.(*iceberg.StructType); !isStruct {
			return fault.New(fault.Invalid, "Invalid partition field parent: %s", parent.Type)
		}
	}
	return nil
}
