package claims

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/files"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/manifests/outside"
)

// maxListedFiles is the number of files after which search gives up on a directory.
const maxListedFiles = 50_000

const (
	noOwnFiles    = "it contains files, but none of them belong to the table"
	notSearchable = "it contains too many files, or cannot be searched for other tables"
	awaitsOthers  = "it may contain files from a table whose metadata has not been read yet"
)

// dirContent is the result of a storage search. Releases that predate claims kept no record of
// dropped tables, so their metadata files are the only trace.
type dirContent struct {
	isIncomplete bool
	// files holds the locations of the files in the searched directory.
	files []string
	// metadata maps each resolved directory that contains metadata files, inside or around the
	// searched one, to one such file.
	metadata map[string]string
}

// search lists the claim's directory, and the default metadata directory of any table that might
// enclose it.
func (k *Keeper) search(ctx context.Context, claim database.Claim) (*dirContent, error) {
	scheme, rest, _ := strings.Cut(claim.Path, "://")
	name, _, _ := strings.Cut(rest, "/")
	bucket := scheme + "://" + name + "/"
	content := &dirContent{metadata: map[string]string{}}
	list := func(dir database.Claim, isAround bool) error {
		var mu sync.Mutex // the listing can outlive a call that timed out
		var listed []string
		metadata := map[string]string{}
		truncated, err := k.hasFiles(ctx, dir, func(key string) bool {
			mu.Lock()
			defer mu.Unlock()
			location := bucket + strings.TrimPrefix(key, bucket)
			if strings.Contains(key, metadataSuffix) {
				if file, err := k.files.Resolve(location); err != nil {
					metadata[""] = key
				} else if parent := files.ParentFolder(file); !isAround || parent == dir.Path {
					metadata[parent] = key
				}
			}
			listed = append(listed, location)
			return len(listed) <= maxListedFiles
		})
		mu.Lock()
		defer mu.Unlock()
		maps.Copy(content.metadata, metadata)
		content.files, content.isIncomplete = listed, content.isIncomplete || truncated
		return err
	}
	for _, parent := range files.ParentFolders(claim.Path) {
		if k.files.CheckLocation(parent) == nil && !k.containsWarehouse(database.Claim{Path: parent}) {
			if err := list(database.Claim{Path: parent + "/metadata", Location: parent + "/metadata"}, true); err != nil {
				return nil, err
			}
		}
	}
	if err := list(claim, false); err != nil {
		return nil, err
	}
	return content, nil
}

// otherTable describes a table whose metadata is in a directory that isKnown rejects, or returns ""
// if there is none.
func (f *dirContent) otherTable(isKnown func(dir string) bool) string {
	for dir, file := range f.metadata {
		if !isKnown(dir) {
			return "it overlaps the table with metadata file " + file
		}
	}
	return ""
}

// hasMetadataIn reports whether claim accounts for the metadata files in a resolved directory.
func hasMetadataIn(claim database.Claim, dir string) bool {
	switch claim.Purpose {
	case database.ForLocation:
		return !isNamespaceClaim(claim) && database.IsWithin(dir, claim.Path)
	case database.ForMetadata:
		return dir == claim.Path || dir == claim.Path+"/metadata"
	case database.ForFile:
		return dir == files.ParentFolder(claim.Path)
	default:
		return false
	}
}

// checkContent returns the reason why a directory's contents rule out a claim that no release has
// checked, or "" if they don't.
func (k *Keeper) checkContent(ctx context.Context, file entry.File, claim database.Claim, content *dirContent) (reason string, err error) {
	own := k.metadataDirs(file)
	switch reason := content.otherTable(func(dir string) bool { return slices.Contains(own, dir) }); {
	case reason != "":
		return reason, nil
	case content.isIncomplete:
		return notSearchable, nil
	case len(content.files) == 0, slices.ContainsFunc(own, func(dir string) bool { return database.IsWithin(dir, claim.Path) }):
		return "", nil
	}
	if t := file.Content.Table; t != nil {
		if used, err := k.findFileIn(ctx, outside.NewHistoryFinder(), t, claim, nil); used != "" || err != nil {
			return "", err
		}
	}
	return noOwnFiles, nil
}

// ownsAllFiles reports whether a table or view references every file in a directory that
// checkContent accepted. It skips metadata files, which checkContent has already examined.
func (k *Keeper) ownsAllFiles(ctx context.Context, file entry.File, content *dirContent) bool {
	unknown := map[string]bool{}
	for _, location := range content.files {
		if !strings.Contains(location, metadataSuffix) {
			unknown[withoutScheme(location)] = true
		}
	}
	if t := file.Content.Table; t != nil && len(unknown) > 0 {
		var mu sync.Mutex
		// If a manifest can't be read, its files stay unknown.
		_, _ = outside.NewHistoryFinder().Find(ctx, t, outside.Scope{Open: k.files.IO, Place: func(location string) outside.Place {
			if _, err := k.files.Resolve(location); err != nil {
				return outside.OtherStore
			}
			mu.Lock()
			defer mu.Unlock()
			delete(unknown, withoutScheme(location))
			return outside.Covered
		}})
	}
	return len(unknown) == 0
}

// metadataDirs returns the resolved directories of a metadata file and of the files in its log,
// plus the default metadata directory.
func (k *Keeper) metadataDirs(file entry.File) (dirs []string) {
	var previous []string
	if file.Content.Table != nil {
		previous, _ = file.Content.Table.PreviousLocations() // a corrupt log counts as empty
	}
	for _, location := range append([]string{file.MetadataLocation, file.Location + "/metadata/file"}, previous...) {
		if resolved, err := k.files.Resolve(location); err == nil {
			dirs = append(dirs, files.ParentFolder(resolved))
		}
	}
	return dirs
}
