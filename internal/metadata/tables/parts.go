package tables

import (
	"slices"

	"github.com/onceberg/onceberg/internal/metadata"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
	"github.com/onceberg/onceberg/internal/metadata/schemas"
)

// Parts gives access to individual parts of a table's metadata, for planning a scan or purging
// files. It decodes only what is used, and is not safe for concurrent use.
type Parts struct {
	*metadata.State
	Snapshots *metadata.List[int64]
	state     *state
}

// Parts returns the parts of the table.
func (t *Table) Parts() (*Parts, error) {
	s, err := readTable(t)
	if err != nil {
		return nil, err
	}
	return &Parts{&s.State, s.snapshots, s}, nil
}

// CurrentSchema returns the current schema.
func (p *Parts) CurrentSchema() (*schemas.Schema, error) { return p.state.schema() }

// CurrentSnapshotID returns the snapshot that main points to. ok is false for an empty table.
func (p *Parts) CurrentSnapshotID() (id int64, ok bool) {
	return p.state.currentSnapshot, p.state.currentSnapshot != noSnapshot
}

// PartitionFields returns the fields of a partition spec.
func (p *Parts) PartitionFields(specID int) ([]PartitionField, error) {
	parsed, err := parseSpec(p.state.specs.Find(specID))
	if err != nil {
		return nil, err
	}
	fields := make([]PartitionField, len(parsed.fields))
	for i, field := range parsed.fields {
		fields[i] = field.PartitionField
		if field.object.Get("field-id") == nil {
			fields[i].ID = firstPartitionField + i
		}
	}
	return fields, nil
}

// AuxiliaryFiles returns the locations of the earlier metadata files and of the statistics files.
func (p *Parts) AuxiliaryFiles() []string {
	var locations []string
	for _, previous := range p.state.metadataLog.Items() {
		locations = append(locations, previous.ID)
	}
	return append(locations, p.StatisticsFiles()...)
}

// StatisticsFiles returns the locations of the table and partition statistics files.
func (p *Parts) StatisticsFiles() []string {
	var locations []string
	for _, file := range slices.Concat(p.state.statistics.Items(), p.state.partitionStatistics.Items()) {
		if path, err := rawjson.AsString(rawjson.Member(file.Text, "statistics-path")); err == nil {
			locations = append(locations, path)
		}
	}
	return locations
}
