// Package commitcheck has Iceberg's rules for retries. They need only the JSON of a request and of
// the table's metadata. The guard, the client and the catalog server use them.
//
//   - Was a commit applied? [Commit.Check], or [Request.Resolve] for a whole request.
//   - May its files be deleted after a refusal? [Request.Find], and then [Finding.ConfirmsRefusal].
//   - Is it still in effect? [Commit.IsInEffect].
//   - May a request run again? [MayRunAgain] in a server, [Commit.IsSafeToRepeat] in a client.
//     Otherwise only if [Object.Footprint] is unchanged.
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
	assertsState bool     // a requirement is about more than the UUID
	actions      []string // of the updates, in lower case
	texts        []string // the JSON; a transaction can have several changes of a table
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
	c := &Commit{assertedRefs: map[string]int64{}, updatedRefs: map[string]int64{}}
	if err := c.add(commit); err != nil {
		return nil, err
	}
	return c, nil
}

// add appends the requirements and updates in a JSON text to the commit.
func (c *Commit) add(commit []byte) error {
	var body commitJSON
	if err := json.Unmarshal(commit, &body); err != nil {
		return fmt.Errorf("commitcheck: invalid commit: %w", err)
	}
	c.texts = append(c.texts, string(commit))
	for _, requirement := range body.Requirements {
		kind := strings.ToLower(requirement.Type)
		c.assertsState = c.assertsState || !strings.HasSuffix(kind, "-uuid")
		switch kind {
		case "assert-create":
			c.creates = true
		case "assert-table-uuid", "assert-view-uuid":
			c.assertedUUID = requirement.UUID
		case "assert-ref-snapshot-id":
			if _, isOwnUpdate := c.updatedRefs[requirement.Ref]; !isOwnUpdate && isSnapshotID(requirement.SnapshotID) {
				c.assertedRefs[requirement.Ref] = *requirement.SnapshotID
			}
		}
	}
	for i, update := range body.Updates {
		action := strings.ToLower(update.Action)
		c.actions = append(c.actions, action)
		switch action {
		case "assign-uuid":
			c.assignedUUID = update.UUID
		case "set-snapshot-ref":
			c.updatedRefs[update.Ref] = update.SnapshotID
		case "add-snapshot":
			if update.Snapshot == nil || update.Snapshot.ID == nil {
				return fmt.Errorf("commitcheck: invalid commit: updates[%d].snapshot.snapshot-id is missing", i)
			}
			c.snapshots = append(c.snapshots, *update.Snapshot)
		}
	}
	return nil
}

// IsRecognizable reports whether the commit adds a snapshot, or creates a table with a UUID. For
// other commits, [Commit.Check] always returns [Unknown].
func (c *Commit) IsRecognizable() bool {
	createsWithUUID := c.creates && c.assignedUUID != ""
	return len(c.snapshots) > 0 || createsWithUUID
}

// FitsAnyTable reports whether the commit has updates, but requires neither a UUID, nor a snapshot of a ref, nor
// that its table does not exist. A new table of the same name would then accept it too.
func (c *Commit) FitsAnyTable() bool {
	identifiesTable := c.assertedUUID != "" || len(c.assertedRefs) > 0 || c.creates
	return len(c.actions) > 0 && !identifiesTable
}

// Creates reports whether the commit requires that its table does not exist.
func (c *Commit) Creates() bool { return c.creates }
