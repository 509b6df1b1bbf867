package catalog

import (
	"context"
	"errors"
	"log/slog"

	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/files"
)

// maxUnusedObjects is the number of unused objects that can wait for their deletion.
const maxUnusedObjects = 4096

// deleteUnusedFile deletes a metadata file that no entry points to. It also works after the request
// has ended. If it fails, the file stays and does no harm.
//
// Objects are deleted in the background. The request may hold locks and its idempotency key, and the
// reason for its failure may be an object store that does not respond.
func (c *Catalog) deleteUnusedFile(ctx context.Context, location string) {
	if files.IsLocal(location) {
		c.logUnusedFile(ctx, location, c.files.Delete(context.WithoutCancel(ctx), location))
		return
	}
	select {
	case c.unusedObjects <- location:
	default:
		c.logUnusedFile(ctx, location, errors.New("too many files wait for their deletion"))
	}
}

// deleteUnusedObjects deletes the objects of deleteUnusedFile until ctx ends.
func (c *Catalog) deleteUnusedObjects(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case location := <-c.unusedObjects:
			c.logUnusedFile(ctx, location, c.files.Delete(ctx, location))
		}
	}
}

func (c *Catalog) logUnusedFile(ctx context.Context, location string, err error) {
	if err != nil {
		c.config.Logger.WarnContext(ctx, "an unused metadata file could not be deleted",
			slog.String("location", location), slog.Any("cause", err))
	}
}
