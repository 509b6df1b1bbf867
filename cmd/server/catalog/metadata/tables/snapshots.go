package tables

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/apache/iceberg-go/table"

	"github.com/onceberg/onceberg/cmd/server/catalog/metadata"
	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/fault"
	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/rawjson"
)

// snapshot is a snapshot that a commit adds.
type snapshot struct {
	id, time, sequence int64
	// parent, firstRow and addedRows are nil if the snapshot does not have them.
	parent, firstRow, addedRows *int64
	text                        rawjson.Value
}

func readSnapshot(text rawjson.Value) (*snapshot, error) {
	text, _ = metadata.WithoutNulls(text)
	r := metadata.NewReader("snapshot", text)
	s := &snapshot{
		id:        r.Int64("snapshot-id"),
		time:      r.Int64("timestamp-ms"),
		sequence:  metadata.ReadOr(r, "sequence-number", rawjson.AsInt64, 0),
		parent:    metadata.ReadOptional(r, "parent-snapshot-id", rawjson.AsInt64),
		firstRow:  metadata.ReadOptional(r, "first-row-id", rawjson.AsInt64),
		addedRows: metadata.ReadOptional(r, "added-rows", rawjson.AsInt64),
		text:      text,
	}
	if !r.Has("manifests") {
		r.String("manifest-list")
	}
	if err := json.Unmarshal(text, new(table.Snapshot)); err != nil {
		r.Fail("%w", err)
	}
	return s, r.Err()
}

func (s *state) addSnapshot(added *snapshot) error {
	switch {
	case s.Schemas.Len() == 0:
		return fault.New(fault.Invalid, "Attempting to add a snapshot before a schema is added")
	case s.specs.Len() == 0:
		return fault.New(fault.Invalid, "Attempting to add a snapshot before a partition spec is added")
	case s.orders.Len() == 0:
		return fault.New(fault.Invalid, "Attempting to add a snapshot before a sort order is added")
	case s.snapshots.Has(added.id): // the commit adds it twice; clients keep the files after this kind of error
		return fault.New(fault.IllegalArgument, "Snapshot already exists for id: %d", added.id)
	case s.version == 1 && added.sequence != 0:
		return fault.New(fault.Invalid, "Sequence number must be 0 in v1: %d", added.sequence)
	case added.sequence < 0:
		return fault.New(fault.Invalid, "Invalid sequence number: %d", added.sequence)
	case s.version > 1 && added.sequence <= s.lastSequence && added.parent != nil:
		return s.outdatedError("Cannot add snapshot with sequence number %d older than last sequence number %d",
			added.sequence, s.lastSequence)
	}
	if s.version >= rowLineageVersion {
		if err := s.advanceRowID(added); err != nil {
			return err
		}
	}
	s.lastSequence = max(s.lastSequence, added.sequence) // a snapshot without a parent may have a lower number
	s.snapshots.Add(added.id, added.text)
	s.added[added.id] = added.time
	s.Changed = true
	return nil
}

// advanceRowID increases the next row ID by the rows of a snapshot.
func (s *state) advanceRowID(added *snapshot) error {
	switch {
	case added.firstRow == nil:
		return fault.New(fault.Invalid, "Cannot add a snapshot: first-row-id is null")
	case added.addedRows == nil:
		return fault.New(fault.Invalid, "Cannot add a snapshot: added-rows is null")
	case *added.addedRows < 0:
		return fault.New(fault.Invalid, "Cannot add a snapshot: added-rows is negative: %d", *added.addedRows)
	case *added.firstRow < s.nextRow:
		return s.outdatedError("Cannot add a snapshot, first-row-id is behind table next-row-id: %d < %d", *added.firstRow, s.nextRow)
	case *added.firstRow > math.MaxInt64-*added.addedRows:
		return fault.New(fault.Invalid, "Cannot add a snapshot: too many rows: %d + %d", *added.firstRow, *added.addedRows)
	}
	s.nextRow = *added.firstRow + *added.addedRows
	return nil
}

// outdatedError returns the error for a snapshot whose numbers are too low. If the table exists, the snapshot was made for
// an older version of it, and the client must create it again. For a new table, the snapshot is invalid.
func (s *state) outdatedError(format string, a ...any) error {
	if s.New {
		return fault.New(fault.Invalid, format, a...)
	}
	return fault.New(fault.CommitFailed, "Validation failed, please retry: "+format, a...)
}

func (s *state) removeSnapshots(ids []int64) error {
	if s.snapshots.Remove(ids...) {
		s.statistics.Remove(ids...)
		s.partitionStatistics.Remove(ids...)
		s.snapshotsRemoved, s.Changed = true, true
	}
	return nil
}

// ref is a branch or a tag.
type ref struct {
	snapshot int64
	// kind is "branch" or "tag".
	kind string
	text rawjson.Value
}

// parseRef parses a ref in the table's metadata.
func parseRef(text rawjson.Value) (*ref, error) {
	r := metadata.NewReader("ref", text)
	return &ref{r.Int64("snapshot-id"), r.String("type"), text}, r.Err()
}

