package tables

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"

	"github.com/onceberg/onceberg/internal/metadata"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
	"github.com/onceberg/onceberg/internal/metadata/schemas"
	"github.com/onceberg/onceberg/internal/wire/jsonread"
)

// ParseFile parses and validates an existing metadata file. It accepts the files that Iceberg's Java
// library can read.
func ParseFile(metadataLocation string, text []byte) (*Table, error) {
	t := NewTable(metadataLocation, text)
	err := rawjson.Check(text)
	if err == nil {
		err = t.checkFile()
	}
	if err != nil {
		return nil, fault.New(fault.Invalid, "Invalid table metadata in %s: %w", metadataLocation, err)
	}
	return t, nil
}

// checkFile validates all of the metadata, unlike a commit, which validates only what it changes.
func (t *Table) checkFile() error {
	shared, err := t.content()
	if err != nil {
		return err
	}
	s := shared.newState()
	r := metadata.NewReader("table metadata", t.Metadata)
	if s.version < 1 || s.version > schemas.NewestVersion {
		r.Fail("unsupported format-version %d", s.version)
	}
	r.RefuseNull("schemas", "partition-specs", "sort-orders", "properties", "refs", "snapshots", "statistics",
		"partition-statistics", "encryption-keys")
	if s.version > 1 {
		r.String("table-uuid")
		r.Int64("last-sequence-number")
		r.Int32("last-partition-id")
	}
	if s.version >= rowLineageVersion {
		r.Int64("next-row-id")
	}
	if s.orders.Len() == 0 {
		r.Fail("field sort-orders: must not be empty")
	}
	return cmp.Or(r.Err(), rawjson.CheckJavaLimits(t.Metadata), s.CheckFile(),
		s.specs.CheckUnique("partition-specs"), s.specs.Check("partition-specs", checkSpecInFile),
		s.orders.CheckUnique("sort-orders"), s.orders.Check("sort-orders", errorOf(readOrder)),
		s.checkCurrentParts(),
		s.snapshots.CheckUnique("snapshots"), s.snapshots.Check("snapshots", s.checkSnapshotInFile),
		s.checkRefsInFile(),
		checkLog("snapshot-log", s.snapshotLog, s.lastUpdated), checkLog("metadata-log", s.metadataLog, s.lastUpdated),
		s.statistics.Check("statistics", errorOf(readStatistics)),
		s.partitionStatistics.Check("partition-statistics", errorOf(readPartitionStatistics)),
		s.keys.Check("encryption-keys", errorOf(parseEncryptionKey)))
}

// errorOf adapts read into a function that returns only the error.
func errorOf[T any](read func(rawjson.Value) (T, error)) func(rawjson.Value) error {
	return func(text rawjson.Value) error {
		_, err := read(text)
		return err
	}
}

func checkSpecInFile(text rawjson.Value) error {
	spec, err := parseSpec(text)
	if err != nil {
		return err
	}
	for _, field := range spec.fields {
		hasID := field.object.Has("field-id")
		if hasID != spec.fields[0].object.Has("field-id") || hasID && field.object.Get("field-id") == nil {
			return errors.New("some fields lack a field-id")
		}
	}
	return spec.checkFields()
}

func (s *state) checkSnapshotInFile(text rawjson.Value) error {
	snapshot, err := parseSnapshot(text)
	if err == nil && snapshot.sequence > s.lastSequence {
		return fmt.Errorf("sequence-number %d is greater than last-sequence-number %d", snapshot.sequence, s.lastSequence)
	}
	return err
}

func (s *state) checkRefsInFile() error {
	for name, text := range s.refs.All() {
		r := metadata.NewReader("ref", text)
		switch id := readRef(r).snapshot; {
		case r.Err() != nil:
			return fmt.Errorf("ref %s: %w", name, r.Err())
		case !s.snapshots.Has(id):
			return fmt.Errorf("ref %s: snapshot %d does not exist", name, id)
		case name == mainBranch && (id != s.currentSnapshot || id == noSnapshot):
			return fmt.Errorf("ref %s: snapshot %d is not the current-snapshot-id", name, id)
		}
	}
	return nil
}

// withCurrentIDs fills in the current schema, spec and sort order IDs for version 1 metadata that
// has the lists but omits those IDs. The table spec allows that, but Java can't read it. Metadata
// that mentions all three is returned without being parsed.
func withCurrentIDs(text []byte) []byte {
	for _, part := range []struct{ current, list, id string }{
		{"current-schema-id", "schemas", "schema-id"},
		{"default-spec-id", "partition-specs", "spec-id"},
		{"default-sort-order-id", "sort-orders", "order-id"},
	} {
		if bytes.Contains(text, []byte(part.current)) {
			continue
		}
		object, err := rawjson.Parse(text)
		if err != nil || string(object.Get("format-version")) != "1" {
			break
		}
		currentFields := map[string]rawjson.Value{
			"schemas": rawjson.Member(object.Get("schema"), "fields"), "partition-specs": object.Get("partition-spec"),
			"sort-orders": rawjson.OfArray(nil),
		}[part.list]
		items, _ := rawjson.AsArray(object.Get(part.list))
		for _, item := range items {
			id := rawjson.Member(item, part.id)
			if id != nil && (len(items) == 1 || rawjson.Equal(rawjson.Member(item, "fields"), currentFields)) {
				object.Set(part.current, id)
			}
		}
		if object.Has(part.current) {
			text = object.Text()
		}
	}
	return text
}

// withLastColumnID raises last-column-id to the highest ID in any schema, and returns by how much.
// Clients number new columns from it, so a lower one would give a new column another's ID, and so
// its values. ClickHouse 25.8 doesn't count nested fields.
func withLastColumnID(text []byte) (_ []byte, raisedBy int) {
	var counter rawjson.Value
	highest, hasList := 0, false
	r := jsonread.NewLenient(text)
	for more := r.Peek() == '{' && r.Open('}'); more; more = r.More('}') {
		switch name := string(r.Name()); name {
		case "last-column-id":
			counter = r.Value()
		case "schema", "schemas":
			highest = max(highest, highestFieldID(&r))
			hasList = hasList || name == "schemas"
		default:
			r.Value()
		}
		if hasList && counter != nil { // usually before the snapshots
			break
		}
	}
	last, err := rawjson.AsInt32(counter)
	if err != nil || highest <= max(last, 0) {
		return text, 0
	}
	object, err := rawjson.Parse(text)
	if err != nil {
		return text, 0
	}
	object.Set("last-column-id", rawjson.OfInt(highest))
	return object.Text(), highest - last
}

// highestFieldID reads a type or a list of types or fields, and returns its highest ID, or 0. Parsing
// every schema would dominate a load.
func highestFieldID(r *jsonread.Reader) (highest int) {
	switch r.Peek() {
	case '[':
		for more := r.Open(']'); more; more = r.More(']') {
			highest = max(highest, highestFieldID(r))
		}
	case '{':
		for more := r.Open('}'); more; more = r.More('}') {
			switch string(r.Name()) {
			case "id", "element-id", "key-id", "value-id":
				id, _ := rawjson.AsInt32(r.Value())
				highest = max(highest, id)
			case "fields", "type", "element", "key", "value":
				highest = max(highest, highestFieldID(r))
			default:
				r.Skip()
			}
		}
	default:
		r.Skip()
	}
	return highest
}
