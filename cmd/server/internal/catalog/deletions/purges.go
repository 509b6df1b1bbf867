package deletions

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/claims"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/files"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/manifests/purge"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/tables"
	"github.com/onceberg/onceberg/internal/metadata/work"
)

// concurrentPurges is the number of purges that a node's queue runs in parallel.
const concurrentPurges = 4

// filesPerStep is the number of files that a purge deletes between database checks.
const filesPerStep = 4 * concurrentFiles

var errOvertaken = errors.New("another attempt already completed the purge")

// runDuePurges runs all purges that are due. It returns only database errors.
//
// No new purge starts while another holds a reservation against the work limit, because two such
// purges could deadlock waiting for each other's memory.
func (q *Queue) runDuePurges(ctx context.Context) error {
	var running errgroup.Group
	slots := make(chan struct{}, concurrentPurges)
	for {
		// Take the slot before the lease. A leased purge appears to be running, so a request that
		// creates a table would wait for it instead of running it.
		slots <- struct{}{}
		due, err := q.leaseDue(ctx, isPurge, 1)
		if err != nil || len(due) == 0 {
			return cmp.Or(err, running.Wait())
		}
		mayContinue := make(chan struct{})
		admitNext := sync.OnceFunc(func() { close(mayContinue) })
		running.Go(func() error {
			defer func() { <-slots }()
			defer admitNext()
			return q.recordPurge(ctx, due[0], q.purgeTable(ctx, due[0], admitNext))
		})
		<-mayContinue
	}
}

// recordPurge removes a leased purge that succeeded, or reschedules one that failed.
func (q *Queue) recordPurge(attempt context.Context, d *database.Deletion, failure error) error {
	ctx, cancel := recordContext()
	defer cancel()
	now := q.config.Now()
	if failure == nil {
		if err := q.unblockDir(ctx, d); err != nil {
			return err
		}
		return q.config.DB.RemoveDeletion(ctx, d)
	}
	if attempt.Err() != nil {
		defer signal(q.purgesDue) // Run resumes a purge that a request started
		return q.config.DB.PostponeDeletion(ctx, d, now)
	}

	if err := q.recordFailedAttempt(ctx, d); err != nil {
		return err
	}
	delay := retryDelay(d)
	lock := maxDirLock
	delayInLock := delay
	if fault.Is(failure, fault.Unavailable) {
		lock = maxOutageLock
		delayInLock = firstRetry
	}
	if rest := lock - q.ageOf(d); rest > 0 {
		delay = min(delayInLock, rest)
	} else if err := q.unblockDir(ctx, d); err != nil {
		return err
	}
	q.logFailure(attempt, d, delay, failure)
	return q.config.DB.PostponeDeletion(ctx, d, now.Add(delay))
}

// purgeTable deletes the files that a table's last metadata file references, and then that file. A
// missing metadata file isn't an error, since an earlier attempt may have deleted everything. It
// calls onSmall if the metadata needed no memory reservation.
func (q *Queue) purgeTable(ctx context.Context, d *database.Deletion, onSmall func()) error {
	if d.Kind != database.DeleteTable && d.Kind != database.DeleteTableBesideDropped {
		return fmt.Errorf("this release does not support deletions of kind %q", d.Kind)
	}
	stop := q.keepLeased(d)
	defer stop()

	metadataLocation := d.Location
	file, release, err := work.Hold(ctx, func(ctx context.Context) (entry.Content, error) {
		content, err := entry.Read(ctx, q.config.Files, database.Table, metadataLocation)
		if err == nil && !work.HasReserved(ctx) {
			onSmall()
		}
		return content, err
	})
	defer release()
	onSkip := func(reason string) {
		q.config.Logger.WarnContext(ctx, "a purge may leave files behind", slog.String("location", metadataLocation), slog.String("reason", reason))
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
	// A purge left by release 0.7 or earlier may have deleted files without recording its start.
	if !inUse || d.Attempts > 1 {
		if err := q.recordStart(ctx, d, identity.UUID, identity.Location); err != nil {
			return err
		}
	}
	if inUse {
		q.config.Logger.WarnContext(ctx, "a dropped table was not purged, because another table uses the same files",
			slog.String("location", metadataLocation))
		return nil
	}
	by := claims.Deleter{Location: identity.Location, MayWriteDropped: d.Kind == database.DeleteTableBesideDropped}
	err = purge.Table(ctx, file.Table, q.config.Files.IO(ctx), onSkip, func(obsolete []string) error {
		obsolete, err := q.storedLocations(ctx, identity.Location, obsolete)
		if err != nil {
			return err
		}
		return q.deleteInSteps(ctx, d, file.Table, by, obsolete)
	})
	if errors.Is(err, errOvertaken) {
		return nil
	}
	return err
}

// deleteInSteps deletes those files of a purge that belong to no other table. It repeats its checks
// before each step, because another attempt can finish the purge or unblock its directory at any
// time, after which new files may reuse the same names.
func (q *Queue) deleteInSteps(ctx context.Context, d *database.Deletion, t *tables.Table, by claims.Deleter, obsolete []string) error {
	// Filter once up front, so that a single warning covers all foreign files.
	obsolete, err := q.config.Claims.FilterDeletable(ctx, q.config.DB.Read(), by, obsolete)
	if err != nil {
		return err
	}
	var failure error
	for step := range slices.Chunk(obsolete, filesPerStep) {
		isScheduled, err := q.config.Pool.NewSelect().Table("iceberg_deletions").Where("id = ?", d.ID).Exists(ctx)
		if err != nil {
			return fmt.Errorf("read scheduled deletion: %w", err)
		}
		if !isScheduled {
			return errOvertaken
		}
		step, err = q.config.Claims.FilterDeletable(ctx, q.config.DB.Read(), by, step)
		if err != nil {
			return err
		}
		err = q.deleteOrSchedule(ctx, t, step)
		failure = errors.Join(failure, err)
		mayBeOutage := !files.IsLocal(by.Location) && !errors.Is(err, fs.ErrPermission)
		if err != nil && mayBeOutage { // one protected file must not block the rest
			break
		}
	}
	return failure
}
