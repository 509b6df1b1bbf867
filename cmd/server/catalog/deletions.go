package catalog

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/claims"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/entry"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/purge"
	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/files"
	"github.com/onceberg/onceberg/internal/keytime"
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
	// maxFolderLock is the age at which a failing purge stops keeping new tables out of its folder. It may never succeed, for
	// example if a manifest is damaged. The limit does not apply while the storage is unavailable.
	maxFolderLock = 15 * time.Minute
	// recordTimeout limits the statements that record an attempt, which also run after the attempt's context has ended.
	recordTimeout = 5 * time.Second
)

// pollDelays are the delays between checks after this server has scheduled a deletion. There
// are several, because the deletion only becomes visible when the guard commits its transaction.
var pollDelays = []time.Duration{0, 20 * time.Millisecond, 200 * time.Millisecond, 2 * time.Second, 20 * time.Second}

// RunDeletions deletes the files that commits and purges have made useless, until ctx ends. It also
// checks the folders of earlier releases, and ends the claims on folders that have become empty. Several servers may run it at the same time.
func (c *Catalog) RunDeletions(ctx context.Context) {
	var others sync.WaitGroup
	defer others.Wait()
	others.Go(func() { c.deleteUnusedObjects(ctx) })
	others.Go(func() { c.claims.Run(ctx) })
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
		case <-c.deletionsInterrupted:
		case <-time.After(delay):
		}
		if err := c.runDueDeletions(ctx); err != nil && ctx.Err() == nil {
			c.config.Logger.WarnContext(ctx, "cannot read the scheduled deletions", slog.Any("cause", err))
		}
	}
}

// runDueDeletions runs all deletions that are due. It returns only errors of the database.
func (c *Catalog) runDueDeletions(ctx context.Context) error {
	if err := c.claims.RecordOnce(ctx); err != nil {
		return err
	}
	for {
		deletions, err := c.db.LeaseDeletions(ctx, deletionBatch, c.config.Now(), deletionLease)
		if err != nil || len(deletions) == 0 {
			return err
		}
		for _, d := range deletions { // after a shutdown, the loop still returns the other leases
			if err := c.recordAttempt(ctx, d, c.runDeletion(ctx, d)); err != nil {
				return err
			}
		}
	}
}

func (c *Catalog) runDeletion(ctx context.Context, d *database.Deletion) error {
	switch d.Kind {
	case database.DeleteFile:
		return c.deleteMetadataFile(ctx, d.Location)
	case database.DeleteTable, database.DeleteTableBesideDropped:
		return c.purgeTable(ctx, d)
	}
	return fmt.Errorf("this release does not support deletions of the kind %q", d.Kind)
}

// recordAttempt removes a leased deletion, or schedules its next attempt after a failure.
func (c *Catalog) recordAttempt(attempt context.Context, d *database.Deletion, failure error) error {
	ctx, cancel := context.WithTimeout(context.Background(), recordTimeout) // the attempt's context can have the transaction of a request
	defer cancel()
	now, isPurge := c.config.Now(), d.Kind != database.DeleteFile
	if failure == nil {
		if isPurge {
			if err := c.openFolder(ctx, d); err != nil {
				return err
			}
		}
		return c.db.RemoveDeletion(ctx, d)
	}
	if attempt.Err() != nil {
		err := c.db.PostponeDeletion(ctx, d, now)
		select {
		case c.deletionsInterrupted <- struct{}{}:
		default:
		}
		return err
	}
	delay := min(firstRetry<<min(d.Attempts-1, 16), lastRetry)
	if scheduled, _ := keytime.Of(d.ID); isPurge && fault.Is(failure, fault.Unavailable) {
		delay = firstRetry // a new table may wait for the folder
	} else if isPurge && now.Sub(scheduled) >= maxFolderLock {
		if err := c.openFolder(ctx, d); err != nil {
			return err
		}
	}
	c.config.Logger.WarnContext(attempt, "files could not be deleted; the server will try again",
		slog.String("location", d.Location), slog.Int("attempt", d.Attempts), slog.Duration("in", delay), slog.Any("cause", failure))
	return c.db.PostponeDeletion(ctx, d, now.Add(delay))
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
// the file is missing, an earlier attempt may have deleted everything.
func (c *Catalog) purgeTable(ctx context.Context, d *database.Deletion) error {
	metadataLocation := d.Location
	file, release, err := entry.ReadInBackground(ctx, c.files, database.Table, metadataLocation)
	defer release()
	onSkip := func(reason string) {
		c.config.Logger.WarnContext(ctx, "a purge may leave files", slog.String("location", metadataLocation), slog.String("reason", reason))
	}
	if fault.Is(err, fault.NotFound) {
		onSkip("the metadata file is missing")
		return nil
	}
	if err != nil {
		return err
	}
	identity, err := file.Table.Identity()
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
	by := claims.Deleter{Location: identity.Location, MayWriteDropped: d.Kind == database.DeleteTableBesideDropped}
	return purge.Table(ctx, file.Table, c.files.IO(ctx), onSkip, func(useless []string) error {
		useless, err := c.claims.FilterDeletable(ctx, c.db.Read(), by, useless)
		if err != nil {
			return err
		}
		return c.files.Delete(ctx, useless...)
	})
}

// isCurrentMetadata reports whether a table or view points to a metadata file.
func (c *Catalog) isCurrentMetadata(ctx context.Context, location string) (bool, error) {
	file, err := c.files.Resolve(location)
	if err != nil {
		return false, err
	}
	entries, err := c.db.Read().EntriesInFolders(ctx, []string{files.ParentFolder(file)}, "")
	return slices.ContainsFunc(entries, func(e *database.LocatedEntry) bool {
		current, err := c.files.Resolve(e.MetadataLocation)
		return err == nil && current == file
	}), err
}
