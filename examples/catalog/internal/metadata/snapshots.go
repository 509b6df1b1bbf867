package metadata

import (
	"encoding/json"
	"maps"
	"math"
	"slices"
)

type snapshot struct {
	ID             int64             `json:"snapshot-id"`
	ParentID       *int64            `json:"parent-snapshot-id,omitempty"`
	SequenceNumber *int64            `json:"sequence-number,omitempty"`
	Timestamp      int64             `json:"timestamp-ms"`
	ManifestList   string            `json:"manifest-list"`
	Summary        map[string]string `json:"summary"`
	SchemaID       *int32            `json:"schema-id,omitempty"`
	FirstRowID     *int64            `json:"first-row-id,omitempty"`
	AddedRows      *int64            `json:"added-rows,omitempty"`
	KeyID          string            `json:"key-id,omitempty"`
}

// ref is a branch or a tag.
type ref struct {
	Type               string `json:"type"`
	SnapshotID         int64  `json:"snapshot-id"`
	MaxRefAge          *int64 `json:"max-ref-age-ms,omitempty"`
	MaxSnapshotAge     *int64 `json:"max-snapshot-age-ms,omitempty"`
	MinSnapshotsToKeep *int32 `json:"min-snapshots-to-keep,omitempty"`
}

type snapshotLogEntry struct {
	SnapshotID int64 `json:"snapshot-id"`
	Timestamp  int64 `json:"timestamp-ms"`
}

// statisticsFile is a file with statistics of a snapshot's columns or partitions.
type statisticsFile struct {
	SnapshotID  int64           `json:"snapshot-id"`
	Path        string          `json:"statistics-path"`
	Size        int64           `json:"file-size-in-bytes"`
	FooterSize  *int64          `json:"file-footer-size-in-bytes,omitempty"`
	KeyMetadata string          `json:"key-metadata,omitempty"`
	Blobs       json.RawMessage `json:"blob-metadata,omitempty"`
}

func (t *table) addSnapshot(s snapshot) error {
	switch {
	case s.ID == -1 || find(t.Snapshots, s.ID) != nil: // clients read -1 as "no snapshot"
		return invalid("Snapshot ID is invalid or already exists: %d", s.ID)
	case s.ManifestList == "" || s.SequenceNumber == nil || *s.SequenceNumber < 0:
		return invalid("Snapshot %d needs a manifest-list and a sequence-number", s.ID)
	case s.KeyID != "": // the REST spec has no key-id, so the generated types would omit it in responses
		return invalid("Snapshot %d has a key-id: this server does not support encrypted tables", s.ID)
	case s.ParentID != nil && *s.SequenceNumber <= t.LastSequenceNumber:
		return conflict("the sequence number of snapshot %d must be above %d", s.ID, t.LastSequenceNumber)
	}
	if t.FormatVersion >= 3 {
		switch {
		case s.FirstRowID == nil || s.AddedRows == nil || *s.AddedRows < 0 || *s.FirstRowID > math.MaxInt64-*s.AddedRows:
			return invalid("Snapshot %d needs a valid first-row-id and added-rows", s.ID)
		case *s.FirstRowID < *t.NextRowID:
			return conflict("the first-row-id of snapshot %d must be at least %d", s.ID, *t.NextRowID)
		}
		*t.NextRowID = *s.FirstRowID + *s.AddedRows
	}
	t.LastSequenceNumber = max(t.LastSequenceNumber, *s.SequenceNumber)
	t.Snapshots = append(t.Snapshots, s)
	return nil
}

// removeSnapshots removes snapshots with their refs and statistics.
func (t *table) removeSnapshots(ids []int64) {
	t.Snapshots = remove(t.Snapshots, ids...)
	t.Statistics = remove(t.Statistics, ids...)
	t.PartitionStatistics = remove(t.PartitionStatistics, ids...)
	maps.DeleteFunc(t.Refs, func(_ string, r ref) bool { return slices.Contains(ids, r.SnapshotID) })
	// With a gap in the log, a query for a time in the gap would read the wrong snapshot.
	for i, entry := range slices.Backward(t.SnapshotLog) {
		if slices.Contains(ids, entry.SnapshotID) {
			t.SnapshotLog = t.SnapshotLog[i+1:]
			break
		}
	}
}

func (t *table) setRef(name string, r ref) error {
	switch {
	case find(t.Snapshots, r.SnapshotID) == nil:
		return invalid("Ref %s: snapshot does not exist: %d", name, r.SnapshotID)
	case r.Type != "branch" && (r.Type != "tag" || name == "main"):
		return invalid("Ref %s cannot have the type %q", name, r.Type)
	case r.Type == "tag" && (r.MaxSnapshotAge != nil || r.MinSnapshotsToKeep != nil):
		return invalid("Tag %s cannot have max-snapshot-age-ms or min-snapshots-to-keep", name)
	case !isNilOrPositive(r.MaxRefAge) || !isNilOrPositive(r.MaxSnapshotAge) || !isNilOrPositive(r.MinSnapshotsToKeep):
		return invalid("Ref %s: ages and min-snapshots-to-keep must be positive", name)
	}
	t.Refs[name] = r
	return nil
}

func isNilOrPositive[N int32 | int64](n *N) bool { return n == nil || *n > 0 }

// updateCurrentSnapshot makes the snapshot of the branch main the current snapshot. It runs at the
// end of a commit, so that the log has only snapshots that readers could see.
func (t *table) updateCurrentSnapshot(addedByCommit []int64) {
	main, exists := t.Refs["main"]
	if !exists {
		t.CurrentSnapshotID = nil
		return
	}
	if t.CurrentSnapshotID != nil && *t.CurrentSnapshotID == main.SnapshotID {
		return
	}
	t.CurrentSnapshotID = &main.SnapshotID
	entry := snapshotLogEntry{main.SnapshotID, t.now()}
	if slices.Contains(addedByCommit, main.SnapshotID) {
		entry.Timestamp = min(entry.Timestamp, find(t.Snapshots, main.SnapshotID).Timestamp)
	}
	if n := len(t.SnapshotLog); n > 0 { // the client's clock may be behind
		entry.Timestamp = max(entry.Timestamp, t.SnapshotLog[n-1].Timestamp)
	}
	t.SnapshotLog = append(t.SnapshotLog, entry)
}
