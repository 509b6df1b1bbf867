package entry

import (
	"context"
	"io/fs"

	iceio "github.com/apache/iceberg-go/io"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/files"
	"github.com/onceberg/onceberg/internal/metadata/history"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
	"github.com/onceberg/onceberg/internal/metadata/storage"
	"github.com/onceberg/onceberg/internal/metadata/tables"
	"github.com/onceberg/onceberg/internal/metadata/views"
	"github.com/onceberg/onceberg/internal/metadata/work"
)

// Content is the content of a metadata file: either a table or a view. It is shared between
// requests and must not be modified.
type Content struct {
	Table *tables.Table
	View  *views.View
}

// Text returns the JSON of the file.
func (c Content) Text() []byte {
	if c.Table != nil {
		return c.Table.Metadata
	}
	return c.View.Metadata
}

// CopySize returns the number of bytes that a commit reserves for the next version.
func (c Content) CopySize() int64 {
	if c.Table != nil {
		return c.Table.CopySize()
	}
	return int64(len(c.View.Metadata))
}

// Size returns the content's size in memory, in bytes.
func (c Content) Size() int64 {
	if c.Table != nil {
		return c.Table.Size()
	}
	return int64(cap(c.View.Metadata))
}

// Property returns a property of the table or view, or "" if it isn't set.
func (c Content) Property(key string) string {
	if c.Table != nil {
		return c.Table.Property(key)
	}
	value, _ := rawjson.AsString(rawjson.Member(rawjson.Member(c.View.Metadata, "properties"), key))
	return value
}

// File is the metadata file of a table or view. It may not have been written yet.
type File struct {
	Kind database.Kind
	// UUID and Location are those of the table or view.
	UUID, Location   string
	MetadataLocation string
	Content          Content
	// IsWritten is true if the file exists already.
	IsWritten bool
}

// TableFile returns the metadata file of a table.
func TableFile(t *tables.Table) (File, error) {
	identity, err := t.Identity()
	if err != nil {
		return File{}, err
	}
	return File{database.Table, identity.UUID, identity.Location, t.MetadataLocation, Content{Table: t}, false}, nil
}

// ViewFile returns the metadata file of a view.
func ViewFile(v *views.View) (File, error) {
	identity, err := v.Identity()
	if err != nil {
		return File{}, err
	}
	return File{database.View, identity.UUID, identity.Location, v.MetadataLocation, Content{View: v}, false}, nil
}

// File returns the metadata file with this content.
func (c Content) File() (File, error) {
	if c.Table != nil {
		return TableFile(c.Table)
	}
	return ViewFile(c.View)
}

// Read reads a metadata file that an entry points or pointed to, bypassing the cache. It checks
// only that the file is valid JSON, because responses embed it verbatim.
func Read(ctx context.Context, store *files.Store, kind database.Kind, location string) (Content, error) {
	text, err := store.ReadStored(ctx, location)
	if err != nil {
		return Content{}, storage.StoredFileError(location, err)
	}
	return NewContent(kind, location, text)
}

// ReadLogged is like Read, for a file in a table's metadata-log. A registered table's log can name
// any location, so the store must not treat the file as one that the catalog has accepted.
func ReadLogged(ctx context.Context, store iceio.IO, location string) (Content, error) {
	open := func(_ context.Context, location string) (fs.File, error) { return store.Open(location) }
	table, err := history.Read(ctx, location, open)
	return Content{Table: table}, err
}

// NewContent returns the content of a file that the catalog accepted earlier. It checks only that
// text is valid JSON.
func NewContent(kind database.Kind, location string, text []byte) (Content, error) {
	if err := storage.CheckStored(location, text); err != nil {
		return Content{}, err
	}
	if kind == database.View {
		return Content{View: &views.View{MetadataLocation: location, Metadata: text}}, nil
	}
	return Content{Table: tables.NewTable(location, text)}, nil
}

// ReadInBackground is like Read, for use outside a request. It waits until the file fits within the
// work limit. Call release when done with the content, even after an error.
func ReadInBackground(ctx context.Context, store *files.Store, kind database.Kind, location string) (_ Content, release func(), _ error) {
	return work.Hold(ctx, func(ctx context.Context) (Content, error) { return Read(ctx, store, kind, location) })
}
