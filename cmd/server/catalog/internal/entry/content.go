package entry

import (
	"context"
	"io/fs"

	iceio "github.com/apache/iceberg-go/io"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/files"
	"github.com/onceberg/onceberg/internal/metadata/history"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
	"github.com/onceberg/onceberg/internal/metadata/storage"
	"github.com/onceberg/onceberg/internal/metadata/tables"
	"github.com/onceberg/onceberg/internal/metadata/views"
	"github.com/onceberg/onceberg/internal/work"
)

// Content is the content of a metadata file: a table or a view. Requests share it and must not change it.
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

// CopySize returns the bytes that a commit reserves for the next version.
func (c Content) CopySize() int64 {
	if c.Table != nil {
		return c.Table.CopySize()
	}
	return int64(len(c.View.Metadata))
}

// Size returns the bytes that the content needs in memory.
func (c Content) Size() int64 {
	if c.Table != nil {
		return c.Table.Size()
	}
	return int64(cap(c.View.Metadata))
}

// Property returns a property of the table or view, or an empty text.
func (c Content) Property(key string) string {
	if c.Table != nil {
		return c.Table.Property(key)
	}
	value, _ := rawjson.AsString(rawjson.Member(rawjson.Member(c.View.Metadata, "properties"), key)) // empty if it is missing
	return value
}

// File is a metadata file of a table or view. It may not be written yet.
type File struct {
	Kind database.Kind
	// UUID and Location are the UUID and the location of the table or view.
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

// Read reads a metadata file that an entry points to, or has pointed to, without the cache. It checks only that the
// text is JSON, because responses contain the text without another check.
func Read(ctx context.Context, store *files.Store, kind database.Kind, location string) (Content, error) {
	text, err := store.ReadStored(ctx, location)
	if err != nil {
		return Content{}, storage.StoredFileError(location, err)
	}
	return NewContent(kind, location, text)
}

// ReadLogged is Read for a file in the metadata-log of a table. The log of a registered table can name any location, so
// the store must not treat the file as one that the catalog has accepted.
func ReadLogged(ctx context.Context, store iceio.IO, location string) (Content, error) {
	open := func(_ context.Context, location string) (fs.File, error) { return store.Open(location) }
	table, err := history.Read(ctx, location, open)
	return Content{Table: table}, err
}

// NewContent returns the content of a file that the catalog has accepted earlier. It checks only that the text is JSON.
func NewContent(kind database.Kind, location string, text []byte) (Content, error) {
	if err := storage.CheckStored(location, text); err != nil {
		return Content{}, err
	}
	if kind == database.View {
		return Content{View: &views.View{MetadataLocation: location, Metadata: text}}, nil
	}
	return Content{Table: tables.NewTable(location, text)}, nil
}

// ReadInBackground is Read for work outside of a request. It waits until the file fits the limit for work. Call release
// when the content is no longer used, also after an error.
func ReadInBackground(ctx context.Context, store *files.Store, kind database.Kind, location string) (_ Content, release func(), _ error) {
	return work.Hold(ctx, func(ctx context.Context) (Content, error) { return Read(ctx, store, kind, location) })
}
