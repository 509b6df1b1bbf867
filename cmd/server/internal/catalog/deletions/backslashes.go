package deletions

import (
	"context"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/files"
	"github.com/onceberg/onceberg/internal/metadata/fault"
)

// storedLocations returns the locations under which the storage actually keeps the files of the
// table in dir.
//
// SeaweedFS and Azure store a backslash as a slash. On those stores package files treats a key with
// a backslash as missing, because it could alias another table's file. Rewriting it with slashes
// lets the caller check the file's owner as usual, and then delete it.
func (q *Queue) storedLocations(ctx context.Context, dir string, locations []string) ([]string, error) {
	stored := slices.Clone(locations)
	checks, ctx := errgroup.WithContext(ctx)
	checks.SetLimit(concurrentFiles)
	for i, location := range locations {
		name := strings.TrimPrefix(location, dir)
		if files.IsLocal(location) || !strings.Contains(name, `\`) {
			continue
		}
		checks.Go(func() error {
			_, err := q.config.Files.Stat(ctx, location)
			if fault.Is(err, fault.NotFound) {
				stored[i] = strings.TrimSuffix(location, name) + strings.ReplaceAll(name, `\`, "/")
			}
			if fault.Is(err, fault.Unavailable) {
				return err
			}
			// Deleting the file reports a permanent error, if the file is this table's.
			return ctx.Err()
		})
	}
	return stored, checks.Wait()
}
