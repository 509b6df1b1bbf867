// Package deletions deletes the files that commits and purges have made useless.
package deletions

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/uptrace/bun"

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
	// idleInterval is the time between checks for deletions that other servers scheduled.
	idleInterval = time.Minute
	// A failed deletion is repeated after firstRetry, then after twice that time, and so
	// on up to lastRetry.
	firstRetry = time.Minute
	lastRetry  = 6 * time.Hour
	// maxFolderLock is the age at which a failing purge stops keeping new tables out of its folder. It may never succeed, for
	// example if a manifest is damaged. maxOutageLock applies instead if the storage is unavailable, which can be permanent
	// too, for example for an archived file.
	maxFolderLock = 15 * time.Minute
	maxOutageLock = 2 * time.Hour
	// recordTimeout limits the statements that record an attempt, which also run after the attempt's context has ended.
	recordTimeout = 5 * time.Second
)

// pollDelays are the delays between checks after this server has scheduled a deletion. There
// are several, because the deletion only becomes visible when the guard commits its transaction.
var pollDelays = []time.Duration{0, 20 * time.Millisecond, 200 * time.Millisecond, 2 * time.Second, 20 * time.Second}

// Config configures a Queue. All fields are required.
type Config struct {
	DB *database.DB
	// Pool has the connections of DB.
	Pool   *bun.DB
	Files  *files.Store
	Claims *claims.Keeper
	Logger *slog.Logger
	Now    func() time.Time
}

// Queue runs the scheduled deletions of a catalog. It is safe for concurrent use.
type Queue struct {
	config Config
	// unusedObjects has the locations of unused metadata files.
	unusedObjects chan string
	// interrupted has a value if Run should continue a purge that a request has begun.
	interrupted chan struct{}
}

// NewQueue returns a Queue.
func NewQueue(config Config) *Queue {
	return &Queue{config: config, unusedObjects: make(chan string, maxUnusedObjects), interrupted: make(chan struct{}, 1)}
}

// Run deletes files until ctx ends. Several servers may run it at the same time.
func (q *Queue) Run(ctx context.Context) {
	var others sync.WaitGroup
	defer others.Wait()
	others.Go(func() { q.deleteUnusedObjects(ctx) })
	delays := pollDelays
	for {
		delay := idleInterval
		if len(delays) > 0 {
			delay, delays = delays[0], delays[1:]
		}
		select {
		case <-ctx.Done():
			return
		case <-q.config.DB.DeletionsScheduled():
			delays = pollDelays
			continue
		case <-q.interrupted:
		case <-time.After(delay):
		}
		if err := q.runDueDeletions(ctx); err != nil && ctx.Err() == nil {
			q.config.Logger.WarnContext(ctx, "cannot read the scheduled deletions", slog.Any("cause", err))
		}
	}
}

// runDueDeletions runs all deletions that are due. It returns only errors of the database.
func (q *Queue) runDueDeletions(ctx context.Context) error {
	if err := q.config.Claims.RecordOnce(ctx); err != nil {
		return err
	}
	for {
		// A leased purge looks begun, so a creation would wait for it and not run it.
		deletions, err := q.config.DB.LeaseDeletions(ctx, 1, q.config.Now(), deletionLease)
		if err != nil || len(deletions) == 0 {
			return err
		}
		if err := q.recordAttempt(ctx, deletions[0], q.runDeletion(ctx, deletions[0])); err != nil {
			return err
		}
	}
}

func (q *Queue) runDeletion(ctx context.Context, d *database.Deletion) error {
	switch d.Kind {
	case database.DeleteFile:
		return q.deleteMetadataFile(ctx, d.Location)
	case database.DeleteTable, database.DeleteTableBesideDropped:
		return q.purgeTable(ctx, d)
	}
	return fmt.Errorf("this release does not support deletions of the kind %q", d.Kind)
}

