package planning

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/apache/iceberg-go"
	iceio "github.com/apache/iceberg-go/io"
	"github.com/apache/iceberg-go/table"
	"github.com/google/uuid"

	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/runtime"
)

// ErrExpired means that a plan ID or plan task is no longer valid, because the table was replaced,
// a snapshot has expired, or the plan would have different files. The client must start a new scan.
var ErrExpired = errors.New("the scan cannot be planned again")

// Scan selects files from one snapshot of a table, so later commits don't change the result. Its
// JSON is embedded in plan IDs and plan tasks.
type Scan struct {
	// Table is the UUID of the table.
	Table string `json:"t"`
	// Snapshot is nil for a table without snapshots.
	Snapshot *int64 `json:"s,omitempty"`
	// After, if non-nil, is the ID of an ancestor of Snapshot. The scan then includes only files
	// added after that ancestor.
	After *int64 `json:"a,omitempty"`
	// Schema is the ID of the schema that the filter refers to.
	Schema int             `json:"c"`
	Filter json.RawMessage `json:"f,omitempty"`
	// IgnoreCase is true if the column names in the filter are case-insensitive.
	IgnoreCase bool `json:"i,omitempty"`
	// Stats holds the IDs of the columns for which the client wants statistics.
	Stats []int `json:"m,omitempty"`
	// MinRows is the number of rows that the client needs, or 0 if it needs all rows.
	MinRows int64 `json:"r,omitempty"`
	// AllColumns is true if the request names all columns of the schema.
	AllColumns bool `json:"w,omitempty"`
	// Lineage is true if the request selects _last_updated_sequence_number.
	Lineage bool `json:"l,omitempty"`
	// FilterRemoved is true in a plan ID from which the filter was omitted because it was too long.
	FilterRemoved bool `json:"x,omitempty"`
}

// Table is the subset of [table.Metadata] that the planner needs.
type Table interface {
	TableUUID() uuid.UUID
	CurrentSchema() *iceberg.Schema
	Schemas() []*iceberg.Schema
	PartitionSpecByID(id int) *iceberg.PartitionSpec
	CurrentSnapshot() *table.Snapshot
	SnapshotByID(id int64) *table.Snapshot
}

// PlanTable finds all files of a scan at once. The same scan always yields the same files in the
// same order. Servers should use a [Planner] instead, which doesn't replan the scan for each part.
//
// Errors either wrap [ErrExpired] or have one of these kinds: [fault.NotFound] for a missing
// manifest; [fault.Unavailable] or [fault.Denied] for a storage error; [fault.Unsupported] for a
// corrupt manifest, or a snapshot with too many files or more than maxManifests manifests.
func (s *Scan) PlanTable(ctx context.Context, metadata Table, files iceio.IO, maxManifests int) (*Plan, error) {
	const maxMemory = 1 << 30
	plan := NewPlanner(maxManifests).newPlan(ctx, s, Source{Table: metadata, Files: files})
	plan.memory.capacity = maxMemory
	if err := plan.loadIndex(ctx); err != nil {
		return nil, err
	}
	if err := plan.loadFiles(ctx, allManifests); err != nil {
		return nil, err
	}
	return plan, nil
}

// findSchemaAndSnapshot resolves the scan's IDs. snapshot is nil for an empty table. Errors wrap
// [ErrExpired].
func (s *Scan) findSchemaAndSnapshot(metadata Table) (schema *iceberg.Schema, snapshot *table.Snapshot, err error) {
	schema = findSchema(metadata, s.Schema)
	if s.Snapshot != nil {
		snapshot = metadata.SnapshotByID(*s.Snapshot)
	}
	switch {
	case metadata.TableUUID().String() != s.Table:
		err = fmt.Errorf("%w: it is for another table", ErrExpired)
	case s.FilterRemoved:
		err = fmt.Errorf("%w: its filter is too long for a plan ID", ErrExpired)
	case schema == nil:
		err = fmt.Errorf("%w: schema %d was removed", ErrExpired, s.Schema)
	case s.Snapshot != nil && snapshot == nil:
		err = fmt.Errorf("%w: snapshot %d has expired", ErrExpired, *s.Snapshot)
	case s.After != nil && snapshot != nil && !isAncestor(metadata, *s.After, *s.Snapshot):
		err = fmt.Errorf("%w: a snapshot between %d and %d has expired", ErrExpired, *s.After, *s.Snapshot)
	}
	return schema, snapshot, err
}

// useClientPlanning is appended to the message whenever the server declines to plan a scan.
const useClientPlanning = "Use client planning: set scan-planning-mode to client"

// unsupportedError returns the error for a scan that the server won't plan.
func unsupportedError(reason string, args ...any) error {
	return fault.New(fault.Unsupported, reason, args...)
}

// planError converts a planning error to one for the client. The message omits iceberg-go's error
// text, which can quote parts of a file that the client may not read.
func (s *Scan) planError(err error) error {
	known, isKnown := errors.AsType[*fault.Error](err)
	_, isBusy := errors.AsType[*runtime.Error](err)
	switch {
	case err == nil, s.Snapshot == nil, isBusy:
		return err
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("plan a scan of snapshot %d: %w", *s.Snapshot, err)
	case !isKnown:
		return fault.Wrap(err, fault.Unsupported, "This server cannot plan a scan of snapshot %d. %s", *s.Snapshot, useClientPlanning)
	}
	kind, message := known.Kind, known.Message
	// Here, Invalid means a file with an invalid location or content.
	if kind == fault.Unsupported || kind == fault.Invalid {
		kind, message = fault.Unsupported, message+". "+useClientPlanning
	}
	return fault.Wrap(cmp.Or(known.Unwrap(), err), kind, "Cannot plan a scan of snapshot %d: %s", *s.Snapshot, message)
}
