package commitcheck

import (
	"slices"
	"strconv"
)

// snapshot holds the fields that identify a snapshot in a commit or a table.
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

// table holds a table's decoded history and the raw JSON of each top-level metadata field.
type table struct {
	FormatVersion int64
	UUID          string
	LastSequence  int64
	Snapshots     []snapshot
	Log           []logEntry
	ViewUUID      string
	Updated       int64
	Previous      []int64 // timestamps from the metadata log

	fields  map[string][]byte
	decoded map[string]value   // cache for field
	index   map[int64]snapshot // cache for byID
}

type logEntry struct{ ID int64 }

// byID returns the snapshots by ID. The map is built lazily, because an ordinary conflict doesn't
// need it.
func (t *table) byID() map[int64]snapshot {
	if t.index == nil {
		t.index = make(map[int64]snapshot, len(t.Snapshots))
		for _, s := range t.Snapshots {
			t.index[*s.ID] = s
		}
	}
	return t.index
}

// head returns the ID of the snapshot that ref points to, or "". Metadata may omit the main branch
// from its refs.
func (t *table) head(ref string) string {
	id := t.field("refs").get(ref).get("snapshot-id").text()
	if current := t.field("current-snapshot-id").text(); id == "" && ref == "main" && current != "-1" {
		return current
	}
	return id
}

// mentions reports whether id appears in t as a snapshot, a parent or a snapshot log entry.
func (t *table) mentions(id int64) bool {
	return slices.Contains(t.Log, logEntry{id}) || slices.ContainsFunc(t.Snapshots, func(s snapshot) bool {
		isChild := s.hasParent() && *s.Parent == id
		return *s.ID == id || isChild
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

// maxClockSkew is the largest assumed difference between writers' clocks, in milliseconds.
// Iceberg's Java library tolerates only one minute of skew between two snapshots.
const maxClockSkew = 60 * 60 * 1000

// hasAllSnapshotsSince reports whether the history has no gap in which added could have expired. It
// stands in for sequence numbers in format version 1. A snapshot that was rolled back and then
// expired leaves no gap, but the table no longer references its files either.
func (t *table) hasAllSnapshotsSince(added snapshot) bool {
	if added.hasParent() && !t.mentions(*added.Parent) {
		return false
	}
	ancestors := map[int64]bool{}
	for s := added; s.hasParent() && !ancestors[*s.Parent]; s = t.byID()[*s.Parent] {
		ancestors[*s.Parent] = true
	}
	for _, s := range t.Snapshots {
		if !s.hasParent() || ancestors[*s.Parent] || s.Time < added.Time-maxClockSkew {
			continue
		}
		if _, ok := t.byID()[*s.Parent]; !ok {
			return false
		}
	}
	return true
}

// wasOnMain reports whether the main branch contains added, or did so before a rollback.
func (t *table) wasOnMain(added snapshot) bool {
	if slices.Contains(t.Log, logEntry{*added.ID}) {
		return true
	}
	head, err := strconv.ParseInt(t.head("main"), 10, 64)
	return err == nil && t.descendsFrom(head, added)
}

// descendsFrom reports whether head is added or one of its descendants. If the snapshots in between
// have expired, it falls back to the snapshot log.
func (t *table) descendsFrom(head int64, added snapshot) bool {
	for range len(t.Snapshots) + 1 { // bounded, because clients can create a cycle
		s, exists := t.byID()[head]
		switch {
		case head == *added.ID:
			return true
		case added.hasParent() && head == *added.Parent:
			return false
		case !exists:
			return slices.Contains(t.Log, logEntry{*added.ID})
		// No ancestor of s can be the added snapshot.
		case !s.hasParent() || s.Sequence < added.Sequence:
			return false
		}
		head = *s.Parent
	}
	return false
}