// recordAttempt removes a leased deletion, or schedules its next attempt after a failure.
func (q *Queue) recordAttempt(attempt context.Context, d *database.Deletion, failure error) error {
	ctx, cancel := context.WithTimeout(context.Background(), recordTimeout) // the attempt's context can have the transaction of a request
	defer cancel()
	now, isPurge := q.config.Now(), d.Kind != database.DeleteFile
	if failure == nil {
		if isPurge {
			if err := q.openFolder(ctx, d); err != nil {
				return err
			}
		}
		return q.config.DB.RemoveDeletion(ctx, d)
	}
	if attempt.Err() != nil {
		err := q.config.DB.PostponeDeletion(ctx, d, now)
		select {
		case q.interrupted <- struct{}{}:
		default:
		}
		return err
	}
	delay := min(firstRetry<<min(d.Attempts-1, 16), lastRetry)
	if isPurge {
		lock, delayInLock := maxFolderLock, delay
		if fault.Is(failure, fault.Unavailable) {
			lock, delayInLock = maxOutageLock, firstRetry // a new table may wait for the folder
		}
		if rest := lock - q.ageOf(d); rest > 0 {
			delay = min(delayInLock, rest)
		} else if err := q.openFolder(ctx, d); err != nil {
			return err
		}
	}
	q.config.Logger.WarnContext(attempt, "files could not be deleted; the server will try again",
		slog.String("location", d.Location), slog.Int("attempt", d.Attempts), slog.Duration("in", delay), slog.Any("cause", failure))
	return q.config.DB.PostponeDeletion(ctx, d, now.Add(delay))
}

// ageOf returns the time since a deletion was scheduled.
func (q *Queue) ageOf(d *database.Deletion) time.Duration {
	scheduled, _ := keytime.Of(d.ID)
	return q.config.Now().Sub(scheduled)
}

// deleteMetadataFile deletes an old metadata file. It keeps the file if a table or view was
// registered with it after the deletion was scheduled.
func (q *Queue) deleteMetadataFile(ctx context.Context, location string) error {
	if isCurrent, err := q.isCurrentMetadata(ctx, location); isCurrent || err != nil {
		return err
	}
	return q.config.Files.Delete(ctx, location)
}

// purgeTable deletes the files that a table's last metadata file refers to, and then that file. If
// the file is missing, an earlier attempt may have deleted everything.
func (q *Queue) purgeTable(ctx context.Context, d *database.Deletion) error {
	metadataLocation := d.Location
	file, release, err := entry.ReadInBackground(ctx, q.config.Files, database.Table, metadataLocation)
	defer release()
	onSkip := func(reason string) {
		q.config.Logger.WarnContext(ctx, "a purge may leave files", slog.String("location", metadataLocation), slog.String("reason", reason))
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
	inUse, err := q.config.DB.Read().IsMetadataUsed(ctx, identity.UUID, metadataLocation)
	if err != nil {
		return err
	}
	if inUse {
		q.config.Logger.WarnContext(ctx, "a dropped table was not purged, because another table uses the same files",
			slog.String("location", metadataLocation))
		return nil
	}
	by := claims.Deleter{Location: identity.Location, MayWriteDropped: d.Kind == database.DeleteTableBesideDropped}
	return purge.Table(ctx, file.Table, q.config.Files.IO(ctx), onSkip, func(useless []string) error {
		useless, err := q.config.Claims.FilterDeletable(ctx, q.config.DB.Read(), by, useless)
		if err != nil {
			return err
		}
		return q.config.Files.Delete(ctx, useless...)
	})
}

// isCurrentMetadata reports whether a table or view points to a metadata file.
func (q *Queue) isCurrentMetadata(ctx context.Context, location string) (bool, error) {
	file, err := q.config.Files.Resolve(location)
	if err != nil {
		return false, err
	}
	entries, err := q.config.DB.Read().EntriesInFolders(ctx, []string{files.ParentFolder(file)}, "")
	return slices.ContainsFunc(entries, func(e *database.LocatedEntry) bool {
		current, err := q.config.Files.Resolve(e.MetadataLocation)
		return err == nil && current == file
	}), err
}
