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

// ErrExpired means that the client must start a new scan. Its plan ID or plan task is no longer valid, because the table
// was replaced, a snapshot has expired, or the plan would have different files.
var ErrExpired = errors.New("the scan cannot be planned again")

// Scan selects files from one snapshot of a table, so later commits do not change the result. Its JSON is a part of
// plan IDs and plan tasks.
type Scan struct {
	// Table is the UUID of the table.
	Table string `json:"t"`
	// Snapshot is nil for a table without snapshots.
	Snapshot *int64 `json:"s,omitempty"`
	// After is the ID of an ancestor of Snapshot, or nil. The scan then has only files that were added after this ancestor.
	After *int64 `json:"a,omitempty"`
	// Schema is the ID of the schema that the filter refers to.
	Schema int             `json:"c"`
	Filter json.RawMessage `json:"f,omitempty"`
	// IgnoreCase is true if the column names in the filter are case-insensitive.
	IgnoreCase bool `json:"i,omitempty"`
	// Stats has the IDs of the columns for which the client wants statistics.
	Stats []int `json:"m,omitempty"`
	// MinRows is the number of rows that the client needs, or 0 if it needs all rows.
	MinRows int64 `json:"r,omitempty"`
	// AllColumns is true if the request names all columns of the schema.
	AllColumns bool `json:"w,omitempty"`
	// Lineage is true if the request selects the column _last_updated_sequence_number.
	Lineage bool `json:"l,omitempty"`
	// FilterRemoved is true in a plan ID without the filter, which would make the ID too long.
	FilterRemoved bool `json:"x,omitempty"`
}

// Table has the parts of a table's metadata that the planner reads. The methods are those of [table.Metadata].
type Table interface {
	TableUUID() uuid.UUID
	CurrentSchema() *iceberg.Schema
	Schemas() []*iceberg.Schema
	PartitionSpecByID(id int) *iceberg.PartitionSpec
	CurrentSnapshot() *table.Snapshot
	SnapshotByID(id int64) *table.Snapshot
}

// Plan is [Scan.PlanTable] for the metadata of iceberg-go.
//
// Deprecated: Use [Scan.PlanTable], which accepts the same metadata.
func (s *Scan) Plan(ctx context.Context, metadata table.Metadata, files iceio.IO, maxManifests int) (*Plan, error) {
	return s.PlanTable(ctx, metadata, files, maxManifests)
}

// PlanTable finds all files of a scan at once. For the same scan, it always returns the same files in the same order. A server
// should use a [Planner], which does not plan the scan again for each part.
//
// The cause of the error is [ErrExpired], or the error has one of these kinds: [fault.NotFound] for a missing manifest;
// [fault.Unavailable] or [fault.Denied] for an error of the storage; [fault.Unsupported] for a damaged manifest, or if the
// snapshot has too many files or more than maxManifests manifests.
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

// findSchemaAndSnapshot returns no snapshot for an empty table. The cause of its errors is [ErrExpired].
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

// useClientPlanning ends the message of each refusal.
const useClientPlanning = "Use client planning: set scan-planning-mode to client"

// unsupportedError returns the error for a scan that the server does not plan.
func unsupportedError(reason string, args ...any) error {
	return fault.New(fault.Unsupported, reason, args...)
}

// planError converts an error of planning to an error for the client. The message omits the text of iceberg-go's errors,
// which can contain parts of a file that the client may not read.
func (s *Scan) planError(err error) error {
	var known *fault.Error
	var busy *runtime.Error
	switch {
	case err == nil, s.Snapshot == nil, errors.As(err, &busy):
		return err
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("plan a scan of snapshot %d: %w", *s.Snapshot, err)
	case !errors.As(err, &known):
		return fault.Wrap(err, fault.Unsupported, "This server cannot plan a scan of snapshot %d. %s", *s.Snapshot, useClientPlanning)
	}
	kind, message := known.Kind, known.Message
	if kind == fault.Unsupported || kind == fault.Invalid { // Invalid is a file with an invalid location or content
		kind, message = fault.Unsupported, message+". "+useClientPlanning
	}
	return fault.Wrap(cmp.Or(known.Unwrap(), err), kind, "Cannot plan a scan of snapshot %d: %s", *s.Snapshot, message)
}
