package deletions

import (
	"context"
	"errors"
	"log/slog"

	"golang.org/x/sync/errgroup"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/files"
)

// maxUnusedObjects is the capacity of the unusedObjects queue.
const maxUnusedObjects = 4096

// DeleteUnusedFile deletes a metadata file that no entry points to, even if the request has already
// ended. It is best effort, since a leftover file is harmless.
//
// Files in object stores are deleted in the background, because the request may be holding locks
// and its idempotency key, and may have failed precisely because the store is unresponsive.
func (q *Queue) DeleteUnusedFile(ctx context.Context, location string) {
	if files.IsLocal(location) {
		q.logUnusedFile(ctx, location, q.config.Files.Delete(context.WithoutCancel(ctx), location))
		return
	}
	select {
	case q.unusedObjects <- location:
	default:
		q.logUnusedFile(ctx, location, errors.New("too many files are queued for deletion"))
	}
}

// deleteUnusedObjects deletes the objects queued by DeleteUnusedFile until ctx is done.
func (q *Queue) deleteUnusedObjects(ctx context.Context) {
	var running errgroup.Group
	running.SetLimit(concurrentFiles)
	for {
		select {
		case <-ctx.Done():
			_ = running.Wait() // failures are logged, not returned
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
		q.config.Logger.WarnContext(ctx, "failed to delete an unused metadata file",
			slog.String("location", location), slog.Any("cause", err))
	}
}
