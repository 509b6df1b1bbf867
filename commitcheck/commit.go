// Package commitcheck finds out whether a commit was applied to an Iceberg table. It needs only
// the JSON of the commit and of the table's metadata.
//
// Some clients send a commit again without an Idempotency-Key after its response was lost. The
// requirements of the commit then fail, because the commit itself has changed the table. After a
// 409, the client deletes data files that the table uses. A server prevents this by calling [Check]
// before it refuses a commit. A client can call it after a lost response.
//
// Snapshot IDs and table UUIDs are random, so they identify a commit. The state of a commit that
// adds no snapshot and creates no table is always [Unknown].
package commitcheck

import (
	"encoding/json"
	"fmt"
	"strings"
)

// Commit has the parts of a commit that identify it. It is safe for concurrent use.
type Commit struct {
	creates      bool
	assignedUUID string
	assertedUUID string
	snapshots    []snapshot
	assertedRefs map[string]int64 // only refs that must exist
	updatedRefs  map[string]int64
}

// commitJSON has the members of a CommitTableRequest that Parse reads.
type commitJSON struct {
	Requirements []struct {
		Type       string `json:"type"`
		UUID       string `json:"uuid"`
		Ref        string `json:"ref"`
		SnapshotID *int64 `json:"snapshot-id"`
	} `json:"requirements"`
	Updates []struct {
		Action     string    `json:"action"`
		UUID       string    `json:"uuid"`
		Ref        string    `json:"ref-name"`
		SnapshotID int64     `json:"snapshot-id"`
		Snapshot   *snapshot `json:"snapshot"`
	} `json:"updates"`
}

// Parse reads the body of an updateTable request, or an element of "table-changes" in a
// commitTransaction request. It ignores requirements and updates that it does not know.
func Parse(commit []byte) (*Commit, error) {
	var body commitJSON
	if err := json.Unmarshal(commit, &body); err != nil {
		return nil, fmt.Errorf("commitcheck: invalid commit: %w", err)
	}
	c := &Commit{assertedRefs: map[string]int64{}, updatedRefs: map[string]int64{}}
	for _, requirement := range body.Requirements {
		switch strings.ToLower(requirement.Type) {
		case "assert-create":
			c.creates = true
		case "assert-table-uuid":
			c.assertedUUID = requirement.UUID
		case "assert-ref-snapshot-id":
			if isSnapshotID(requirement.SnapshotID) {
				c.assertedRefs[requirement.Ref] = *requirement.SnapshotID
			}
		}
	}
	for i, update := range body.Updates {
		switch strings.ToLower(update.Action) {
		case "assign-uuid":
			c.assignedUUID = update.UUID
		case "set-snapshot-ref":
			c.updatedRefs[update.Ref] = update.SnapshotID
		case "add-snapshot":
			if update.Snapshot == nil || update.Snapshot.ID == nil {
				return nil, fmt.Errorf("commitcheck: invalid commit: updates[%d].snapshot.snapshot-id is missing", i)
			}
			c.snapshots = append(c.snapshots, *update.Snapshot)
		}
	}
	return c, nil
}

// IsRecognizable reports whether the commit adds a snapshot, or creates a table with a UUID. For
// other commits, [Commit.Check] always returns [Unknown].
func (c *Commit) IsRecognizable() bool {
	return len(c.snapshots) > 0 || c.creates && c.assignedUUID != ""
}

// IsSafeToRepeat reports whether the commit's requirements prevent a second application: it
// requires that a ref is at a certain snapshot, and moves this ref to a new snapshot.
//
// The requirement that a ref or a table does not exist is not enough. Nessie 0.99 ignores it for
// refs, and it holds again after a table is renamed or dropped.
func (c *Commit) IsSafeToRepeat() bool {
	for ref, from := range c.assertedRefs {
		to, isUpdated := c.updatedRefs[ref]
		for _, added := range c.snapshots {
			if isUpdated && to != from && to == *added.ID {
				return true
			}
		}
	}
	return false
}