// readRef reads the ref in a set-snapshot-ref update. It keeps the members that it does not know.
func readRef(r *metadata.Reader) *ref {
	parsed := &ref{snapshot: r.Int64("snapshot-id"), kind: strings.ToLower(r.String("type"))}
	isTag := parsed.kind == "tag"
	if !isTag && parsed.kind != "branch" {
		r.Fail("field type: expected branch or tag, got %s", parsed.kind)
	}
	for name, limit := range map[string]int64{
		"min-snapshots-to-keep": math.MaxInt32, "max-snapshot-age-ms": math.MaxInt64, "max-ref-age-ms": math.MaxInt64,
	} {
		value := metadata.ReadOr(r, name, rawjson.AsInt64, 1)
		switch {
		case value <= 0:
			r.Fail("field %s: must be greater than 0", name)
		case value > limit:
			r.Fail("field %s: must not be greater than %d", name, limit)
		case isTag && r.Has(name) && name != "max-ref-age-ms":
			r.Fail("tags do not support setting %s", name)
		}
	}
	object := &rawjson.Object{}
	object.Set("snapshot-id", rawjson.OfInt(parsed.snapshot))
	object.Set("type", rawjson.OfString(parsed.kind))
	for name := range r.Object.All() {
		if r.Has(name) && !slices.Contains([]string{"action", "ref-name", "snapshot-id", "type"}, name) {
			object.Set(name, r.Value(name))
		}
	}
	parsed.text = object.Text()
	return parsed
}

// ref returns a ref, or nil. All refs were checked when the metadata was read.
func (c *content) ref(name string) *ref {
	text := c.refs.Get(name)
	if text == nil {
		return nil
	}
	found, _ := parseRef(text)
	return found
}

// checkRef returns an error unless a ref points to the expected snapshot. If expected is nil, the ref must not exist.
func (s *state) checkRef(name string, expected *int64) error {
	ref := s.ref(name)
	switch {
	case ref == nil && expected != nil:
		return requirementFailed("branch or tag %s is missing, expected %d", name, *expected)
	case ref != nil && expected == nil:
		return requirementFailed("%s %s was created concurrently", ref.kind, name)
	case ref != nil && ref.snapshot != *expected:
		return requirementFailed("%s %s has changed: expected id %d != %d", ref.kind, name, *expected, ref.snapshot)
	}
	return nil
}

func (s *state) setRef(name string, to *ref) error {
	if !s.snapshots.Has(to.snapshot) {
		return fault.New(fault.Invalid, "Cannot set %s to unknown snapshot: %d", name, to.snapshot)
	}
	if old := s.refs.Get(name); old != nil && rawjson.Equal(old, to.text) {
		return nil
	}
	if name == mainBranch {
		if to.kind != "branch" {
			return fault.New(fault.Invalid, "Cannot set %s to a tag, it must be a branch", name)
		}
		if err := s.addToSnapshotLog(to.snapshot); err != nil {
			return err
		}
		s.currentSnapshot = to.snapshot
	}
	s.refs.Set(name, to.text)
	s.Changed = true
	return nil
}

// removeRef removes a ref. Without main, the table has no current snapshot, but it keeps its history.
func (s *state) removeRef(name string) {
	if s.refs.Delete(name) {
		s.Changed = true
		if name == mainBranch {
			s.currentSnapshot = noSnapshot
		}
	}
}

// removeDanglingRefs removes the refs to snapshots that the commit has removed.
func (s *state) removeDanglingRefs() {
	if !s.snapshotsRemoved {
		return
	}
	for name := range s.refs.All() {
		if !s.snapshots.Has(s.ref(name).snapshot) {
			s.removeRef(name)
		}
	}
}

// referencedSnapshots returns the IDs of the snapshots of all branches and tags.
func (c *content) referencedSnapshots() map[int64]bool {
	ids := map[int64]bool{}
	for name := range c.refs.All() {
		if ref := c.ref(name); ref != nil {
			ids[ref.snapshot] = true
		}
	}
	return ids
}

// maxClockSkew is how much older, in milliseconds, a snapshot may be than the snapshot before it. The clocks of writers
// differ.
const maxClockSkew = 60_000

// addToSnapshotLog adds an entry to the snapshot log when main changes.
func (s *state) addToSnapshotLog(id int64) error {
	time, isNew := s.added[id]
	if !isNew {
		time = s.Now
	}
	if last := s.lastSnapshotLogTime(); time < last-maxClockSkew {
		return fault.New(fault.Invalid, "Invalid snapshot timestamp %d: before last snapshot log entry at %d", time, last)
	}
	s.snapshotLog.Add(id, fmt.Appendf(nil, `{"timestamp-ms":%d,"snapshot-id":%d}`, time, id))
	s.madeCurrent = append(s.madeCurrent, id)
	return nil
}

