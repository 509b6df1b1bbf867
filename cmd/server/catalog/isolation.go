package catalog

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/files"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/runtime"
)

// Credentials give access to all objects in a location until they expire, and clients choose locations. Three rules keep
// a principal out of the files of other tables:
//
//   - To choose a location, it needs read and write on every table and view that overlaps with the location. Their earlier
//     locations count too, because a move leaves the files where they are.
//   - Credentials allow only what it may do with all overlapping tables and views. These can be older than the first rule.
//   - No location contains a folder in which the catalog creates tables, because credentials would cover future tables.
//     For the same reason, chooseLocation uses no folders for namespaces.

// isolates reports whether these rules apply to a location.
func (c *Catalog) isolates(location string) bool {
	return c.config.Credentials != nil && c.authorizer != nil && !files.IsLocal(location)
}

// fileAccess is what a principal may do with files. Each value includes the smaller ones.
type fileAccess int

const (
	noAccess fileAccess = iota
	readAccess
	writeAccess
)

// accessTo returns what the principal may do with the files of a table or view.
func (c *Catalog) accessTo(ctx context.Context, kind database.Kind, id identifier) (fileAccess, error) {
	if c.authorizer == nil {
		return writeAccess, nil
	}
	access := noAccess
	for _, action := range []Action{ActionRead, ActionWrite} {
		allowed, err := c.authorizer.Allows(ctx, runtime.Principal(ctx), Access{action, string(kind), id.namespace, id.name})
		if response, ok := errors.AsType[*runtime.Error](err); ok && !isClientError(response) {
			return noAccess, err
		}
		if err != nil || !allowed {
			break
		}
		access++
	}
	return access, nil
}

// accessToAll returns what the principal may do with the files of all entries.
func (c *Catalog) accessToAll(ctx context.Context, entries []*database.LocatedEntry) (fileAccess, error) {
	least := writeAccess
	for _, e := range entries {
		access, err := c.accessTo(ctx, e.Kind, identifier{e.Namespace(), e.Name})
		if least = min(least, access); least == noAccess {
			return noAccess, err
		}
	}
	return least, nil
}

// isWithin reports whether a path is a folder or is below it. Both must be resolved.
func isWithin(path, folder string) bool { return path == folder || strings.HasPrefix(path, folder+"/") }

// overlappingEntries returns the tables and views whose location is a resolved folder, or is above or below it. It also
// returns those whose current metadata file is in the folder.
func (c *Catalog) overlappingEntries(ctx context.Context, r *database.Reader, folder string) ([]*database.LocatedEntry, error) {
	entries, err := r.EntriesAround(ctx, folder, files.ParentFolders(folder))
	return slices.DeleteFunc(entries, func(e *database.LocatedEntry) bool {
		metadata, err := c.files.Resolve(e.MetadataLocation)
		if err == nil && e.Location == "" {
			e.Location = usualLocation(metadata)
		}
		return !isWithin(e.Location, folder) && !isWithin(folder, e.Location) && !isWithin(metadata, folder)
	}), err
}

// usualLocation returns the location for a resolved metadata file. The first release has stored no locations.
func usualLocation(metadata string) string {
	return strings.TrimSuffix(files.ParentFolder(metadata), "/metadata")
}

// replaceFolders stores the folders of the next version of an entry, if they are set. It also keeps the location in an object
// store that the entry leaves, even without credentials: they may be enabled later.
func (c *Catalog) replaceFolders(ctx context.Context, tx *database.Tx, e, next *database.Entry) error {
	if next.Folders.Location == "" {
		return nil
	}
	old, err := tx.LocationOf(ctx, e)
	if err != nil {
		return err
	}
	if metadata, err := c.files.Resolve(e.MetadataLocation); err == nil && old == "" {
		old = usualLocation(metadata)
	}
	// A location that contains the warehouse would prevent all new tables.
	if old != "" && old != next.Folders.Location && !files.IsLocal(old) && c.refuseContaining(old, c.config.Warehouse) == nil {
		if err := tx.AddEarlierLocation(ctx, e, old); err != nil {
			return err
		}
	}
	return tx.ReplaceFolders(ctx, next)
}

// refuseDefaultFolders returns an error if a resolved folder contains the warehouse or the location of a namespace.
func (c *Catalog) refuseDefaultFolders(ctx context.Context, r *database.Reader, folder string) error {
	locations, err := r.NamespaceLocations(ctx)
	if err != nil {
		return err
	}
	return c.refuseContaining(folder, append(locations, c.config.Warehouse)...)
}

