package commitcheck

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
)

// snapshot is a snapshot of a commit or a table.
type snapshot struct {
	ID           *int64 `json:"snapshot-id"`
	Parent       *int64 `json:"parent-snapshot-id"`
	Sequence     int64  `json:"sequence-number"` // 0 in format version 1
	Time         int64  `json:"timestamp-ms"`
	ManifestList string `json:"manifest-list"`
}

func (s snapshot) hasParent() bool { return isSnapshotID(s.Parent) }

// isSnapshotID reports whether an optional ID is set. Some writers use -1 for "no snapshot".
func isSnapshotID(id *int64) bool { return id != nil && *id != -1 }

// table has the history of a table.
type table struct {
	FormatVersion int        `json:"format-version"`
	UUID          string     `json:"table-uuid"`
	LastSequence  int64      `json:"last-sequence-number"`
	Snapshots     []snapshot `json:"snapshots"`
	Log           []logEntry `json:"snapshot-log"`
	ViewUUID      string     `json:"view-uuid"`
	Updated       int64      `json:"last-updated-ms"`
	Previous      []version  `json:"metadata-log"`

	byID map[int64]snapshot
}

// version is a version of a table's metadata.
type version struct {
	Time int64 `json:"timestamp-ms"`
}

type logEntry struct {
	ID int64 `json:"snapshot-id"`
}

func parseTable(metadata []byte) (*table, error) {
	t := &table{}
	if err := json.Unmarshal(metadata, t); err != nil {
		return nil, fmt.Errorf("commitcheck: invalid table metadata: %w", err)
	}
	if t.FormatVersion == 0 { // any other JSON object would look like an empty table
		return nil, errors.New("commitcheck: invalid table metadata: format-version is missing")
	}
	t.byID = make(map[int64]snapshot, len(t.Snapshots))
	for i, s := range t.Snapshots {
		if s.ID == nil {
			return nil, fmt.Errorf("commitcheck: invalid table metadata: snapshots[%d].snapshot-id is missing", i)
		}
		t.byID[*s.ID] = s
	}
	return t, nil
}

// mentions reports whether the table has a snapshot, or names it as a parent or in the log.
func (t *table) mentions(id int64) bool {
	return slices.Contains(t.Log, logEntry{id}) || slices.ContainsFunc(t.Snapshots, func(s snapshot) bool {
		return *s.ID == id || s.hasParent() && *s.Parent == id
	})
}

// lastSequence returns the highest sequence number that the table has used. The REST spec lets a
// catalog leave out last-sequence-number.
func (t *table) lastSequence() int64 {
	last := t.LastSequence
	for _, s := range t.Snapshots {
		last = max(last, s.Sequence)
	}
	return last
}

func (t *table) hasSequence(number int64) bool {
	return slices.ContainsFunc(t.Snapshots, func(s snapshot) bool { return s.Sequence == number })
}

// maxClockSkew is the assumed limit, in milliseconds, for the difference between the clocks of
// writers. Iceberg's Java library refuses more than a minute between two snapshots.
const maxClockSkew = 60 * 60 * 1000

// hasAllSnapshotsSince reports whether the history has no gap in which added could have expired.
// It replaces sequence numbers in format version 1. A snapshot that was rolled back and has expired
// leaves no gap, but the table does not use its files either.
func (t *table) hasAllSnapshotsSince(added snapshot) bool {
	if added.hasParent() && !t.mentions(*added.Parent) {
		return false
	}
	ancestors := map[int64]bool{}
	for s := added; s.hasParent() && !ancestors[*s.Parent]; s = t.byID[*s.Parent] {
		ancestors[*s.Parent] = true
	}
	for _, s := range t.Snapshots {
		if !s.hasParent() || ancestors[*s.Parent] || s.Time < added.Time-maxClockSkew {
			continue
		}
		if _, ok := t.byID[*s.Parent]; !ok {
			return false
		}
	}
	return true
}

// descendsFrom reports whether the snapshot head is the snapshot added, or one of its descendants.
// If the snapshots between them have expired, the snapshot log decides.
func (t *table) descendsFrom(head int64, added snapshot) bool {
	for range len(t.Snapshots) + 1 { // clients can create a cycle
		s, exists := t.byID[head]
		switch {
		case head == *added.ID:
			return true
		case added.hasParent() && head == *added.Parent, exists && (!s.hasParent() || s.Sequence < added.Sequence):
			return false
		case !exists:
			return slices.Contains(t.Log, logEntry{*added.ID})
		}
		head = *s.Parent
	}
	return false
}
