package deletions

import (
	"context"
	"errors"
	"log/slog"

	"golang.org/x/sync/errgroup"

	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/files"
)

// maxUnusedObjects is the number of unused objects that can wait for their deletion.
const maxUnusedObjects = 4096

// DeleteUnusedFile deletes a metadata file that no entry points to. It also works after the request
// has ended. If it fails, the file stays and does no harm.
//
// Objects are deleted in the background. The request may hold locks and its idempotency key, and the
// reason for its failure may be an object store that does not respond.
func (q *Queue) DeleteUnusedFile(ctx context.Context, location string) {
	if files.IsLocal(location) {
		q.logUnusedFile(ctx, location, q.config.Files.Delete(context.WithoutCancel(ctx), location))
		return
	}
	select {
	case q.unusedObjects <- location:
	default:
		q.logUnusedFile(ctx, location, errors.New("too many files wait for their deletion"))
	}
}

// deleteUnusedObjects deletes the objects of DeleteUnusedFile until ctx ends.
func (q *Queue) deleteUnusedObjects(ctx context.Context) {
	var running errgroup.Group
	running.SetLimit(concurrentFiles)
	for {
		select {
		case <-ctx.Done():
			_ = running.Wait() // the deletions return no error
			return
		case location := <-q.unusedObjects:
			running.Go(func() error {
				q.logUnusedFile(ctx, location, q.config.Files.Delete(ctx, location))
				return nil
			})
		}
	}
}

func (q *Queue) logUnusedFile(ctx context.Context, location string, err error) {
	if err != nil {
		q.config.Logger.WarnContext(ctx, "an unused metadata file could not be deleted",
			slog.String("location", location), slog.Any("cause", err))
	}
}
