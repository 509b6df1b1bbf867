// Package tables forwards to the tables of the library's metadata engine.
//
// Deprecated: Use package [github.com/onceberg/onceberg/metadata].
package tables

import (
	"context"
	"time"

	"github.com/apache/iceberg-go/io"
	"github.com/apache/iceberg-go/table"

	"github.com/onceberg/onceberg/cmd/server/catalog/internal/icebergtypes"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/purge"
	"github.com/onceberg/onceberg/commitcheck"
	"github.com/onceberg/onceberg/internal/metadata"
	"github.com/onceberg/onceberg/internal/metadata/tables"
)

// SnapshotMode selects the snapshots in a loadTable response.
type SnapshotMode = tables.SnapshotMode

// ParseSnapshotMode parses the query parameter.
func ParseSnapshotMode(text string) (SnapshotMode, error) { return tables.ParseSnapshotMode(text) }

// ETag returns the quoted entity tag of a table's metadata in the given mode.
func ETag(metadataLocation string, mode SnapshotMode) string {
	return tables.ETag(metadataLocation, mode)
}

// Values of the "snapshots" query parameter.
const (
	AllSnapshots        = tables.AllSnapshots
	ReferencedSnapshots = tables.ReferencedSnapshots
)

// ScanMetadata holds the parts of a table that scan planning needs.
type ScanMetadata = icebergtypes.ScanMetadata

// Table is one version of a table's metadata.
type Table tables.Table

func (t *Table) engine() *tables.Table { return (*tables.Table)(t) }

// NewTable returns the table of a metadata file that the catalog has stored.
func NewTable(metadataLocation string, text []byte) *Table {
	return (*Table)(tables.NewTable(metadataLocation, text))
}

// ParseFile parses an existing metadata file, so that its table can be registered.
func ParseFile(metadataLocation string, text []byte) (*Table, error) {
	t, err := tables.ParseFile(metadataLocation, text)
	return (*Table)(t), err
}

// Size returns an estimate of the table's memory in bytes.
func (t *Table) Size() int64 { return t.engine().Size() }

// Identity returns the UUID and the location of the table.
func (t *Table) Identity() (*metadata.Identity, error) { return t.engine().Identity() }

// PreviousLocations returns the locations of earlier metadata files, newest first.
func (t *Table) PreviousLocations() ([]string, error) { return t.engine().PreviousLocations() }

// MetadataFor returns the metadata with the snapshots that mode selects.
func (t *Table) MetadataFor(mode SnapshotMode) ([]byte, error) { return t.engine().MetadataFor(mode) }

// ScanMetadata returns the metadata for planning a scan.
func (t *Table) ScanMetadata() (*ScanMetadata, error) {
	return icebergtypes.NewScanMetadata(t.engine())
}

// Iceberg parses the metadata with iceberg-go.
func (t *Table) Iceberg() (table.Metadata, error) {
	parsed, err := table.ParseMetadataBytesDeferredSnapshots(t.Metadata)
	if err != nil {
		return nil, metadata.FileError(t.MetadataLocation, err)
	}
	return parsed, nil
}

// Purge calls remove with all files of a dropped table, in several batches.
func (t *Table) Purge(ctx context.Context, files io.IO, remove func(locations []string) error) error {
	return purge.Table(ctx, t.engine(), files, func(string) {}, remove)
}

// CreateRequest is a parsed createTable request.
type CreateRequest tables.CreateRequest

// ParseCreate parses the body of a createTable request.
func ParseCreate(body []byte) (*CreateRequest, error) {
	r, err := tables.ParseCreate(body)
	return (*CreateRequest)(r), err
}

// Build returns the new table.
func (r *CreateRequest) Build(location string, now time.Time, newUUID func() string) (*Table, error) {
	t, err := (*tables.CreateRequest)(r).Build(location, now, newUUID)
	return (*Table)(t), err
}

// Commit is a parsed commit to a table.
type Commit tables.Commit

func (c *Commit) engine() *tables.Commit { return (*tables.Commit)(c) }

// ParseCommit parses the body of an updateTable request, or one table change of a transaction.
func ParseCommit(body []byte) (*Commit, error) {
	c, err := tables.ParseCommit(body)
	return (*Commit)(c), err
}

// Creates reports whether the commit creates a table.
func (c *Commit) Creates() bool { return c.engine().Creates() }

// Updates returns the number of updates.
func (c *Commit) Updates() int { return c.engine().Updates() }

// Check looks for the commit in a version of a table.
func (c *Commit) Check(t *Table) (commitcheck.Result, error) { return c.engine().Check(t.engine()) }

// AppliedTo reports whether [Commit.Check] finds that the commit was applied.
func (c *Commit) AppliedTo(t *Table) (bool, error) { return c.engine().AppliedTo(t.engine()) }

// NeverAppliedTo reports whether [Commit.Check] finds that the commit was not applied.
func (c *Commit) NeverAppliedTo(t *Table) (bool, error) { return c.engine().NeverAppliedTo(t.engine()) }

// MayBeIn reports whether the table may use files of the commit.
func (c *Commit) MayBeIn(t *Table) (bool, error) { return c.engine().MayBeIn(t.engine()) }

// Result is the result of a commit. Its fields are those of [tables.Result].
type Result struct {
	Table                    *Table
	Changed, Repeated, Moved bool
	Expired                  []string
}

// Apply checks the requirements and applies the updates to current, which is nil for a new table.
func (c *Commit) Apply(ctx context.Context, current *Table, now time.Time, newUUID func() string) (*Result, error) {
	r, err := c.engine().Apply(ctx, current.engine(), now, newUUID)
	if err != nil {
		return nil, err
	}
	return &Result{(*Table)(r.Table), r.Changed, r.Repeated, r.Moved, r.Expired}, nil
}
