package catalog

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/purge"
	"github.com/onceberg/onceberg/internal/metadata/fault"
)

const (
	// deletionLease is how long one server may work on a deletion.
	deletionLease = 10 * time.Minute
	deletionBatch = 8
	// idleInterval is the time between checks for deletions that other servers scheduled.
	idleInterval = time.Minute
	// A failed deletion is repeated after firstRetry, then after twice that time, and so
	// on up to lastRetry.
	firstRetry = time.Minute
	lastRetry  = 6 * time.Hour
)

// pollDelays are the delays between checks after this server has scheduled a deletion. There
// are several, because the deletion only becomes visible when the guard commits its transaction.
var pollDelays = []time.Duration{0, 20 * time.Millisecond, 200 * time.Millisecond, 2 * time.Second, 20 * time.Second}

// RunDeletions deletes the files that commits and purges have made useless, until ctx ends. It also
// ends the claims on folders that have become empty. Several servers may run it at the same time.
func (c *Catalog) RunDeletions(ctx context.Context) {
	var others sync.WaitGroup
	defer others.Wait()
	others.Go(func() { c.deleteUnusedObjects(ctx) })
	others.Go(func() { c.keepClaims(ctx) })
	delays := pollDelays
	for {
		delay := idleInterval
		if len(delays) > 0 {
			delay, delays = delays[0], delays[1:]
		}
		select {
		case <-ctx.Done():
			return
		case <-c.db.DeletionsScheduled():
			delays = pollDelays
			continue
		case <-time.After(delay):
		}
		if err := c.runDueDeletions(ctx); err != nil && ctx.Err() == nil {
			c.config.Logger.WarnContext(ctx, "cannot read the scheduled deletions", slog.Any("cause", err))
		}
	}
}

// runDueDeletions runs all deletions that are due. It returns only errors of the database.
func (c *Catalog) runDueDeletions(ctx context.Context) error {
	for {
		deletions, err := c.db.LeaseDeletions(ctx, deletionBatch, c.config.Now(), deletionLease)
		if err != nil || len(deletions) == 0 {
			return err
		}
		for _, d := range deletions {
			if err := c.runOrPostponeDeletion(ctx, d); err != nil {
				return err
			}
		}
	}
}

func (c *Catalog) runOrPostponeDeletion(ctx context.Context, d *database.Deletion) error {
	var err error
	switch d.Kind {
	case database.DeleteFile:
		err = c.deleteMetadataFile(ctx, d.Location)
	case database.DeleteTable, database.DeleteTableBesideDropped:
		err = c.purgeTable(ctx, d)
	default:
		err = fmt.Errorf("this release does not support deletions of the kind %q", d.Kind)
	}
	if err == nil {
		return c.db.RemoveDeletion(ctx, d)
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	delay := min(firstRetry<<min(d.Attempts-1, 16), lastRetry)
	c.config.Logger.WarnContext(ctx, "files could not be deleted; the server will try again",
		slog.String("location", d.Location), slog.Int("attempt", d.Attempts), slog.Duration("in", delay), slog.Any("cause", err))
	return c.db.PostponeDeletion(ctx, d, c.config.Now().Add(delay))
}

// deleteMetadataFile deletes an old metadata file. It keeps the file if a table or view was
// registered with it after the deletion was scheduled.
func (c *Catalog) deleteMetadataFile(ctx context.Context, location string) error {
	if isCurrent, err := c.isCurrentMetadata(ctx, location); isCurrent || err != nil {
		return err
	}
	return c.files.Delete(ctx, location)
}

// purgeTable deletes the files that a table's last metadata file refers to, and then that file. If
// the file is missing, an earlier attempt has deleted everything.
func (c *Catalog) purgeTable(ctx context.Context, d *database.Deletion) error {
	metadataLocation := d.Location
	file, release, err := c.readInBackground(ctx, database.Table, metadataLocation)
	defer release()
	if fault.Is(err, fault.NotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	identity, err := file.table.Identity()
	if err != nil {
		return err
	}
	// The table may have been registered twice, or again after it was dropped.
	inUse, err := c.db.Read().IsMetadataUsed(ctx, identity.UUID, metadataLocation)
	if err != nil {
		return err
	}
	if inUse {
		c.config.Logger.WarnContext(ctx, "a dropped table was not purged, because another table uses the same files",
			slog.String("location", metadataLocation))
		return nil
	}
	by := deleter{location: identity.Location, purgeID: d.ID, mayWriteDropped: d.Kind == database.DeleteTableBesideDropped}
	return purge.Table(ctx, file.table, c.files.IO(ctx), func(useless []string) error {
		useless, err := c.filterDeletable(ctx, c.db.Read(), by, useless)
		if err != nil {
			return err
		}
		return c.files.Delete(ctx, useless...)
	})
}
