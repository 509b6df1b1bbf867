package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/outside"
	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/files"
	"github.com/onceberg/onceberg/internal/metadata/fault"
)

// Releases without claims accepted any write.data.path, because their credentials did not cover it. Nobody knows which principal
// has named such a folder. So a table gets it only if neither the database nor the storage shows another owner.

// maxListedFiles is the number of files after which the search for other tables in a folder gives up.
const maxListedFiles = 50_000

// RefusedFolder is a folder that the metadata of a table or view names, and that its credentials do not cover.
type RefusedFolder struct {
	// Owner is the name of the table or view, such as "sales.orders".
	Owner string
	// Location is the folder as the metadata spells it.
	Location string
	// Reason is a text for an administrator. It can name other tables.
	Reason string
}

// CheckFolders gives tables and views the folders that they have named under an earlier release, such as write.data.path. It
// returns the folders that it refuses, because they may have the files of others. Unlike [Catalog.RecordFolders], it checks
// refused folders again, and fails if the storage fails.
func (c *Catalog) CheckFolders(ctx context.Context) ([]RefusedFolder, error) {
	if err := c.RecordFolders(ctx); err != nil {
		return nil, err
	}
	err := c.recordEntries(ctx, database.Changed)
	if err != nil && !fault.Is(err, fault.Denied) {
		return nil, err
	}
	refused, failed := c.checkClaims(ctx, database.Unchecked, database.Refused)
	return refused, cmp.Or(failed, err)
}

// checkClaims accepts or refuses all claims with one of the states. If the storage refuses access to a folder, checkClaims
// continues with the others, and returns that error at the end.
func (c *Catalog) checkClaims(ctx context.Context, states ...database.ClaimState) (refused []RefusedFolder, denied error) {
	queue, err := c.db.Read().ClaimsInStates(ctx, states...)
	if err != nil {
		return nil, err
	}
	// A table without files can get a shared folder only after another table has got it. So it has a second turn at the end.
	for i, count := 0, len(queue); i < len(queue); i++ {
		claim := queue[i]
		reason, err := c.checkClaim(ctx, claim)
		switch {
		case fault.Is(err, fault.Denied):
			denied = err
		case err != nil:
			return refused, err
		case reason == noOwnFiles && i < count:
			queue = append(queue, claim)
		case reason != "" && !files.IsLocal(claim.Path):
			refused = append(refused, RefusedFolder{ownerName(claim), claim.Location, reason})
			if claim.State == database.Unchecked && c.config.Credentials != nil {
				c.config.Logger.WarnContext(ctx, "a folder from an earlier release was not claimed; credentials will not cover it",
					slog.String("table", ownerName(claim)), slog.String("folder", claim.Location), slog.String("reason", reason))
			}
		}
	}
	return refused, denied
}

const noOwnFiles = "it has files, and none of them belongs to the table"

// checkClaim accepts a claim, or refuses it and returns the reason.
func (c *Catalog) checkClaim(ctx context.Context, claim database.Claim) (reason string, err error) {
	e, err := c.db.Read().EntryByID(ctx, claim.OwnerID)
	if err != nil {
		return "", err
	}
	if e == nil { // an earlier release has dropped it
		return "", c.db.Write(ctx, func(tx *database.Tx) error { return tx.DeleteClaims(ctx, claim) })
	}
	reason, around, err := c.findOverlap(ctx, c.db.Read(), claim)
	if err != nil {
		return "", err
	}
	accepted := claim
	if reason == "" {
		accepted.State, reason, err = c.checkContent(ctx, e, claim, around)
		if fault.Is(err, fault.Unavailable) || fault.Is(err, fault.Denied) || ctx.Err() != nil {
			return "", errors.Join(err, ctx.Err())
		}
		if err != nil {
			reason = fmt.Sprint("the files of the table cannot be read: ", err)
		}
	}
	err = c.db.Write(ctx, func(tx *database.Tx) error {
		if err := tx.LockClaims(ctx); err != nil {
			return err
		}
		if _, err := tx.LockEntry(ctx, e.ID); err != nil {
			return err
		}
		stored, err := tx.ClaimsWithID(ctx, claim.ID)
		if err != nil || len(stored) == 0 || isEffective(stored[0]) { // a request or another node was faster
			reason = ""
			return err
		}
		if reason == "" { // the claim has kept nobody out so far
			if reason, _, err = c.findOverlap(ctx, &tx.Reader, stored[0]); err != nil {
				return err
			}
		}
		if reason != "" {
			accepted.State = database.Refused
		}
		return tx.PutClaim(ctx, accepted)
	})
	return reason, err
}

