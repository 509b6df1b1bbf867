package deletions

import (
	"context"
	"errors"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/manifests/purge"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/storage"
	"github.com/onceberg/onceberg/runtime"
)

// missingFileError is the location of a missing file that a table needs.
type missingFileError string

func (e missingFileError) Error() string { return string(e) + " is missing" }

// checkUndamaged returns nil if every file that the table needs in the purged directories exists,
// either because the purges didn't delete it or because the user restored it.
func (q *Queue) checkUndamaged(ctx context.Context, file entry.File, purged []string) error {
	if len(purged) == 0 {
		return nil
	}
	err := purge.NeededFiles(ctx, file.Content.Table, q.config.Files.IO(ctx), func(needed []string) error {
		needed = slices.DeleteFunc(needed, func(location string) bool { return !q.isInDirs(location, purged...) })
		needed, err := q.storedLocations(ctx, file.Location, needed)
		if err != nil {
			return err
		}
		return q.checkExistence(ctx, needed)
	})
	if err == nil {
		return nil
	}
	if _, isResponse := errors.AsType[*runtime.Error](err); isResponse { // from the work limit
		return err
	}

	const prefix = "Cannot register %s: this catalog has run a purge on the table's files, and "
	if missing, ok := errors.AsType[missingFileError](err); ok {
		if !q.isInDirs(string(missing), q.config.Claims.StoredFolders(file).Location) {
			// The principal may not be allowed to see the name.
			missing = "a file outside its location"
		}
		return fault.Wrap(err, fault.NotFound, prefix+"%v. Restore all of the table's files, then register it again", file.MetadataLocation, missing)
	}
	return fault.Wrap(err, fault.Unavailable, prefix+"cannot verify that they all exist; see the server log for the cause", file.MetadataLocation)
}

// isInDirs reports whether a purge in one of the resolved directories could have deleted a file.
func (q *Queue) isInDirs(location string, dirs ...string) bool {
	resolved, err := q.config.Files.Resolve(location)
	if err != nil || q.config.Files.CheckLocation(location) != nil {
		return false
	}
	return slices.ContainsFunc(dirs, func(dir string) bool { return database.IsWithin(resolved, dir) })
}

// checkExistence returns a missingFileError if one of the files does not exist.
func (q *Queue) checkExistence(ctx context.Context, locations []string) error {
	checks, ctx := errgroup.WithContext(ctx)
	checks.SetLimit(concurrentFiles)
	for _, location := range locations {
		checks.Go(func() error {
			if err := ctx.Err(); err != nil {
				return err
			}
			_, err := q.config.Files.Stat(ctx, location)
			switch {
			case fault.Is(err, fault.NotFound):
				return missingFileError(location)
			case errors.Is(err, storage.ErrNotAFile): // not caused by a purge
				return nil
			}
			return err
		})
	}
	return checks.Wait()
}
