package tables

import (
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
	"github.com/onceberg/onceberg/internal/metadata/schemas"
)

// schema returns the current schema.
func (s *state) schema() (*schemas.Schema, error) {
	if !s.Schemas.Has(s.currentSchema) {
		return nil, fault.New(fault.Invalid, "Table has no current schema")
	}
	return s.schemaByID(s.currentSchema)
}

func (s *state) schemaByID(id int) (_ *schemas.Schema, err error) {
	if s.parsed[id] == nil {
		s.parsed[id], err = schemas.ParseStored(s.Schemas.Find(id))
	}
	return s.parsed[id], err
}

// addSchema adds a schema. The client chooses the IDs of its columns.
func (s *state) addSchema(text rawjson.Value) error {
	schema, err := schemas.Parse(text)
	if err == nil {
		err = schema.CheckFormatVersion(s.version)
	}
	if err != nil {
		return err
	}
	if err := s.checkDroppedColumns(schema); err != nil {
		return err
	}
	id, isNew, err := s.AddCheckedSchema(schema.Text())
	if isNew {
		s.parsed[id] = schema
		s.lastColumn = max(s.lastColumn, schema.HighestFieldID())
	}
	return err
}

func (s *state) setCurrentSchema(id int) error {
	id, err := s.ResolveID(s.Schemas, id, "schema")
	if err != nil {
		return err
	}
	if id == s.currentSchema {
		return nil
	}
	if !s.Schemas.Has(id) {
		return fault.New(fault.IllegalArgument, "Cannot set current schema to unknown schema: %d", id)
	}
	s.setCurrentID(&s.currentSchema, id)
	return s.checkAllSpecs((*spec).checkNames)
}
