package icebergtypes

import (
	"fmt"
	"slices"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"
	"github.com/google/uuid"

	"github.com/onceberg/onceberg/internal/metadata"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
	"github.com/onceberg/onceberg/internal/metadata/schemas"
	"github.com/onceberg/onceberg/internal/metadata/tables"
)

// ScanMetadata provides the subset of [table.Metadata] that scan planning needs. Unlike
// iceberg-go's metadata, it works for every table that Java can read, and it decodes only the
// snapshots and schemas that the scan uses. It is not safe for concurrent use.
type ScanMetadata struct {
	parts  *tables.Parts
	schema *iceberg.Schema
	// schemas is nil until first use. It is a pointer to keep the struct comparable.
	schemas *[]*iceberg.Schema
}

// NewScanMetadata returns the metadata for planning a scan.
func NewScanMetadata(t *tables.Table) (*ScanMetadata, error) {
	parts, err := t.Parts()
	if err != nil {
		return nil, err
	}
	schema, err := parts.CurrentSchema()
	if err != nil {
		return nil, metadata.FileError(t.MetadataLocation, err)
	}
	if id, ok := parts.CurrentSnapshotID(); ok && !parts.Snapshots.Has(id) {
		return nil, metadata.FileError(t.MetadataLocation, fmt.Errorf("the current snapshot %d does not exist", id))
	}
	return &ScanMetadata{parts: parts, schema: Schema(schema)}, nil
}

// TableUUID returns the UUID of the table. It is zero if the table has no valid UUID.
func (m *ScanMetadata) TableUUID() uuid.UUID {
	id, _ := uuid.Parse(m.parts.UUID)
	return id
}

// Location returns the base location of the table.
func (m *ScanMetadata) Location() string { return m.parts.Location }

// CurrentSchema returns the current schema.
func (m *ScanMetadata) CurrentSchema() *iceberg.Schema { return m.schema }

// Schemas decodes all valid schemas.
func (m *ScanMetadata) Schemas() []*iceberg.Schema {
	if m.schemas == nil {
		m.schemas = new([]*iceberg.Schema)
		for _, item := range m.parts.Schemas.Items() {
			if schema, err := schemas.ParseStored(item.Text); err == nil {
				*m.schemas = append(*m.schemas, Schema(schema))
			}
		}
	}
	return slices.Clone(*m.schemas)
}

// SpecsText returns the JSON of the partition specs, so that callers can detect when another
// metadata file gives a spec ID a different meaning.
func (m *ScanMetadata) SpecsText() []byte {
	return slices.Concat(m.parts.Object.Get("partition-specs"), m.parts.Object.Get("partition-spec"))
}

// PartitionSpecByID returns a partition spec, or nil.
func (m *ScanMetadata) PartitionSpecByID(id int) *iceberg.PartitionSpec {
	parsed, err := m.parts.PartitionFields(id)
	if err != nil {
		return nil
	}
	fields := make([]iceberg.PartitionField, len(parsed))
	for i, field := range parsed {
		transform, err := iceberg.ParseTransform(string(field.Transform))
		if err != nil { // Java allows an empty name
			transform = iceberg.UnknownTransform{}
		}
		fields[i] = iceberg.PartitionField{FieldID: field.ID, Name: field.Name, SourceIDs: field.SourceIDs, Transform: transform}
	}
	return new(iceberg.NewPartitionSpecID(id, fields...))
}

// CurrentSnapshot returns the main branch's snapshot, or nil.
func (m *ScanMetadata) CurrentSnapshot() *table.Snapshot {
	if id, ok := m.parts.CurrentSnapshotID(); ok {
		return m.SnapshotByID(id)
	}
	return nil
}

// SnapshotByID returns a snapshot with its parent, schema, operation and manifests, or nil.
func (m *ScanMetadata) SnapshotByID(id int64) *table.Snapshot {
	text := m.parts.Snapshots.Find(id)
	if text == nil {
		return nil
	}
	r := metadata.NewReader("snapshot", text) // validated when the snapshot was stored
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
