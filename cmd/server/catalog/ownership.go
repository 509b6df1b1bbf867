package catalog

import (
	"context"
	"log/slog"
	"maps"
	"slices"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/files"
	"github.com/onceberg/onceberg/internal/metadata/fault"
)

// Clients choose the locations of tables and views, and every path in their metadata. So
// the catalog must know which files belong to which entry: its current metadata file, and
// all files in its location. It does not know files that an entry has elsewhere.

// fileIndex finds the tables and views that a file belongs to.
type fileIndex struct {
	byLocation, byMetadata map[string][]*database.LocatedEntry
}

// indexFolders returns the index for the files in the folders. The index does not contain the
// entry with the ID exceptID.
func (c *Catalog) indexFolders(ctx context.Context, r *database.Reader, exceptID string, folders []string) (fileIndex, error) {
	index := fileIndex{map[string][]*database.LocatedEntry{}, map[string][]*database.LocatedEntry{}}
	for chunk := range slices.Chunk(folders, 500) {
		entries, err := r.EntriesInFolders(ctx, chunk, "")
		if err != nil {
			return index, err
		}
		for _, e := range entries {
			metadata, err := c.files.Resolve(e.MetadataLocation)
			if e.ID == exceptID || err != nil {
				continue
			}
			index.byLocation[e.Location] = append(index.byLocation[e.Location], e)
			index.byMetadata[metadata] = append(index.byMetadata[metadata], e)
		}
	}
	return index, nil
}

// entriesOf returns the tables and views that a file belongs to. The path must be resolved.
func (i fileIndex) entriesOf(file string) []*database.LocatedEntry {
	entries := slices.Clone(i.byMetadata[file])
	for _, folder := range files.ParentFolders(file) {
		entries = append(entries, i.byLocation[folder]...)
	}
	return entries
}

// filterDeletable returns the files that may be deleted with a table: they are in its
// location, and belong to no other table or view. It logs the remaining files.
func (c *Catalog) filterDeletable(ctx context.Context, r *database.Reader, tableID, tableLocation string, all []string) ([]string, error) {
	own, err := c.files.Resolve(tableLocation)
	if err != nil {
		return nil, err
	}
	inside := map[string]string{} // the resolved paths of files in the location
	folders := map[string]bool{}
	for _, file := range all {
		resolved, err := c.files.Resolve(file)
		parents := files.ParentFolders(resolved)
		if err != nil || c.files.CheckLocation(file) != nil || !slices.Contains(parents, own) {
			continue
		}
		inside[file] = resolved
		for _, folder := range parents {
			folders[folder] = true
		}
	}
	index, err := c.indexFolders(ctx, r, tableID, slices.Collect(maps.Keys(folders)))
	if err != nil {
		return nil, err
	}
	var deletable, kept []string
	for _, file := range all {
		if resolved, ok := inside[file]; ok && len(index.entriesOf(resolved)) == 0 {
			deletable = append(deletable, file)
		} else {
			kept = append(kept, file)
		}
	}
	if len(kept) > 0 {
		c.config.Logger.WarnContext(ctx, "files were not deleted: they are outside of the table's location, or belong to another table or view",
			slog.String("location", tableLocation), slog.Int("files", len(kept)), slog.String("first", kept[0]))
	}
	return deletable, nil
}

// setFolders sets e.Folders from the location of the table or view and from
// e.MetadataLocation.
func (c *Catalog) setFolders(e *database.Entry, location string) error {
	if err := c.checkLocation(location); err != nil {
		return err
	}
	own, err := c.files.Resolve(location)
	if err != nil {
		return fault.New(fault.Invalid, "Cannot use location: %w", err)
	}
	e.Folders = database.Folders{Location: own}
	if metadata, err := c.files.Resolve(e.MetadataLocation); err == nil { // writing the file reports the error
		e.Folders.Metadata = files.ParentFolder(metadata)
	}
	return nil
}
