package tables

import (
	"fmt"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"
	"github.com/google/uuid"

	"github.com/onceberg/onceberg/cmd/server/catalog/metadata"
	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/rawjson"
)

// ScanMetadata has the parts of a table that the planning of a scan needs, with the methods of [table.Metadata]. Unlike
// [Table.Iceberg], it exists for every table that Java can read, and it decodes only the snapshots and schemas that the
// scan uses. It is not safe for concurrent use.
type ScanMetadata struct {
	state  *state
	schema *iceberg.Schema
}

// ScanMetadata returns the metadata for planning a scan.
func (t *Table) ScanMetadata() (*ScanMetadata, error) {
	s, err := readTable(t)
	if err != nil {
		return nil, err
	}
	schema, err := s.schema()
	if err != nil {
		return nil, metadata.FileError(t.MetadataLocation, err)
	}
	if s.currentSnapshot != noSnapshot && !s.snapshots.Has(s.currentSnapshot) {
		return nil, metadata.FileError(t.MetadataLocation, fmt.Errorf("the current snapshot %d does not exist", s.currentSnapshot))
	}
	return &ScanMetadata{s, schema.Schema}, nil
}

// TableUUID returns the UUID of the table. It is zero if the table has no valid UUID.
func (m *ScanMetadata) TableUUID() uuid.UUID {
	id, _ := uuid.Parse(m.state.UUID)
	return id
}

// Location returns the base location of the table.
func (m *ScanMetadata) Location() string { return m.state.Location }

// CurrentSchema returns the current schema.
func (m *ScanMetadata) CurrentSchema() *iceberg.Schema { return m.schema }

// Schemas decodes all valid schemas.
func (m *ScanMetadata) Schemas() []*iceberg.Schema {
	var all []*iceberg.Schema
	for _, item := range m.state.Schemas.Items() {
		if schema, err := m.state.schemaByID(item.ID); err == nil {
			all = append(all, schema.Schema)
		}
	}
	return all
}

// PartitionSpecByID returns a partition spec, or nil.
func (m *ScanMetadata) PartitionSpecByID(id int) *iceberg.PartitionSpec {
	parsed, err := parseSpec(m.state.specs.Find(id))
	if err != nil {
		return nil
	}
	fields := make([]iceberg.PartitionField, len(parsed.fields))
	for i, field := range parsed.fields {
		fields[i] = field.PartitionField
		fields[i].FieldID = field.id
		if field.object.Get("field-id") == nil {
			fields[i].FieldID = firstPartitionField + i
		}
	}
	return new(iceberg.NewPartitionSpecID(id, fields...))
}

// CurrentSnapshot returns the snapshot of main, or nil.
func (m *ScanMetadata) CurrentSnapshot() *table.Snapshot {
	if m.state.currentSnapshot == noSnapshot {
		return nil
	}
	return m.SnapshotByID(m.state.currentSnapshot)
}

// SnapshotByID returns a snapshot with its parent, schema, operation and manifests, or nil.
func (m *ScanMetadata) SnapshotByID(id int64) *table.Snapshot {
	text := m.state.snapshots.Find(id)
	if text == nil {
		return nil
	}
	r := metadata.NewReader("snapshot", text) // the members were checked when the snapshot was stored
	operation, _ := rawjson.AsString(rawjson.Member(r.Object.Get("summary"), "operation"))
	return &table.Snapshot{
		SnapshotID:        id,
		ParentSnapshotID:  metadata.ReadOptional(r, "parent-snapshot-id", rawjson.AsInt64),
		SchemaID:          metadata.ReadOptional(r, "schema-id", rawjson.AsInt32),
		ManifestList:      metadata.ReadOr(r, "manifest-list", rawjson.AsString, ""),
		ManifestLocations: metadata.ReadOr(r, "manifests", rawjson.ArrayOf(rawjson.AsString), nil),
		Summary:           &table.Summary{Operation: table.Operation(operation)},
	}
}
