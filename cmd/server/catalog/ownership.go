package catalog

import (
	"context"
	"log/slog"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/entry"
	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/files"
)

// Clients choose the locations of tables and views, and every path in their metadata. So the catalog deletes no file in a
// folder that another table or view has claimed. It does not know files that an entry has elsewhere.

// deleter is the table whose files are deleted.
type deleter struct {
	// entryID is empty for a purge.
	location, entryID string
	// mayWriteDropped is true for a purge of the kind database.DeleteTableBesideDropped.
	mayWriteDropped bool
}

// filterDeletable returns the files that may be deleted with a table: they are in its
// location, and belong to no other table or view. It logs the remaining files.
func (c *Catalog) filterDeletable(ctx context.Context, r *database.Reader, d deleter, all []string) ([]string, error) {
	own, err := c.files.Resolve(d.location)
	if err != nil {
		return nil, err
	}
	inside := map[string]string{} // the resolved paths of files in the location
	for _, file := range all {
		if resolved, err := c.files.Resolve(file); err == nil && c.files.CheckLocation(file) == nil && resolved != own && database.IsWithin(resolved, own) {
			inside[file] = resolved
		}
	}
	claims, err := c.claimsAbove(ctx, r, slices.Collect(maps.Values(inside))...)
	if err != nil {
		return nil, err
	}
	var foreign folderList
	for _, claim := range claims {
		if claim.OwnerID == d.entryID || !c.protects(claim, own) {
			continue
		}
		if yields, err := c.yieldsTo(ctx, claim, d); err != nil {
			return nil, err
		} else if yields {
			continue
		}
		foreign = append(foreign, claim)
	}
	var deletable, kept []string
	for _, file := range all {
		if resolved, ok := inside[file]; ok && !foreign.contains(resolved) {
			deletable = append(deletable, file)
		} else {
			kept = append(kept, file)
		}
	}
	if len(kept) > 0 {
		c.config.Logger.WarnContext(ctx, "files were not deleted: they are outside of the table's location, or belong to another table or view",
			slog.String("location", d.location), slog.Int("files", len(kept)), slog.String("first", kept[0]))
	}
	return deletable, nil
}

// randomName matches the end of a location that the catalog or Trino has chosen.
var randomName = regexp.MustCompile(`-[0-9a-f]{8}(-?[0-9a-f]{4}){4}[0-9a-f]{8}$`)

// protects reports whether a claim keeps the table at a resolved location from deleting files.
func (c *Catalog) protects(claim database.Claim, location string) bool {
	switch {
	case claim.Purpose != database.ForLocation && claim.Path != location && database.IsWithin(location, claim.Path) && randomName.MatchString(location):
		return false // otherwise, one write.data.path could stop all purges in a namespace
	case claim.State == database.Dropped:
		return claim.UUID != "" && c.hasAuthorizer.Load() // without rights, the sender could register and purge that table too
	}
	return true
}

// yieldsTo reports whether a table may delete its files in a folder that the owner of a claim has left. The claim only guards
// against forged metadata, and a principal that may write its owner needs no forgery.
func (c *Catalog) yieldsTo(ctx context.Context, claim database.Claim, d deleter) (bool, error) {
	if d.entryID == "" {
		return d.mayWriteDropped && claim.State == database.Dropped, nil
	}
	if claim.State != database.Dropped && claim.State != database.Earlier {
		return false, nil
	}
	access, err := c.accessToClaim(ctx, claim)
	return access == writeAccess, err
}

// kindOfPurge returns the kind of deletion for the purge of a table. The purge runs without a principal, so the drop checks the
// rights on other tables in the same folder.
func (c *Catalog) kindOfPurge(ctx context.Context, r *database.Reader, e *database.Entry) (string, error) {
	if c.authorizer == nil {
		return database.DeleteTable, nil
	}
	if err := c.awaitRecord(ctx); err != nil {
		return "", err
	}
	location, err := r.LocationOf(ctx, e)
	if err != nil || location == "" {
		return database.DeleteTable, err
	}
	around, err := c.claimsAround(ctx, r, location)
	kind := database.DeleteTable
	for _, other := range around {
		if isOfNamespace(other) || other.OwnerID == e.ID || !isEffective(other) || !c.protects(other, location) {
			continue
		}
		if access, err := c.accessToClaim(ctx, other); access < writeAccess { // also for a live table, which may be dropped before the purge
			return database.DeleteTable, err
		}
		if other.State == database.Dropped {
			kind = database.DeleteTableBesideDropped
		}
	}
	return kind, err
}

// isCurrentMetadata reports whether a table or view points to a metadata file.
func (c *Catalog) isCurrentMetadata(ctx context.Context, location string) (bool, error) {
	file, err := c.files.Resolve(location)
	if err != nil {
		return false, err
	}
	entries, err := c.db.Read().EntriesInFolders(ctx, []string{files.ParentFolder(file)}, "")
	return slices.ContainsFunc(entries, func(e *database.LocatedEntry) bool {
		current, err := c.files.Resolve(e.MetadataLocation)
		return err == nil && current == file
	}), err
}

// storedFolders returns the row of a metadata file in iceberg_folders. Nodes without claims rely on it.
func (c *Catalog) storedFolders(file entry.File) (row database.Folders) {
	row.Location, _ = c.files.Resolve(file.Location)                         // planClaims has checked it
	if metadata, err := c.files.Resolve(file.MetadataLocation); err == nil { // writing the file reports the error
		row.Metadata = files.ParentFolder(metadata)
	}
	return row
}

// storedLocation returns the resolved location of an entry, without reading its metadata file.
func (c *Catalog) storedLocation(ctx context.Context, r *database.Reader, e *database.Entry) (string, error) {
	location, err := r.LocationOf(ctx, e)
	if metadata, invalid := c.files.Resolve(e.MetadataLocation); invalid == nil && location == "" { // the first release has stored no locations
		location = strings.TrimSuffix(files.ParentFolder(metadata), "/metadata")
	}
	return location, err
}

// replaceStoredFolders stores the row of the next version of an entry. It keeps the location in an object store that the entry leaves.
func (c *Catalog) replaceStoredFolders(ctx context.Context, tx *database.Tx, e, next *database.Entry) error {
	old, err := c.storedLocation(ctx, &tx.Reader, e)
	if err != nil {
		return err
	}
	if old != "" && old != next.Folders.Location && !files.IsLocal(old) && !c.containsWarehouse(database.Claim{Path: old}) {
		if err := tx.AddEarlierLocation(ctx, e, old); err != nil {
			return err
		}
	}
	return tx.ReplaceFolders(ctx, next)
}
