package tables

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/onceberg/onceberg/internal/metadata"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
	"github.com/onceberg/onceberg/internal/metadata/schemas"
)

const (
	// noSnapshot is the current snapshot ID of an empty table. Versions 1 and 2 store it
	// explicitly.
	noSnapshot int64 = -1
	// mainBranch is the ref of the current snapshot.
	mainBranch = "main"
	// firstPartitionField is the ID of the first field of the first partition spec.
	firstPartitionField = 1000
	// rowLineageVersion is the first format version with row IDs and encryption keys.
	rowLineageVersion = 3
	defaultVersion    = 2
)

// content is a parsed metadata file.
type content struct {
	metadata.State
	version                                             int
	lastUpdated, lastSequence, nextRow, currentSnapshot int64
	lastColumn, lastPartition                           int
	currentSchema, defaultSpec, defaultOrder            int
	// uncountedColumns is the amount by which lastColumn exceeds the value in the stored file.
	uncountedColumns int

	specs, orders                   *metadata.NumberedList
	snapshots, snapshotLog          *metadata.List[int64]
	statistics, partitionStatistics *metadata.List[int64]
	metadataLog, keys               *metadata.List[string]
	refs                            *rawjson.Object
}

// state is a table's metadata while a request modifies it.
type state struct {
	content
	newUUID func() string
	// clock is the server's time. Now is later if the table contains a later timestamp.
	clock int64
	// added maps each snapshot that the commit adds to its timestamp.
	added map[int64]int64
	// madeCurrent lists the snapshots that main was set to, in order.
	madeCurrent      []int64
	overwrites       overwriteCheck
	columns          columnCheck
	snapshotsRemoved bool
	// currentChanged is true if the current schema, spec or sort order changes.
	currentChanged bool
	// reserved holds the reserved properties that the request sets.
	reserved rawjson.Object
	// parsed caches parsed schemas by ID.
	parsed map[int]*schemas.Schema
	// parsedSpecs caches parsed partition specs by ID.
	parsedSpecs map[int]*spec
	// partitionFields maps a sourceKey to the IDs of matching partition fields. It is built lazily.
	partitionFields map[string][]int
}

// newState returns the state of a table that does not exist yet. As in Apache's implementation, the
// schema, spec and sort order with ID 0 are the current ones, even before they are added.
func newState(version int) (*state, error) {
	if version < 1 || version > schemas.NewestVersion {
		return nil, fault.New(fault.IllegalArgument, "Unsupported format version: v%d (supported: v%d)", version, schemas.NewestVersion)
	}
	s, err := readState(fmt.Appendf(nil, `{"format-version":%d,"location":"","last-updated-ms":0,"last-column-id":0,"schemas":[],
		"current-schema-id":0,"partition-specs":[],"default-spec-id":0,"last-partition-id":999,"sort-orders":[],
		"default-sort-order-id":0}`, version))
	if err != nil {
		return nil, err
	}
	s.New, s.Changed = true, true
	return s, nil
}

func stateOf(c content) *state {
	return &state{content: c, added: map[int64]int64{}, parsed: map[int]*schemas.Schema{}, parsedSpecs: map[int]*spec{}}
}

