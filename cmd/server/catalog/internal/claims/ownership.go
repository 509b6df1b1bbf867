package claims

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

// Deleter is the table whose files are deleted.
type Deleter struct {
	// EntryID is empty for a purge.
	Location, EntryID string
	// MayWriteDropped is true for a purge of the kind database.DeleteTableBesideDropped.
	MayWriteDropped bool
}

// FilterDeletable returns the files that may be deleted with a table: they are in its
// location, and belong to no other table or view. It logs the remaining files.
func (k *Keeper) FilterDeletable(ctx context.Context, r *database.Reader, d Deleter, all []string) ([]string, error) {
	own, err := k.files.Resolve(d.Location)
	if err != nil {
		return nil, err
	}
	inside := map[string]string{} // the resolved paths of files in the location
	for _, file := range all {
		if resolved, err := k.files.Resolve(file); err == nil && k.files.CheckLocation(file) == nil && resolved != own && database.IsWithin(resolved, own) {
			inside[file] = resolved
		}
	}
	claims, err := k.claimsAbove(ctx, r, slices.Collect(maps.Values(inside))...)
	if err != nil {
		return nil, err
	}
	var foreign claimList
	for _, claim := range claims {
		if claim.OwnerID == d.EntryID || !k.Protects(claim, own) {
			continue
		}
		if yields, err := k.yieldsTo(ctx, claim, d); err != nil {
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
		k.config.Logger.WarnContext(ctx, "files were not deleted: they are outside of the table's location, or belong to another table or view",
			slog.String("location", d.Location), slog.Int("files", len(kept)), slog.String("first", kept[0]))
	}
	return deletable, nil
}

// randomName matches the end of a location that the catalog or Trino has chosen.
var randomName = regexp.MustCompile(`-[0-9a-f]{8}(-?[0-9a-f]{4}){4}[0-9a-f]{8}$`)

// Protects reports whether a claim keeps the table at a resolved location from deleting files.
func (k *Keeper) Protects(claim database.Claim, location string) bool {
	switch {
	case claim.Purpose != database.ForLocation && claim.Path != location && database.IsWithin(location, claim.Path) && randomName.MatchString(location):
		return false // otherwise, one write.data.path could stop all purges in a namespace
	case claim.State == database.Dropped:
		return claim.UUID != "" && k.hasRules() // without rights, the sender could register and purge that table too
	}
	return true
}

// yieldsTo reports whether a table may delete its files in a folder that the owner of a claim has left. The claim only guards
// against forged metadata, and a principal that may write its owner needs no forgery.
func (k *Keeper) yieldsTo(ctx context.Context, claim database.Claim, d Deleter) (bool, error) {
	if d.EntryID == "" {
		return d.MayWriteDropped && claim.State == database.Dropped, nil
	}
	if claim.State != database.Dropped && claim.State != database.Earlier {
		return false, nil
	}
	access, err := k.accessToClaim(ctx, claim)
	return access == writeAccess, err
}

// KindOfPurge returns the kind of deletion for the purge of a table. The purge runs without a principal, so the drop checks the
// rights on other tables in the same folder.
func (k *Keeper) KindOfPurge(ctx context.Context, r *database.Reader, e *database.Entry) (string, error) {
	if !k.hasRules() {
		return database.DeleteTable, nil
	}
	if err := k.AwaitRecord(ctx); err != nil {
		return "", err
	}
	location, err := r.LocationOf(ctx, e)
	if err != nil || location == "" {
		return database.DeleteTable, err
	}
	around, err := k.claimsAround(ctx, r, location)
	kind := database.DeleteTable
	for _, other := range around {
		if isNamespaceClaim(other) || other.OwnerID == e.ID || !isEffective(other) || !k.Protects(other, location) {
			continue
		}
		if access, err := k.accessToClaim(ctx, other); access < writeAccess { // also for a live table, which may be dropped before the purge
			return database.DeleteTable, err
		}
		if other.State == database.Dropped {
			kind = database.DeleteTableBesideDropped
		}
	}
	return kind, err
}

// StoredFolders returns the row of a metadata file in iceberg_folders. Nodes without claims rely on it.
func (k *Keeper) StoredFolders(file entry.File) (row database.Folders) {
	row.Location, _ = k.files.Resolve(file.Location)                         // Plan has checked it
	if metadata, err := k.files.Resolve(file.MetadataLocation); err == nil { // writing the file reports the error
		row.Metadata = files.ParentFolder(metadata)
	}
	return row
}

// StoredLocation returns the resolved location of an entry, without reading its metadata file.
func (k *Keeper) StoredLocation(ctx context.Context, r *database.Reader, e *database.Entry) (string, error) {
	location, err := r.LocationOf(ctx, e)
	if metadata, invalid := k.files.Resolve(e.MetadataLocation); invalid == nil && location == "" { // the first release has stored no locations
		location = strings.TrimSuffix(files.ParentFolder(metadata), "/metadata")
	}
	return location, err
}

// ReplaceStoredFolders stores the row of the next version of an entry. It keeps the location in an object store that the entry leaves.
func (k *Keeper) ReplaceStoredFolders(ctx context.Context, tx *database.Tx, e, next *database.Entry) error {
	old, err := k.StoredLocation(ctx, &tx.Reader, e)
	if err != nil {
		return err
	}
	if old != "" && old != next.Folders.Location && !files.IsLocal(old) && !k.containsWarehouse(database.Claim{Path: old}) {
		if err := tx.AddEarlierLocation(ctx, e, old); err != nil {
			return err
		}
	}
	return tx.ReplaceFolders(ctx, next)
}
