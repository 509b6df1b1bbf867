package metadata

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Commit checks the requirements of a commit and returns the metadata after its updates. request
// is the body of updateTable. current is the content of the table's metadata file, and file is its
// location. If current is nil, the commit creates the table, by default at newLocation.
//
// If the commit changes nothing, Commit returns current.
func Commit(request, current []byte, file, newLocation string) ([]byte, error) {
	var commit struct {
		Requirements []requirement `json:"requirements"`
		Updates      []update      `json:"updates"`
	}
	if err := json.Unmarshal(request, &commit); err != nil {
		return nil, invalid("Invalid commit: %v", err)
	}
	t := newEmptyTable(newLocation)
	if current != nil {
		if err := json.Unmarshal(current, t); err != nil {
			return nil, fmt.Errorf("read %s: %w", file, err)
		}
	}
	for _, r := range commit.Requirements {
		if err := t.checkRequirement(r); err != nil {
			return nil, err
		}
	}
	if err := t.applyAll(commit.Updates); err != nil {
		return nil, err
	}
	text, err := json.Marshal(t)
	if err != nil || bytes.Equal(text, current) {
		return text, err
	}
	if current != nil {
		t.logPreviousFile(file)
	}
	t.LastUpdated = t.now()
	return json.Marshal(t)
}

// now returns the current time in milliseconds, but never a time before the table's last change.
// Clients refuse metadata with logs that are not in order.
func (t *table) now() int64 { return max(time.Now().UnixMilli(), t.LastUpdated) }

func (t *table) logPreviousFile(file string) {
	limit, err := strconv.Atoi(t.Properties["write.metadata.previous-versions-max"])
	if err != nil {
		limit = 100
	}
	t.MetadataLog = append(t.MetadataLog, metadataLogEntry{file, t.LastUpdated})
	t.MetadataLog = t.MetadataLog[max(0, len(t.MetadataLog)-max(1, limit)):]
}

// requirement has the members of all types of requirements.
type requirement struct {
	Type            string `json:"type"`
	UUID            string `json:"uuid"`
	Ref             string `json:"ref"`
	SnapshotID      *int64 `json:"snapshot-id"` // nil if the ref must not exist
	SchemaID        int32  `json:"current-schema-id"`
	LastColumnID    int32  `json:"last-assigned-field-id"`
	SpecID          int32  `json:"default-spec-id"`
	LastPartitionID int32  `json:"last-assigned-partition-id"`
	SortOrderID     int32  `json:"default-sort-order-id"`
}

func (t *table) checkRequirement(r requirement) error {
	switch r.Type {
	case "assert-create":
		if t.exists() {
			return conflict("table already exists")
		}
	case "assert-table-uuid":
		if !strings.EqualFold(r.UUID, t.UUID) {
			return conflict("UUID does not match: expected %s != %s", r.UUID, t.UUID)
		}
	case "assert-ref-snapshot-id":
		current, exists := t.Refs[r.Ref]
		if exists != (r.SnapshotID != nil) || exists && current.SnapshotID != *r.SnapshotID {
			return conflict("branch or tag %s has changed", r.Ref)
		}
	case "assert-current-schema-id":
		return requireID("current schema", r.SchemaID, t.CurrentSchemaID)
	case "assert-last-assigned-field-id":
		return requireID("last assigned field id", r.LastColumnID, t.LastColumnID)
	case "assert-default-spec-id":
		return requireID("default partition spec", r.SpecID, t.DefaultSpecID)
	case "assert-last-assigned-partition-id":
		return requireID("last assigned partition id", r.LastPartitionID, t.LastPartitionID)
	case "assert-default-sort-order-id":
		return requireID("default sort order", r.SortOrderID, t.DefaultSortOrderID)
	default:
		return invalid("Unknown requirement: %s", r.Type)
	}
	return nil
}

// exists is false for the table of newEmptyTable.
func (t *table) exists() bool { return len(t.Schemas) > 0 }

func requireID(name string, expected, actual int32) error {
	if expected != actual {
		return conflict("%s changed: expected id %d != %d", name, expected, actual)
	}
	return nil
}