func (c *Catalog) refuseContaining(folder string, defaultFolders ...string) error {
	for _, location := range defaultFolders {
		if resolved, err := c.files.Resolve(location); err == nil && isWithin(resolved, folder) {
			return fault.New(fault.Forbidden, "Not authorized to use %s: the catalog creates other tables there", folder)
		}
	}
	return nil
}

func overlapError(folder string) error {
	return fault.New(fault.Forbidden, "Not authorized to use %s: it overlaps with the location of another table or view", folder)
}

// authorizeIsolatedFolders returns an error unless the principal may give an entry its folders.
func (c *Catalog) authorizeIsolatedFolders(ctx context.Context, r *database.Reader, e *database.Entry) error {
	// The cache and deletions trust the content of the file, and credentials can replace a file with any other name.
	if file := e.MetadataLocation; file != "" && !strings.HasSuffix(file, ".metadata.json") {
		return fault.New(fault.Invalid, "Cannot use %s: in a catalog that issues credentials, the name must end with .metadata.json", file)
	}
	own := e.Folders.Location
	if err := c.refuseDefaultFolders(ctx, r, own); err != nil {
		return err
	}
	if err := c.authorizeSharing(ctx, r, e.ID, own); err != nil {
		return err
	}
	if metadata, err := c.files.Resolve(e.MetadataLocation); err == nil && !isWithin(metadata, own) {
		return c.authorizeSharing(ctx, r, e.ID, metadata)
	}
	return nil
}

// authorizeSharing returns an error unless the principal may write all tables and views that overlap with a resolved path.
// It ignores the entry with the ID exceptID.
func (c *Catalog) authorizeSharing(ctx context.Context, r *database.Reader, exceptID, path string) error {
	others, err := c.overlappingEntries(ctx, r, path)
	if err != nil {
		return err
	}
	moved, err := r.EntriesMovedFrom(ctx, path, files.ParentFolders(path))
	others = slices.DeleteFunc(append(others, moved...), func(other *database.LocatedEntry) bool { return other.ID == exceptID })
	if err != nil || len(others) == 0 {
		return err
	}
	access, err := c.accessToAll(ctx, others)
	if err == nil && access < writeAccess {
		return overlapError(path)
	}
	c.soleOwners.Purge()
	return err
}

// The search for overlapping tables reads all entries. Catalog.soleOwners remembers for soleOwnerTime that it has found no
// other table. Credentials that were issued before a new overlap stay valid much longer.
const (
	soleOwnerTime = time.Minute
	maxSoleOwners = 10_000
)

// soleOwner is an entry that shares its resolved location with no other entry.
type soleOwner struct{ entryID, folder string }

// accessToLocation returns what the principal may do with the files of all tables and views that overlap with the location of
// a table. The table may not exist yet, or not any more.
func (c *Catalog) accessToLocation(ctx context.Context, r *database.Reader, id identifier, location string) (fileAccess, error) {
	folder, err := c.files.Resolve(location)
	if err != nil {
		return noAccess, err
	}
	e, err := findEntry(ctx, r, id)
	if err != nil {
		return noAccess, err
	}
	if e != nil {
		if checked, ok := c.soleOwners.Get(soleOwner{e.ID, folder}); ok && time.Since(checked) < soleOwnerTime {
			return c.accessTo(ctx, e.Kind, id)
		}
	}
	entries, err := c.overlappingEntries(ctx, r, folder)
	if err != nil {
		return noAccess, err
	}
	isOwner := e != nil && slices.ContainsFunc(entries, func(o *database.LocatedEntry) bool { return o.ID == e.ID && o.Location == folder })
	if isOwner { // otherwise, anybody could block a table by choosing its location for a namespace
		err = c.refuseContaining(folder, c.config.Warehouse)
	} else {
		err = c.refuseDefaultFolders(ctx, r, folder)
	}
	if err != nil {
		return noAccess, err
	}
	if !isOwner { // such as in the replay of a request from before a move
		moved, err := r.EntriesMovedFrom(ctx, folder, files.ParentFolders(folder))
		if err != nil {
			return noAccess, err
		}
		return c.accessToAll(ctx, append(entries, moved...))
	}
	if len(entries) == 1 {
		c.soleOwners.Add(soleOwner{e.ID, folder}, time.Now())
	}
	return c.accessToAll(ctx, entries)
}
