package planning

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/onceberg/onceberg/internal/metadata/fault"
)

// Request is the body of a planTableScan request.
type Request struct {
	SnapshotID        *int64          `json:"snapshot-id"`
	StartSnapshotID   *int64          `json:"start-snapshot-id"`
	EndSnapshotID     *int64          `json:"end-snapshot-id"`
	Select            []string        `json:"select"`
	Filter            json.RawMessage `json:"filter"`
	CaseSensitive     *bool           `json:"case-sensitive"`
	UseSnapshotSchema bool            `json:"use-snapshot-schema"`
	StatsFields       []string        `json:"stats-fields"`
	MinRowsRequested  int64           `json:"min-rows-requested"`
}

// ParseRequest parses and validates a request body. An empty body selects all rows. Errors have
// kind [fault.Invalid].
func ParseRequest(body []byte) (*Request, error) {
	r := new(Request)
	if len(bytes.TrimSpace(body)) > 0 {
		if err := json.Unmarshal(body, r); err != nil {
			return nil, fault.New(fault.Invalid, "Invalid planTableScan request: %w", err)
		}
	}
	switch {
	case r.SnapshotID != nil && (r.StartSnapshotID != nil || r.EndSnapshotID != nil):
		return nil, fieldError("snapshot-id", "cannot be combined with start-snapshot-id or end-snapshot-id")
	case r.StartSnapshotID != nil && r.EndSnapshotID == nil:
		return nil, fieldError("end-snapshot-id", "is required with start-snapshot-id")
	case r.EndSnapshotID != nil && r.StartSnapshotID == nil:
		return nil, fieldError("start-snapshot-id", "is required with end-snapshot-id")
	case string(r.Filter) == "null":
		return nil, fieldError("filter", "must not be null")
	case r.MinRowsRequested < 0:
		return nil, fieldError("min-rows-requested", "must not be negative")
	}
	return r, nil
}

// fieldError returns the error for an invalid request field.
func fieldError(field, format string, args ...any) error {
	return fault.New(fault.Invalid, "Field /"+field+": "+format, args...)
}

// ResolveTable returns the scan that the request describes for a table. Errors have kind
// [fault.Invalid].
func (r *Request) ResolveTable(metadata Table) (*Scan, error) {
	scan := &Scan{
		Table: metadata.TableUUID().String(), Filter: r.Filter, After: r.StartSnapshotID, MinRows: r.MinRowsRequested,
		IgnoreCase: r.CaseSensitive != nil && !*r.CaseSensitive,
	}
	snapshot, err := r.findSnapshot(metadata)
	if err != nil {
		return nil, err
	}
	schema := metadata.CurrentSchema()
	if snapshot != nil {
		scan.Snapshot = &snapshot.SnapshotID
		if id := snapshot.SchemaID; r.UseSnapshotSchema && id != nil {
			if schema = findSchema(metadata, *id); schema == nil {
				return nil, fieldError("use-snapshot-schema", "schema %d of snapshot %d does not exist", *id, snapshot.SnapshotID)
			}
		}
	}
	scan.Schema = schema.ID
	columns, err := newColumns(schema, scan.IgnoreCase)
	if err != nil {
		return nil, err
	}
	err = r.checkSelected(columns)
	if err != nil && r.SnapshotID != nil && snapshot.SchemaID != nil {
		// PyIceberg selects from the snapshot's schema, but filters by the current one.
		if old, oldErr := newColumns(cmp.Or(findSchema(metadata, *snapshot.SchemaID), schema), scan.IgnoreCase); oldErr == nil {
			err = r.checkSelected(old)
		}
	}
	if err != nil {
		return nil, err
	}
	for _, name := range r.StatsFields {
		column, err := columns.find(name)
		if err != nil {
			return nil, fieldError("stats-fields", "%w", err)
		}
		scan.Stats = append(scan.Stats, column.ID)
	}
	scan.AllColumns = r.selectsAll(columns)
	scan.Lineage = slices.ContainsFunc(r.Select, func(name string) bool {
		return strings.EqualFold(name, iceberg.LastUpdatedSequenceNumberColumnName)
	})
	_, err = parseFilter(scan.Filter, columns, false)
	return scan, err
}

// selectsAll reports whether the request names every primitive column.
func (r *Request) selectsAll(columns *columns) bool {
	selected := map[int]bool{}
	for _, name := range r.Select {
		if column, err := columns.find(name); err == nil && columns.comparable[column.ID] != nil {
			selected[column.ID] = true
		}
	}
	return len(selected) == len(columns.comparable)
}

// checkSelected returns an error if a selected column does not exist.
func (r *Request) checkSelected(columns *columns) error {
	for _, name := range r.Select {
		if _, err := columns.find(name); err != nil && name != "*" && !isMetadataColumn(name) {
			return fieldError("select", "%w", err)
		}
	}
	return nil
}

// findSnapshot returns the snapshot to scan, or nil for a table without snapshots.
func (r *Request) findSnapshot(metadata Table) (*table.Snapshot, error) {
	field, id := "snapshot-id", r.SnapshotID
	if r.EndSnapshotID != nil {
		field, id = "end-snapshot-id", r.EndSnapshotID
	}
	if id == nil {
		return metadata.CurrentSnapshot(), nil
	}
	snapshot := metadata.SnapshotByID(*id)
	if snapshot == nil {
		return nil, fieldError(field, "the table has no snapshot %d", *id)
	}
	if start := r.StartSnapshotID; start != nil && !isAncestor(metadata, *start, *id) {
		return nil, fieldError("start-snapshot-id", "snapshot %d is not an ancestor of snapshot %d", *start, *id)
	}
	return snapshot, nil
}

// isAncestor reports whether ancestor is a proper ancestor of snapshot. The ancestor itself may
// have expired.
func isAncestor(metadata Table, ancestor, snapshot int64) bool {
	_, found := table.AncestorsBetween(snapshot, ancestor, metadata.SnapshotByID)
	return found && snapshot != ancestor
}

func findSchema(metadata Table, id int) *iceberg.Schema {
	if current := metadata.CurrentSchema(); current.ID == id {
		return current
	}
	for _, schema := range metadata.Schemas() {
		if schema.ID == id {
			return schema
		}
	}
	return nil
}

// isMetadataColumn reports whether name is an Iceberg metadata column, such as _file. Clients can
// select these even though no schema contains them.
func isMetadataColumn(name string) bool {
	name, _, _ = strings.Cut(name, ".") // _partition is a struct
	return slices.Contains([]string{
		"_file", "_pos", "_deleted", "_spec_id", "_partition", "_change_type", "_change_ordinal", "_commit_snapshot_id",
		iceberg.RowIDColumnName, iceberg.LastUpdatedSequenceNumberColumnName,
	}, strings.ToLower(name))
}
