// Package tables creates tables, applies commits to them, and registers existing metadata files.
//
// The package works on the JSON text of the metadata (see package rawjson). iceberg-go has a metadata builder, but it
// decodes the text into structs and loses the members that it does not know. A commit checks only what it changes. Tests
// check that Iceberg's Java library and iceberg-go can read all results.
//
// The rules and the error messages are those of Apache's implementation, because compatibility tests compare them. Where
// iceberg-go's builder differs, this package follows Apache. docs/server/metadata.md lists the deliberate differences.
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

// Table is one version of a table's metadata. A commit does not change it, but returns a new Table. It is safe for
// concurrent use, and parses its text at most once, so it is the value for a cache.
type Table struct {
	// MetadataLocation is the location of the metadata file. It is empty for a staged table.
	MetadataLocation string
	// Metadata is the content of the file without compression. Clients get the same text. If a file of version 1
	// omits the IDs of the current schema, spec or sort order, [NewTable] adds them.
	Metadata []byte
	// index is nil in a Table that is written as a literal. Each use of such a table parses its text.
	index *index
}

// NewTable returns the table of a metadata file that the catalog has stored. It does not check the text, which must not
// be changed afterwards.
func NewTable(metadataLocation string, text []byte) *Table {
	return newIndexedTable(metadataLocation, withCurrentIDs(text))
}

func newIndexedTable(metadataLocation string, text []byte) *Table {
	return &Table{MetadataLocation: metadataLocation, Metadata: text, index: &index{text: text}}
}

// Size returns an estimate of the table's memory in bytes. It never changes, because it parses the text first.
func (t *Table) Size() int64 {
	return int64(cap(t.Metadata)+len(t.MetadataLocation)+4096) + max(int64(len(t.Metadata)/4), t.indexSize())
}

// CopySize returns the bytes that a commit reserves for its copy of the table.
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

// Property returns a property of the table. It is empty if the table does not have it, or if the metadata is damaged.
func (t *Table) Property(key string) string {
	c, err := t.content()
	if err != nil {
		return ""
	}
	return c.StringProperty(key, "")
}

// PreviousLocations returns the locations of the earlier metadata files in the table's log, the latest first.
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

// SnapshotMode selects the snapshots in a response of loadTable.
type SnapshotMode string

// The values of the query parameter "snapshots".
const (
	AllSnapshots SnapshotMode = "all"
	// ReferencedSnapshots selects the snapshots of branches and tags.
	ReferencedSnapshots SnapshotMode = "refs"
)

// ParseSnapshotMode parses the query parameter. An empty text means all snapshots.
func ParseSnapshotMode(text string) (SnapshotMode, error) {
	switch mode := SnapshotMode(text); mode {
	case "", AllSnapshots:
		return AllSnapshots, nil
	case ReferencedSnapshots:
		return mode, nil
	}
	return "", fault.New(fault.IllegalArgument, "Invalid snapshot mode: %s", text)
}

// MetadataFor returns the metadata with the snapshots of a mode. The snapshot log remains complete.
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

// ETag returns the quoted entity tag of the metadata in a mode. It depends on the text too, because a user can repair a file
// and register it again.
func (t *Table) ETag(mode SnapshotMode) string {
	i := t.index
	if !t.isIndexed() {
		i = &index{text: t.Metadata}
	}
	i.checksumOnce.Do(func() {
		// Each commit needs a tag, and processors compute both CRCs much faster than SHA-256. Only a writer of the file could
		// cause a collision on purpose.
		i.checksum = uint64(crc32.ChecksumIEEE(i.text))<<32 | uint64(crc32.Checksum(i.text, crc32.MakeTable(crc32.Castagnoli)))
	})
	return ETag(fmt.Sprintf("%s\n%x", t.MetadataLocation, i.checksum), mode)
}

// ETag returns a quoted entity tag for a metadata file that never changes.
func ETag(metadataLocation string, mode SnapshotMode) string {
	sum := sha256.Sum256([]byte(string(mode) + "\n" + metadataLocation))
	return fmt.Sprintf("%q", hex.EncodeToString(sum[:16]))
}