// findOverlap returns the reason why the claims of others forbid a folder. Without one, it returns the overlapping claims of the
// tables and views in the same namespace.
func (c *Catalog) findOverlap(ctx context.Context, r *database.Reader, claim database.Claim) (reason string, around folderList, err error) {
	if c.containsWarehouse(claim) {
		return "it contains the warehouse", nil, nil
	}
	if around, err = r.ClaimsAround(ctx, claim.Path); err != nil {
		return "", nil, err
	}
	around = slices.DeleteFunc(around, func(o database.Claim) bool {
		return o.ID == claim.ID || c.containsWarehouse(o) || isOfNamespace(o) && !database.IsWithin(o.Path, claim.Path)
	})
	for _, other := range around {
		isShared := slices.Equal(other.Namespace, claim.Namespace) && other.Purpose != database.ForLocation
		if other.OwnerID != claim.OwnerID && !isShared {
			return fmt.Sprintf("it overlaps with %s of the %s %s", other.Location, other.Kind, cmp.Or(ownerName(other), "that was dropped")), nil, nil
		}
	}
	return "", around, nil
}

// checkContent returns the state for an accepted claim, or the reason why the files in the storage forbid the folder. Earlier
// releases kept no record of dropped tables, so only their metadata files show them.
func (c *Catalog) checkContent(
	ctx context.Context, e *database.Entry, claim database.Claim, around folderList,
) (state database.ClaimState, reason string, err error) {
	stored, err := c.readContent(ctx, e.Kind, e.MetadataLocation)
	if err != nil {
		return "", "", err
	}
	file, err := stored.metadataFile()
	if err != nil {
		return "", "", err
	}
	if state = database.Earlier; c.foldersOf(file).index(claim.Location) >= 0 {
		state = database.Current
	}
	if files.IsLocal(claim.Path) || slices.ContainsFunc(around, func(o database.Claim) bool { return o.IsLive() && covers(o, claim) }) {
		return state, "", nil
	}
	own := c.metadataFolders(file)
	if reason, err = c.findOtherTable(ctx, claim, own); reason != "" || err != nil {
		return state, reason, err
	}
	if slices.ContainsFunc(own, func(folder string) bool { return database.IsWithin(folder, claim.Path) }) {
		return state, "", nil
	}
	if found, err := c.hasFiles(ctx, claim, nil); !found {
		return state, "", err
	}
	if stored.table != nil {
		if used, err := c.findFileIn(ctx, outside.NewHistoryFinder(), stored.table, claim, nil); used != "" || err != nil {
			return state, "", err
		}
	}
	return state, noOwnFiles, nil
}

// metadataFolders returns the resolved folders of a metadata file and of the files in its log.
func (c *Catalog) metadataFolders(file metadataFile) (folders []string) {
	var previous []string
	if file.content.table != nil {
		previous, _ = file.content.table.PreviousLocations() // a damaged log shows none
	}
	for _, location := range append([]string{file.metadataLocation, file.location + "/metadata/file"}, previous...) {
		if resolved, err := c.files.Resolve(location); err == nil {
			folders = append(folders, files.ParentFolder(resolved))
		}
	}
	return folders
}

// findOtherTable searches the storage for another table inside of a folder or around it. It ignores the metadata files in the
// own folders. The result describes the other table, or is empty.
func (c *Catalog) findOtherTable(ctx context.Context, claim database.Claim, own []string) (reason string, err error) {
	scheme, rest, _ := strings.Cut(claim.Path, "://")
	name, _, _ := strings.Cut(rest, "/")
	bucket := scheme + "://" + name + "/"
	search := func(folder database.Claim, counts func(parent string) bool) (string, error) {
		var listed atomic.Int64 // the listing can outlast a call that has timed out
		var other atomic.Pointer[string]
		found, err := c.hasFiles(ctx, folder, func(key string) bool {
			if strings.Contains(key, metadataSuffix) {
				file, err := c.files.Resolve(bucket + strings.TrimPrefix(key, bucket))
				if err != nil || counts(files.ParentFolder(file)) && !slices.Contains(own, files.ParentFolder(file)) {
					other.Store(&key)
					return false
				}
			}
			return listed.Add(1) <= maxListedFiles
		})
		switch {
		case !found:
			return "", err
		case other.Load() == nil:
			return fmt.Sprintf("%s has too many files, or cannot be searched for other tables", folder.Location), nil
		}
		return "it overlaps with the table that has the metadata file " + *other.Load(), nil
	}
	reason, err = search(claim, func(string) bool { return true })
	for _, parent := range files.ParentFolders(claim.Path) {
		usual := database.Claim{Path: parent + "/metadata", Location: parent + "/metadata"}
		if reason == "" && err == nil && c.files.CheckLocation(parent) == nil && !c.containsWarehouse(database.Claim{Path: parent}) {
			reason, err = search(usual, func(folder string) bool { return folder == usual.Path })
		}
	}
	return reason, err
}
