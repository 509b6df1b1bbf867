package tables

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/onceberg/onceberg/internal/metadata"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
	"github.com/onceberg/onceberg/internal/metadata/schemas"
)

// PyIceberg, DuckDB and iceberg-go number a new column from the last-column-id that they loaded,
// but assert only the current schema's ID. That requirement holds again once another writer has
// added and dropped a column, and the new column would then show the dropped column's values.

// columnCheck detects added schemas that reuse the ID of a dropped column. The zero value accepts
// every schema.
type columnCheck struct {
	// base is the current schema before the commit.
	base   *schemas.Schema
	baseID int
	// lastColumn is the highest column ID before the commit. storedLastColumn is the value in the
	// file, which may be lower, and from which a client that reads the file numbers its columns.
	lastColumn, storedLastColumn int
	// assertsSchema is true if the commit requires that base is the current schema.
	assertsSchema bool
	addsSnapshots bool
}

// newColumnCheck returns the check for applying c to s.
func newColumnCheck(c *Commit, s *state) columnCheck {
	if s.New || !c.hasUpdate("add-schema") || c.hasRequirement("assert-last-assigned-field-id") {
		return columnCheck{}
	}
	base, err := s.schema()
	if err != nil { // the commit may be repairing that schema
		return columnCheck{}
	}
	return columnCheck{
		base: base, baseID: s.currentSchema, lastColumn: s.lastColumn, storedLastColumn: s.lastColumn - s.uncountedColumns,
		assertsSchema: c.hasRequirement("assert-current-schema-id"), addsSnapshots: c.AddsSnapshots(),
	}
}

// checkDroppedColumns returns an error if a schema that the commit is about to add has the ID of a
// dropped column, unless the client means to restore that column.
func (s *state) checkDroppedColumns(added *schemas.Schema) error {
	check := s.columns
	if check.base == nil {
		return nil
	}
	proposed, _ := rawjson.AsInt32(rawjson.Member(added.Text(), "schema-id"))
	// A client that numbers its schema after the current one, but with an ID that is in use, hasn't
	// seen the later schemas. Even a dropped column's name and type are then a coincidence.
	isStale := check.assertsSchema && check.baseID < proposed && proposed <= s.highestSchemaID()

	for _, column := range added.Columns() {
		isUsed := column.ID > 0 && column.ID <= check.lastColumn
		isCounted := column.ID <= check.storedLastColumn
		old := check.base.Column(column.ID)
		isKept := old != nil && (isCounted || !column.Replaces(old))
		if !isUsed || isKept {
			continue
		}
		if isRestored := isCounted && !isStale && s.hasColumn(column.ID, column.IsSame); isRestored {
			continue
		}
		reused := &reusedIDError{schema: added, proposed: proposed, column: column}
		if !check.addsSnapshots && reused.evidenceIn(&s.content) == Present {
			return fault.New(fault.StateUnknown,
				"Column %s was added, possibly by an earlier attempt of this commit, and then dropped; "+
					"reload the table to add it again", column.Name)
		}
		return requirementFailed("last assigned field id changed: %w", reused)
	}
	return nil
}

func (c *content) highestSchemaID() int {
	highest := 0
	for _, item := range c.Schemas.Items() {
		highest = max(highest, item.ID)
	}
	return highest
}

// hasColumn reports whether any schema has a column with the given ID for which matches returns
// true.
func (s *state) hasColumn(id int, matches func(*schemas.Column) bool) bool {
	return slices.ContainsFunc(s.Schemas.Items(), func(item metadata.Item[int]) bool {
		if !mayHaveColumn(item.Text, id) {
			return false
		}
		schema, err := s.schemaByID(item.ID)
		return err == nil && schema.Column(id) != nil && matches(schema.Column(id))
	})
}

// mayHaveColumn rules out most schemas without parsing them. A search of the metadata log visits
// every schema of every version, while the table is locked.
func mayHaveColumn(schema rawjson.Value, id int) bool {
	return bytes.Contains(schema, rawjson.OfInt(id))
}

// reusedIDError is the cause of a conflict between a new column and a dropped one.
type reusedIDError struct {
	schema *schemas.Schema
	// proposed is the ID that the client gave to the schema, or 0.
	proposed int
	column   *schemas.Column
}

func (e *reusedIDError) Error() string {
	return fmt.Sprintf("column %s has the id %d of a dropped column; reload the table and retry", e.column.Name, e.column.ID)
}

// evidenceIn looks for the rejected schema in a version of the table. The commit itself may have
// added the dropped column, and its schema may have expired since.
func (e *reusedIDError) evidenceIn(version *content) Evidence {
	if version.lastColumn-version.uncountedColumns < e.schema.HighestFieldID() {
		return Predates
	}
	s := stateOf(*version)
	s.Schemas = version.Schemas.Clone() // other requests may share version, and lookups build an index
	later := 0
	for _, item := range s.Schemas.Items() {
		if mayHaveColumn(item.Text, e.column.ID) && schemas.IsCopyOf(e.schema.Text(), item.Text) {
			return Present
		}
		if item.ID >= e.proposed {
			later++
		}
	}
	hasAllLaterSchemas := later > s.highestSchemaID()-e.proposed
	if hasAllLaterSchemas && s.hasColumn(e.column.ID, func(*schemas.Column) bool { return true }) {
		return Absent // one of the other schemas introduced the ID
	}
	return Inconclusive
}

// RejectedWith returns the commit to look for in the table's history after [Commit.Apply] returned
// err. A commit without snapshots normally leaves no evidence, but a reused column ID shows that
// some commit added that column.
func (c *Commit) RejectedWith(err error) *Commit {
	reused, ok := errors.AsType[*reusedIDError](err)
	if !ok || c.AddsSnapshots() {
		return c
	}
	return &Commit{parsed: c.parsed, reused: reused}
}
