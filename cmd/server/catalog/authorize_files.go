package catalog

import (
	"context"
	"errors"
	"slices"
	"sync"

	iceio "github.com/apache/iceberg-go/io"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/files"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/runtime"
)

// authorizeReadingEntries returns an error unless the principal may read all tables and views that a
// location belongs to.
func (c *Catalog) authorizeReadingEntries(ctx context.Context, location string, entries []*database.LocatedEntry) error {
	for _, e := range entries {
		allowed, err := c.authorizer.Allows(ctx, runtime.Principal(ctx), Access{ActionRead, string(e.Kind), e.Namespace(), e.Name})
		var response *runtime.Error
		if errors.As(err, &response) {
			return err
		}
		if err != nil || !allowed {
			return fault.Wrap(err, fault.Forbidden, "Not authorized to use %s: it belongs to another table or view", location)
		}
	}
	return nil
}

// authorizeReadingFile returns an error if a file belongs to a table or view that the principal
// may not read. It ignores the entry with the ID exceptID.
func (c *Catalog) authorizeReadingFile(ctx context.Context, r *database.Reader, exceptID, location string) error {
	if c.authorizer == nil {
		return nil
	}
	file, err := c.files.Resolve(location)
	if err != nil {
		return fault.New(fault.Invalid, "Cannot read file: %s: %w", location, err)
	}
	index, err := c.indexFolders(ctx, r, exceptID, files.ParentFolders(file))
	if err != nil {
		return err
	}
	return c.authorizeReadingEntries(ctx, location, index.entriesOf(file))
}

// authorizeAndSetFolders sets the folders of an entry with a new location. It refuses a location
// that overlaps with the location of a table or view that the principal may not read.
//
// The catalog puts new tables and views directly in defaultFolder. There, only an identical location
// is refused. Otherwise, a table with the location defaultFolder would prevent other principals from
// creating tables. With credentials, the stricter rules of authorizeIsolatedFolders apply.
func (c *Catalog) authorizeAndSetFolders(ctx context.Context, r *database.Reader, e *database.Entry, defaultFolder, location string) error {
	if err := c.setFolders(e, location); err != nil || c.authorizer == nil {
		return err
	}
	if c.isolates(location) || e.MetadataLocation != "" && c.isolates(e.MetadataLocation) {
		return c.authorizeIsolatedFolders(ctx, r, e)
	}
	own := e.Folders.Location
	folders, below := []string{own}, ""
	if resolved, err := c.files.Resolve(defaultFolder); err != nil || files.ParentFolder(own) != resolved {
		folders, below = append(folders, files.ParentFolders(own)...), own
	}
	entries, err := r.EntriesInFolders(ctx, folders, below)
	if err != nil {
		return err
	}
	return c.authorizeReadingEntries(ctx, location, slices.DeleteFunc(entries, func(other *database.LocatedEntry) bool {
		overlaps := slices.Contains(folders, other.Location) || below != "" && slices.Contains(files.ParentFolders(other.Location), below)
		return other.ID == e.ID || !overlaps
	}))
}

// authorizedIO is the storage for planning a scan. It refuses manifests that belong to
// a table or view that the principal may not read.
type authorizedIO struct {
	iceio.IO
	ctx     context.Context
	catalog *Catalog
	// own is the resolved location of the table.
	own string
	// checked has the folders outside of own whose manifests the principal may read.
	checked sync.Map
}

// Open implements iceio.IO.
func (s *authorizedIO) Open(location string) (iceio.File, error) {
	if err := s.authorize(location); err != nil {
		return nil, err
	}
	return s.IO.Open(location)
}

// authorize returns an error if the principal may not read a manifest.
func (s *authorizedIO) authorize(location string) error {
	file, err := s.catalog.files.Resolve(location)
	if err != nil {
		return nil //nolint:nilerr // Open returns the error for the client
	}
	folder := files.ParentFolder(file)
	if _, ok := s.checked.Load(folder); !ok && !slices.Contains(files.ParentFolders(file), s.own) {
		if err := s.catalog.authorizeReadingFile(s.ctx, s.catalog.db.Read(), "", location); err != nil {
			return err
		}
		s.checked.Store(folder, true)
	}
	return nil
}

// manifestIO returns the storage for planning a scan of the table at a location.
func (c *Catalog) manifestIO(ctx context.Context, location string) iceio.IO {
	storage := c.files.IO(ctx)
	own, err := c.files.Resolve(location)
	if c.authorizer == nil || err != nil {
		return storage
	}
	if c.isolates(location) { // a principal with credentials may have changed the location in the file
		own = ""
	}
	return &authorizedIO{IO: storage, ctx: ctx, catalog: c, own: own}
}