func readState(text []byte) (*state, error) {
	r := metadata.NewReader("table metadata", text)
	s := stateOf(content{
		State:               metadata.ReadState(r, "table-uuid"),
		version:             r.Int32("format-version"),
		lastUpdated:         r.Int64("last-updated-ms"),
		currentSnapshot:     metadata.ReadOr(r, "current-snapshot-id", rawjson.AsInt64, noSnapshot),
		lastColumn:          r.Int32("last-column-id"),
		specs:               metadata.ReadNumberedList(r, "partition-specs", "spec-id"),
		orders:              metadata.ReadNumberedList(r, "sort-orders", "order-id"),
		snapshots:           metadata.ReadList(r, "snapshots", "snapshot-id", rawjson.AsInt64),
		snapshotLog:         metadata.ReadList(r, "snapshot-log", "snapshot-id", rawjson.AsInt64),
		statistics:          metadata.ReadList(r, "statistics", "snapshot-id", rawjson.AsInt64),
		partitionStatistics: metadata.ReadList(r, "partition-statistics", "snapshot-id", rawjson.AsInt64),
		metadataLog:         metadata.ReadList(r, "metadata-log", "metadata-file", rawjson.AsString),
		keys:                metadata.ReadList(r, "encryption-keys", "key-id", rawjson.AsString),
		refs:                metadata.ReadOr(r, "refs", rawjson.SplitObject, &rawjson.Object{}),
	})
	if s.version > 1 {
		s.lastSequence = metadata.ReadOr(r, "last-sequence-number", rawjson.AsInt64, 0)
	}
	if s.version >= rowLineageVersion {
		s.nextRow = metadata.ReadOr(r, "next-row-id", rawjson.AsInt64, 0)
	}
	if r.Err() != nil {
		return nil, r.Err()
	}
	if s.lastUpdated < 0 { // iceberg-go would reject later versions of this table
		r.Fail("last-updated-ms %d is before 1970", s.lastUpdated)
	}
	s.readCurrentParts(r)
	if s.currentSnapshot != noSnapshot && !s.refs.Has(mainBranch) { // old writers have no refs
		s.refs.Set(mainBranch, fmt.Appendf(nil, `{"snapshot-id":%d,"type":"branch"}`, s.currentSnapshot))
	}
	for name, text := range s.refs.All() {
		if _, err := parseRef(text); err != nil {
			r.Fail("ref %s: %w", name, err)
		}
	}
	return s, r.Err()
}

// readCurrentParts reads the current schema, spec and sort order. The earliest version 1 writers
// stored a single schema and the fields of a single spec, without IDs.
func (s *state) readCurrentParts(r *metadata.Reader) {
	if r.Has("schemas") || s.version > 1 {
		s.currentSchema = r.Int32("current-schema-id")
	} else if schema := metadata.Read(r, "schema", rawjson.SplitObject); schema != nil {
		if id := schema.Get("schema-id"); id != nil {
			var err error
			if s.currentSchema, err = rawjson.AsInt32(id); err != nil {
				r.Fail("field schema: schema-id: %w", err)
			}
		}
		schema.Set("schema-id", rawjson.OfInt(s.currentSchema))
		s.Schemas.Add(s.currentSchema, schema.Text())
	}
	if r.Has("partition-specs") || s.version > 1 {
		s.defaultSpec = r.Int32("default-spec-id")
	} else {
		s.specs.Add(0, fmt.Appendf(nil, `{"spec-id":0,"fields":%s}`, rawjson.OfArray(metadata.Read(r, "partition-spec", rawjson.AsArray))))
	}
	if r.Has("sort-orders") || s.version > 1 {
		s.defaultOrder = r.Int32("default-sort-order-id")
	} else {
		s.orders.Add(0, rawjson.Value(unsorted))
	}
	if r.Has("last-partition-id") {
		s.lastPartition = r.Int32("last-partition-id")
		return
	}
	s.lastPartition = firstPartitionField - 1
	for _, item := range s.specs.Items() {
		spec, err := parseSpec(item.Text)
		if err != nil {
			r.Fail("partition spec %d: %w", item.ID, err)
			return
		}
		for i, field := range spec.fields {
			if field.ID == 0 {
				field.ID = firstPartitionField + i
			}
			s.lastPartition = max(s.lastPartition, field.ID)
		}
	}
}

