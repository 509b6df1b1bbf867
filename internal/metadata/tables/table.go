// Package tables creates tables, applies commits to them, and registers existing metadata files.
// Start with [ParseCreate], [Commit.Apply] and [ParseFile].
//
// It edits the metadata's raw JSON (see package rawjson) rather than using iceberg-go's metadata
// builder, which decodes into structs and drops unknown fields. A commit validates only what it
// changes. Tests verify that Iceberg's Java library and iceberg-go can read every result.
//
// The rules and error messages match Apache's implementation, because compatibility tests compare
// them. Where iceberg-go's builder differs, this package follows Apache. The public package
// metadata lists the deliberate deviations.
package tables

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/onceberg/onceberg/internal/metadata"
	"github.com/onceberg/onceberg/internal/metadata/fault"
)

// Table is one immutable version of a table's metadata; a commit returns a new Table. It is safe
// for concurrent use and parses its JSON at most once, which makes it suitable for caching.
type Table struct {
	// MetadataLocation is the location of the metadata file. It is empty for a staged table.
	MetadataLocation string
	// Metadata is the file's decompressed content, exactly as clients receive it. If a version 1
	// file omits the ID of the current schema, spec or sort order, [NewTable] adds it. It also
	// raises a last-column-id that is too low.
	Metadata []byte
	// index is nil in a Table built as a struct literal, which is reparsed on every use.
	index *index
}

// NewTable returns the table for a metadata file that the catalog has stored. It doesn't validate
// text, which must not be modified afterward.
func NewTable(metadataLocation string, text []byte) *Table {
	text, raisedBy := withLastColumnID(withCurrentIDs(text))
	t := newIndexedTable(metadataLocation, text)
	t.index.uncountedColumns = raisedBy
	return t
}

func newIndexedTable(metadataLocation string, text []byte) *Table {
	return &Table{MetadataLocation: metadataLocation, Metadata: text, index: &index{text: text}}
}

// Size estimates the table's memory use in bytes. It parses the metadata first, so the result never
// changes.
func (t *Table) Size() int64 {
	return int64(cap(t.Metadata)+len(t.MetadataLocation)+4096) + max(int64(len(t.Metadata)/4), t.indexSize())
}

// CopySize returns the number of bytes that a commit reserves for its copy of the table.
func (t *Table) CopySize() int64 { return max(int64(len(t.Metadata)), t.indexSize()) }

// Identity returns the UUID and the location of the table.
func (t *Table) Identity() (*metadata.Identity, error) {
	if t.isIndexed() {
		if c, err := t.content(); err == nil {
			return &metadata.Identity{UUID: c.UUID, Location: c.Location}, nil
		}
	}
	return metadata.ReadIdentity(t.MetadataLocation, t.Metadata, "table-uuid")
}

// Property returns a table property, or "" if it is unset or the metadata is corrupt.
func (t *Table) Property(key string) string {
	c, err := t.content()
	if err != nil {
		return ""
	}
	return c.StringProperty(key, "")
}

// ColumnID returns the ID of the only column in the current schema with the given name.
func (t *Table) ColumnID(name string) (int, error) {
	s, err := readTable(t)
	if err != nil {
		return 0, err
	}
	schema, err := s.schema()
	if err != nil {
		return 0, metadata.FileError(t.MetadataLocation, fmt.Errorf("find column %q: %w", name, err))
	}
	return schema.ColumnID(name)
}

// PreviousLocations returns the locations in the table's metadata log, newest first.
func (t *Table) PreviousLocations() ([]string, error) {
	c, err := t.content()
	if err != nil {
		return nil, metadata.FileError(t.MetadataLocation, err)
	}
	var locations []string
	for _, entry := range slices.Backward(c.metadataLog.Items()) {
		locations = append(locations, entry.ID)
	}
	return locations, nil
}

// SnapshotMode selects which snapshots a loadTable response includes.
type SnapshotMode string

// Values of the "snapshots" query parameter.
const (
	AllSnapshots SnapshotMode = "all"
	// ReferencedSnapshots selects only the snapshots that branches and tags point to.
	ReferencedSnapshots SnapshotMode = "refs"
)

// ParseSnapshotMode parses the "snapshots" query parameter. An empty value means all snapshots.
func ParseSnapshotMode(text string) (SnapshotMode, error) {
	switch mode := SnapshotMode(text); mode {
	case "", AllSnapshots:
		return AllSnapshots, nil
	case ReferencedSnapshots:
		return mode, nil
	}
	return "", fault.New(fault.IllegalArgument, "Invalid snapshot mode: %s", text)
}

// MetadataFor returns the metadata with only the snapshots that mode selects. The snapshot log is
// left complete.
func (t *Table) MetadataFor(mode SnapshotMode) ([]byte, error) {
	if mode != ReferencedSnapshots {
		return t.Metadata, nil
	}
	c, err := t.content()
	if err != nil {
		return nil, metadata.FileError(t.MetadataLocation, err)
	}
	referenced := c.referencedSnapshots()
	if len(referenced) == c.snapshots.Len() {
		return t.Metadata, nil
	}
	object := c.Object.Clone()
	object.Set("snapshots", c.snapshots.Text(func(id int64) bool { return referenced[id] }))
	return object.Text(), nil
}

// ETag returns the quoted entity tag for the metadata in the given mode. It covers the content as
// well as the location, because a user can repair a file and register it again.
func (t *Table) ETag(mode SnapshotMode) string {
	i := t.index
	if !t.isIndexed() {
		i = &index{text: t.Metadata}
	}
	i.checksumOnce.Do(func() {
		// Every commit needs a tag, and CPUs compute these two CRCs much faster than SHA-256. Only
		// someone who can write the file could force a collision.
		i.checksum = uint64(crc32.ChecksumIEEE(i.text))<<32 | uint64(crc32.Checksum(i.text, crc32.MakeTable(crc32.Castagnoli)))
	})
	return ETag(fmt.Sprintf("%s\n%x", t.MetadataLocation, i.checksum), mode)
}

// ETag returns a quoted entity tag for a metadata file that never changes.
func ETag(metadataLocation string, mode SnapshotMode) string {
	sum := sha256.Sum256([]byte(string(mode) + "\n" + metadataLocation))
	return fmt.Sprintf("%q", hex.EncodeToString(sum[:16]))
}
