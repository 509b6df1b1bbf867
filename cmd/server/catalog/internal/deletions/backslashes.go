package deletions

import (
	"context"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/files"
	"github.com/onceberg/onceberg/internal/metadata/fault"
)

// storedLocations returns the locations under which the storage has the files of the table in a folder.
//
// SeaweedFS and Azure store a backslash as a slash. Package files treats such a key as missing there, because it could lead to the
// file of another table. With slashes, the caller can check the owner of the file as usual, and then delete it.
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
			return ctx.Err() // the deletion reports a permanent error, if it concerns a file of this table
		})
	}
	return stored, checks.Wait()
}