// writeFields writes the state back to s.Object, except for list items.
func (s *state) writeFields() {
	if s.UUID != "" {
		s.Object.SetIfDifferent("table-uuid", rawjson.OfString(s.UUID))
	}
	s.Object.SetIfDifferent("location", rawjson.OfString(s.Location))
	s.Object.SetIfDifferent("format-version", rawjson.OfInt(s.version))
	s.Object.SetIfDifferent("last-updated-ms", rawjson.OfInt(s.lastUpdated))
	s.Object.SetIfDifferent("last-column-id", rawjson.OfInt(s.lastColumn))
	s.Object.SetIfDifferent("current-schema-id", rawjson.OfInt(s.currentSchema))
	s.Object.SetIfDifferent("default-spec-id", rawjson.OfInt(s.defaultSpec))
	s.Object.SetIfDifferent("last-partition-id", rawjson.OfInt(s.lastPartition))
	s.Object.SetIfDifferent("default-sort-order-id", rawjson.OfInt(s.defaultOrder))
	s.Object.SetIfDifferent("current-snapshot-id", rawjson.OfInt(s.currentSnapshot))
	if s.version > 1 {
		s.Object.SetIfDifferent("last-sequence-number", rawjson.OfInt(s.lastSequence))
	}
	if s.version >= rowLineageVersion {
		s.Object.SetIfDifferent("next-row-id", rawjson.OfInt(s.nextRow))
		if s.currentSnapshot == noSnapshot {
			s.Object.Delete("current-snapshot-id")
		}
	}
	s.Object.Set("properties", s.Properties.Text())
	s.Object.Set("refs", s.refs.Text())
	for _, name := range slices.Sorted(maps.Keys(s.lists())) {
		if s.Object.Get(name) == nil && (name != "encryption-keys" || s.keys.Len() > 0) {
			s.Object.Set(name, rawjson.OfArray(nil))
		}
	}
	if s.version == 1 { // fields for old readers
		s.Object.SetIfDifferent("schema", s.Schemas.Find(s.currentSchema))
		s.Object.SetIfDifferent("partition-spec", rawjson.Member(s.specs.Find(s.defaultSpec), "fields"))
	} else {
		s.Object.Delete("schema")
		s.Object.Delete("partition-spec")
	}
}

// Fields implements [metadata.Editable]. It adds the snapshots and their log last, to avoid parsing
// them.
func (s *state) Fields() (*rawjson.Object, error) {
	c := s.content
	c.snapshots, c.snapshotLog = &metadata.List[int64]{}, &metadata.List[int64]{}
	object, err := rawjson.SplitObject(c.newState().toTable("").Metadata)
	if err == nil {
		object.Set("snapshots", s.snapshots.Text(nil))
		object.Set("snapshot-log", s.snapshotLog.Text(nil))
	}
	return object, err
}

// Edit implements [metadata.Editable].
func (s *state) Edit(object *rawjson.Object) error {
	// These fields can't have changed, and toTable writes them from the state's lists.
	object.Set("snapshots", rawjson.OfArray(nil))
	object.Set("snapshot-log", rawjson.OfArray(nil))
	next, err := readState(object.Text())
	if err != nil {
		return err
	}
	for name := range reservedProperties {
		if value := next.Properties.Get(name); value != nil && !rawjson.Equal(value, s.Properties.Get(name)) {
			return fmt.Errorf("property %s is reserved", name)
		}
	}
	// Files are unreadable without their keys. The new list may also repeat an ID.
	for _, key := range slices.Concat(s.keys.Items(), next.keys.Items()) {
		isSame := func(other metadata.Item[string]) bool {
			return other.ID == key.ID && rawjson.Equal(other.Text, key.Text)
		}
		isKept := slices.ContainsFunc(s.keys.Items(), isSame) && slices.ContainsFunc(next.keys.Items(), isSame)
		if s.keys.Has(key.ID) && !isKept {
			return fmt.Errorf("encryption key %s must stay unchanged", key.ID)
		}
	}
	s.statistics = next.statistics
	s.partitionStatistics = next.partitionStatistics
	s.keys = next.keys
	return cmp.Or(s.Adopt(next.State, s.currentSchema), s.specs.ShrinkTo(next.specs, s.defaultSpec), s.orders.ShrinkTo(next.orders, s.defaultOrder))
}

// setCurrentID sets *current, which is currentSchema, defaultSpec or defaultOrder, and records any
// change.
func (s *state) setCurrentID(current *int, id int) {
	if *current != id {
		*current, s.Changed, s.currentChanged = id, true, true
	}
}

func (s *state) upgradeFormat(version int) error {
	switch {
	case version > schemas.NewestVersion:
		return fault.New(fault.IllegalArgument,
			"Cannot upgrade table to unsupported format version: v%d (supported: v%d)", version, schemas.NewestVersion)
	case version < s.version:
		return fault.New(fault.IllegalArgument, "Cannot downgrade v%d table to v%d", s.version, version)
	case version == s.version:
		return nil
	}
	if s.UUID == "" {
		s.UUID = s.newUUID()
	}
	s.version, s.Changed = version, true
	s.NeedsFullCheck = true // the new version's rules also apply to existing metadata
	return nil
}