// lastSnapshotLogTime returns the time of the last entry in the snapshot log, or 0.
func (s *state) lastSnapshotLogTime() int64 {
	entries := s.snapshotLog.Items()
	if len(entries) == 0 {
		return 0
	}
	time, _ := rawjson.AsInt64(rawjson.Member(entries[len(entries)-1].Text, "timestamp-ms"))
	return time
}

// trimSnapshotLog corrects the snapshot log at the end of a commit. It removes new snapshots that were only current
// between two updates of the commit. If a snapshot in the log was removed, it also removes all entries before it:
// with a gap, time travel would find an older snapshot that was not current at that time.
func (s *state) trimSnapshotLog() error {
	neverCurrent := map[int64]bool{}
	for _, id := range s.madeCurrent {
		if _, isNew := s.added[id]; isNew && id != s.currentSnapshot {
			neverCurrent[id] = true
		}
	}
	if len(neverCurrent) == 0 && !s.snapshotsRemoved {
		return nil
	}
	var kept []metadata.Item[int64]
	for _, entry := range s.snapshotLog.Items() {
		exists := s.snapshots.Has(entry.ID)
		switch {
		case !exists && s.snapshotsRemoved:
			kept = nil
		case exists && !neverCurrent[entry.ID]:
			kept = append(kept, entry)
		}
	}
	s.snapshotLog.SetItems(kept)
	if s.currentSnapshot != noSnapshot && len(kept) > 0 && kept[len(kept)-1].ID != s.currentSnapshot {
		return fault.New(fault.Invalid, "Cannot set invalid snapshot log: latest entry is not the current snapshot")
	}
	return nil
}

// addToMetadataLog adds the previous metadata file to the metadata log, and removes the oldest entries. If the table's
// properties say to delete the files of removed entries, it returns these files.
func (s *state) addToMetadataLog(previous string) (expired []string, err error) {
	limit, err := s.IntProperty("write.metadata.previous-versions-max", 100)
	if err != nil {
		return nil, err
	}
	s.metadataLog.Add(previous, fmt.Appendf(nil, `{"timestamp-ms":%d,"metadata-file":%s}`, s.lastUpdated, rawjson.OfString(previous)))
	entries := s.metadataLog.Items()
	surplus := max(0, len(entries)-max(1, limit))
	s.metadataLog.SetItems(entries[surplus:])
	if !s.BoolProperty("write.metadata.delete-after-commit.enabled", false) {
		return nil, nil
	}
	for _, entry := range entries[:surplus] {
		if !s.metadataLog.Has(entry.ID) {
			expired = append(expired, entry.ID)
		}
	}
	return expired, nil
}

// statisticsFile is a statistics file of a snapshot.
type statisticsFile struct {
	snapshot int64
	text     rawjson.Value
}

// readStatistics reads a statistics file of the table. It requires the members without which Java cannot read the table.
func readStatistics(text rawjson.Value) (statisticsFile, error) {
	file, r := readStatisticsFile("statistics", text)
	r.Int64("file-footer-size-in-bytes")
	metadata.Read(r, "blob-metadata", rawjson.ArrayOf(func(text rawjson.Value) (any, error) {
		blob := metadata.NewReader("blob metadata", text)
		blob.String("type")
		blob.Int64("snapshot-id")
		blob.Int64("sequence-number")
		metadata.Read(blob, "fields", rawjson.ArrayOf(rawjson.AsInt32))
		return nil, blob.Err()
	}))
	return file, r.Err()
}

func readPartitionStatistics(text rawjson.Value) (statisticsFile, error) {
	file, r := readStatisticsFile("partition-statistics", text)
	return file, r.Err()
}

func readStatisticsFile(noun string, text rawjson.Value) (statisticsFile, *metadata.Reader) {
	text, _ = metadata.WithoutNulls(text)
	r := metadata.NewReader(noun, text)
	r.String("statistics-path")
	r.Int64("file-size-in-bytes")
	return statisticsFile{r.Int64("snapshot-id"), text}, r
}

func (s *state) setStatistics(files *metadata.List[int64], file statisticsFile) error {
	files.Put(file.snapshot, file.text)
	s.Changed = true
	return nil
}

// encryptionKey is a key that a commit adds.
type encryptionKey struct {
	id   string
	text rawjson.Value
}

func readEncryptionKey(text rawjson.Value) (encryptionKey, error) {
	text, _ = metadata.WithoutNulls(text)
	r := metadata.NewReader("encryption key", text)
	r.String("encrypted-key-metadata")
	if err := json.Unmarshal(text, new(table.EncryptionKey)); err != nil {
		r.Fail("%w", err)
	}
	return encryptionKey{r.String("key-id"), text}, r.Err()
}

// addEncryptionKey adds an encryption key. It never replaces a key.
func (s *state) addEncryptionKey(key encryptionKey) error {
	if s.version < rowLineageVersion {
		return fault.New(fault.Invalid, "Encryption keys are not supported until v%d", rowLineageVersion)
	}
	if !s.keys.Has(key.id) {
		s.keys.Add(key.id, key.text)
		s.Changed = true
	}
	return nil
}
