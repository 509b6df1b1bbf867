// Package deletions deletes the files that commits and purges have made obsolete. Deletions are
// scheduled in the database, and [Queue.Run] executes them on any node. [Queue.AwaitPurges] and
// [Queue.PrepareRegistration] keep new tables from racing with them.
package deletions

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/claims"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/files"
	"github.com/onceberg/onceberg/internal/wire/keytime"
)

const (
	// concurrentFiles is the number of files deleted or checked in parallel.
	concurrentFiles = 64
	// idleInterval is how often to poll for deletions that other servers scheduled.
	idleInterval = time.Minute
	// Failed deletions are retried with exponential backoff, from firstRetry up to lastRetry.
	firstRetry = time.Minute
	lastRetry  = 6 * time.Hour
	// maxDirLock is the age at which a failing purge stops keeping new tables out of its directory.
	// The purge may never succeed, for example if a manifest is corrupt. maxOutageLock applies
	// instead while the storage is unavailable, which can also be permanent, for example for an
	// archived file.
	maxDirLock    = 15 * time.Minute
	maxOutageLock = 2 * time.Hour
	// recordTimeout bounds the statements that record an attempt, which run even after the
	// attempt's context is done.
	recordTimeout = 5 * time.Second
)

// pollDelays are the delays between polls after this server schedules a deletion. There are several
// because the deletion becomes visible only when the guard commits its transaction.
var pollDelays = []time.Duration{0, 20 * time.Millisecond, 200 * time.Millisecond, 2 * time.Second, 20 * time.Second}

// Config configures a Queue. All fields are required.
type Config struct {
	DB *database.DB
	// Pool is the connection pool behind DB.
	Pool   *bun.DB
	Files  *files.Store
	Claims *claims.Keeper
	Logger *slog.Logger
	Now    func() time.Time
	// RecordLifetime is how long to keep the metadata files that a replay may need. It may be 0.
	RecordLifetime time.Duration
}

// Queue runs the scheduled deletions of a catalog. It is safe for concurrent use.
type Queue struct {
	config Config
	// unusedObjects queues the locations passed to DeleteUnusedFile.
	unusedObjects chan string
	// purgesDue and filesDue signal that Run should poll for purges or for old metadata files.
	purgesDue, filesDue chan struct{}
}

// NewQueue returns a Queue.
func NewQueue(config Config) *Queue {
	return &Queue{
		config: config, unusedObjects: make(chan string, maxUnusedObjects),
		purgesDue: make(chan struct{}, 1), filesDue: make(chan struct{}, 1),
	}
}

// Run deletes files until ctx is done. Several servers may run it concurrently.
func (q *Queue) Run(ctx context.Context) {
	var others sync.WaitGroup
	defer others.Wait()
	others.Go(func() { q.deleteUnusedObjects(ctx) })
	others.Go(func() { q.runOnSignal(ctx, q.purgesDue, q.runDuePurges) })
	// Old files get their own goroutine, so that a long purge doesn't delay them.
	others.Go(func() { q.runOnSignal(ctx, q.filesDue, q.deleteDueFiles) })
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
		case <-time.After(delay):
			signal(q.purgesDue)
			signal(q.filesDue)
		}
	}
}

func signal(due chan<- struct{}) {
	select {
	case due <- struct{}{}:
	default:
	}
}

// runOnSignal calls run after each signal, until ctx is done.
func (q *Queue) runOnSignal(ctx context.Context, due <-chan struct{}, run func(context.Context) error) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-due:
		}
		err := q.config.Claims.RecordOnce(ctx)
		if err == nil {
			err = run(ctx)
		}
		if err != nil && ctx.Err() == nil {
			q.config.Logger.WarnContext(ctx, "failed to read scheduled deletions", slog.Any("cause", err))
		}
	}
}

// retryDelay returns the time between a failed attempt and the next one.
func retryDelay(d *database.Deletion) time.Duration {
	return min(firstRetry<<min(d.Attempts-1, 16), lastRetry)
}

func (q *Queue) logFailure(ctx context.Context, d *database.Deletion, delay time.Duration, failure error) {
	level := slog.LevelWarn
	if d.Attempts > 1 && q.ageOf(d) >= maxDirLock { // unlikely to resolve without an operator
		level = slog.LevelError
	}
	q.config.Logger.Log(ctx, level, "failed to delete files; the server will retry",
		slog.String("location", d.Location), slog.Int("attempt", d.Attempts), slog.Duration("in", delay), slog.Any("cause", failure))
}

// ageOf returns the time since a deletion was scheduled.
func (q *Queue) ageOf(d *database.Deletion) time.Duration {
	scheduled, _ := keytime.Of(d.ID)
	return q.config.Now().Sub(scheduled)
}
