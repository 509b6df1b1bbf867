package metadata

import (
	"cmp"
	"encoding/json"
	"sync/atomic"
	"time"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/internal/metadata/storage"
	"github.com/onceberg/onceberg/internal/metadata/tables"
)

// Table is one version of a table's metadata. It is immutable and safe for concurrent use. A commit
// carries the parsed parts over to the next version, so a catalog that caches tables parses only
// the first file of each.
type Table struct {
	File
	engine *tables.Table
	// reader reads the files in the metadata log. It is nil unless this version or an earlier one
	// came from a Reader.
	reader *Reader
}

func newTable(t *tables.Table, err error) (*Table, error) {
	if err != nil {
		return nil, storage.ResponseError(err)
	}
	identity, err := t.Identity()
	if err != nil {
		return nil, err
	}
	file := File{fileLocation: t.MetadataLocation, location: identity.Location, uuid: identity.UUID, text: t.Metadata}
	return &Table{File: file, engine: t}, nil
}

// withReader returns t with r as the reader for its metadata log. It returns nil if t is nil.
func (t *Table) withReader(r *Reader) *Table {
	if t == nil || t.reader == r {
		return t
	}
	return &Table{File: t.File, engine: t.engine, reader: r}
}

// unwrittenTable is like newTable, for a version whose file has a newly chosen name.
func unwrittenTable(t *tables.Table, err error) (*Table, error) {
	table, err := newTable(t, err)
	if err == nil {
		table.writes = new(atomic.Int32)
	}
	return table, err
}

// CreateTable builds a table from a createTable request, using defaultLocation unless the request
// specifies a location.
func CreateTable(request any, defaultLocation string) (*Table, error) {
	parsed, err := parseRequest(request, tables.ParseCreate)
	if err != nil {
		return nil, storage.ResponseError(err)
	}
	return unwrittenTable(parsed.Build(cmp.Or(parsed.Location, defaultLocation), time.Now(), uuid.NewString))
}

func storedTable(fileLocation string, text []byte) (*Table, error) {
	if err := storage.CheckStored(fileLocation, text); err != nil {
		return nil, err
	}
	return newTable(tables.NewTable(fileLocation, text), nil)
}

// SelectSnapshots returns the metadata and ETag for a loadTable response. mode is the snapshots
// query parameter: "all", "refs" or empty. The caller must not modify text. The ETag covers only
// the metadata, not read restrictions or labels; see runtime.NotModified.
func (t *Table) SelectSnapshots(mode string) (text json.RawMessage, etag string, err error) {
	parsed, err := tables.ParseSnapshotMode(mode)
	if err != nil {
		return nil, "", storage.ResponseError(err)
	}
	text, err = t.engine.MetadataFor(parsed)
	return text, t.engine.ETag(parsed), err
}

// ETag returns the ETag for a response that includes all snapshots.
func (t *Table) ETag() string { return t.engine.ETag(tables.AllSnapshots) }

// ColumnID returns the ID of a column in the current schema, such as for a row filter. Names are
// case-sensitive. Nested columns have dotted names, as in Iceberg: "address.city", "tags.element",
// "prices.key" and "prices.value". The fields of a struct in a list or map value may omit that
// level, as in "points.x" for "points.element.x". A dot within a name needs no quoting.
//
// It returns an error if the name is missing or ambiguous, which a schema change can cause. Fail the
// request in that case, rather than omit the filter.
func (t *Table) ColumnID(name string) (int64, error) {
	id, err := t.engine.ColumnID(name)
	return int64(id), err
}

// Size estimates the table's memory use in bytes, for enforcing a cache limit.
func (t *Table) Size() int { return int(t.engine.Size()) }
