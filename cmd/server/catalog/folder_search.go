package catalog

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/outside"
	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/files"
)

// maxListedFiles is the number of files after which the search for other tables in a folder gives up.
const maxListedFiles = 50_000

// isCoveredByChecked reports whether a live table or view has a folder around a claim, and may use it for certain.
func isCoveredByChecked(claim database.Claim, around folderList) bool {
	return slices.ContainsFunc(around, func(o database.Claim) bool { return o.IsLive() && !needsCheck(o) && covers(o, claim) })
}

// findUnknownTable searches the storage for a table that overlaps with a claim, and that has none of the claims around it.
func (c *Catalog) findUnknownTable(ctx context.Context, claim database.Claim, around folderList) (reason string, err error) {
	if isCoveredByChecked(claim, around) {
		return "", nil
	}
	known := append(around.held(), claim)
	reason, err = c.findOtherTable(ctx, claim, func(folder string) bool {
		return slices.ContainsFunc(known, func(o database.Claim) bool { return hasMetadataIn(o, folder) })
	})
	if reason == notSearchable {
		reason = ""
	}
	return reason, err
}

// hasMetadataIn reports whether a claim explains the metadata files in a resolved folder.
func hasMetadataIn(claim database.Claim, folder string) bool {
	switch claim.Purpose {
	case database.ForLocation:
		return !isOfNamespace(claim) && database.IsWithin(folder, claim.Path)
	case database.ForMetadata:
		return folder == claim.Path || folder == claim.Path+"/metadata"
	case database.ForFile:
		return folder == files.ParentFolder(claim.Path)
	default:
		return false
	}
}

// checkContent returns the state for an accepted claim, or the reason why the files in the storage forbid the folder. Earlier
// releases kept no record of dropped tables, so only their metadata files show them.
func (c *Catalog) checkContent(
	ctx context.Context, e *database.Entry, claim database.Claim, around folderList,
) (state database.ClaimState, reason string, err error) {
	stored, release, err := c.readInBackground(ctx, e.Kind, e.MetadataLocation)
	defer release()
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
	if files.IsLocal(claim.Path) || isCoveredByChecked(claim, around) {
		return state, "", nil
	}
	own := c.metadataFolders(file)
	if reason, err = c.findOtherTable(ctx, claim, func(folder string) bool { return slices.Contains(own, folder) }); reason != "" || err != nil {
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
// folders for which isKnown returns true. The result describes the other table, or is empty.
func (c *Catalog) findOtherTable(ctx context.Context, claim database.Claim, isKnown func(folder string) bool) (reason string, err error) {
	scheme, rest, _ := strings.Cut(claim.Path, "://")
	name, _, _ := strings.Cut(rest, "/")
	bucket := scheme + "://" + name + "/"
	search := func(folder database.Claim, counts func(parent string) bool) (string, error) {
		var listed atomic.Int64 // the listing can outlast a call that has timed out
		var other atomic.Pointer[string]
		found, err := c.hasFiles(ctx, folder, func(key string) bool {
			if strings.Contains(key, metadataSuffix) {
				file, err := c.files.Resolve(bucket + strings.TrimPrefix(key, bucket))
				if err != nil || counts(files.ParentFolder(file)) && !isKnown(files.ParentFolder(file)) {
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
			return notSearchable, nil
		}
		return "it overlaps with the table that has the metadata file " + *other.Load(), nil
	}
	for _, parent := range files.ParentFolders(claim.Path) {
		usual := database.Claim{Path: parent + "/metadata", Location: parent + "/metadata"}
		if reason == "" && err == nil && c.files.CheckLocation(parent) == nil && !c.containsWarehouse(database.Claim{Path: parent}) {
			reason, err = search(usual, func(folder string) bool { return folder == usual.Path })
		}
	}
	if reason != "" || err != nil {
		return reason, err
	}
	return search(claim, func(string) bool { return true })
}
