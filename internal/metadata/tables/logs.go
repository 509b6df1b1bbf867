package tables

import (
	"fmt"
	"slices"

	"github.com/onceberg/onceberg/internal/metadata"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
)

// maxClockSkew is the tolerance for writers' clocks, in milliseconds: a snapshot may be this much
// older than its predecessor, or this far ahead of the server's clock.
const maxClockSkew = 60_000

// isMuchEarlier reports whether a is more than maxClockSkew before b. As in Java, the subtraction
// wraps around, so a difference that overflows 64 bits can also count as earlier.
func isMuchEarlier(a, b int64) bool { return a-b < -maxClockSkew }

// timeOf returns a log entry's timestamp.
func timeOf(entry rawjson.Value) int64 {
	time, _ := rawjson.AsInt64(rawjson.Member(entry, "timestamp-ms"))
	return time
}

// checkLog returns an error unless a log's timestamps, followed by lastUpdated, are in order to
// within maxClockSkew.
func checkLog[ID comparable](name string, log *metadata.List[ID], lastUpdated int64) error {
	next := lastUpdated
	for i, entry := range slices.Backward(log.Items()) {
		time, err := rawjson.AsInt64(rawjson.Member(entry.Text, "timestamp-ms"))
		if err != nil {
			return fmt.Errorf("%s[%d]: timestamp-ms: %w", name, i, err)
		}
		if isMuchEarlier(next, time) {
			return fmt.Errorf("%s[%d]: timestamp-ms %d is after the next change at %d", name, i, time, next)
		}
		next = time
	}
	return nil
}

// addToSnapshotLog adds an entry to the snapshot log when main changes.
func (s *state) addToSnapshotLog(id int64) {
	time, isNew := s.added[id]
	if !isNew {
		time = s.Now
	}
	s.snapshotLog.Add(id, fmt.Appendf(nil, `{"timestamp-ms":%d,"snapshot-id":%d}`, time, id))
	s.madeCurrent = append(s.madeCurrent, id)
}

// completeSnapshotLog repairs and validates the snapshot log at the end of a commit.
func (s *state) completeSnapshotLog() error {
	if len(s.madeCurrent) == 0 && !s.snapshotsRemoved {
		return nil
	}
	if time, isNew := s.added[s.currentSnapshot]; isNew && isMuchEarlier(s.clock, time) {
		// Accepting it would lock out all other writers until that time.
		return fault.New(fault.IllegalArgument,
			"Invalid snapshot timestamp %d: more than a minute ahead of the server's time %d", time, s.clock)
	}
	if err := s.trimSnapshotLog(); err != nil {
		return err
	}
	if s.hasFutureTime() {
		s.Now, s.lastUpdated = s.clock, min(s.lastUpdated, s.clock)
		clampTimes(s.snapshotLog, s.clock)
		clampTimes(s.metadataLog, s.clock)
	}
	entries := s.snapshotLog.Items()
	for i := max(1, len(entries)-len(s.madeCurrent)); i < len(entries); i++ {
		if time, last := timeOf(entries[i].Text), timeOf(entries[i-1].Text); isMuchEarlier(time, last) {
			return fault.New(fault.Invalid, "Invalid snapshot timestamp %d: before last snapshot log entry at %d", time, last)
		}
	}
	return nil
}

// hasFutureTime reports whether the stored table has a timestamp in the future, which stops clients
// from adding snapshots.
func (s *state) hasFutureTime() bool { return isMuchEarlier(s.clock, s.Now) }

// clampTimes caps every timestamp in log at limit.
func clampTimes[ID comparable](log *metadata.List[ID], limit int64) {
	entries := slices.Clone(log.Items())
	for i, entry := range entries {
		if object, err := rawjson.SplitObject(entry.Text); err == nil && timeOf(entry.Text) > limit {
			object.Set("timestamp-ms", rawjson.OfInt(limit))
			entries[i].Text = object.Text()
		}
	}
	log.SetItems(entries)
}

// lastSnapshotLogTime returns the time of the last entry in the snapshot log, or 0.
func (s *state) lastSnapshotLogTime() int64 {
	entries := s.snapshotLog.Items()
	if len(entries) == 0 {
		return 0
	}
	return timeOf(entries[len(entries)-1].Text)
}

// trimSnapshotLog removes the entries for new snapshots that were current only between two of the
// commit's updates. If a logged snapshot was removed, it also drops all earlier entries, because
// with a gap, time travel would find an older snapshot that wasn't current at the requested time.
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

// addToMetadataLog appends the previous metadata file to the metadata log and drops the oldest
// entries. It returns the dropped files if the table's properties call for deleting them.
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
