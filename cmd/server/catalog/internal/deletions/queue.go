// Package deletions deletes the files that commits and purges have made useless.
package deletions

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/claims"
	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/files"
	"github.com/onceberg/onceberg/internal/keytime"
)

const (
	// concurrentFiles is the number of single files that are deleted or checked at the same time.
	concurrentFiles = 64
	// idleInterval is the time between checks for deletions that other servers scheduled.
	idleInterval = time.Minute
	// A failed deletion is repeated after firstRetry, then after twice that time, and so
	// on up to lastRetry.
	firstRetry = time.Minute
	lastRetry  = 6 * time.Hour
	// maxDirLock is the age at which a failing purge stops keeping new tables out of its folder. It may never succeed, for
	// example if a manifest is damaged. maxOutageLock applies instead if the storage is unavailable, which can be permanent
	// too, for example for an archived file.
	maxDirLock    = 15 * time.Minute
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
	// purgesDue and filesDue have a value if Run should look for purges, or for old metadata files.
	purgesDue, filesDue chan struct{}
}

// NewQueue returns a Queue.
func NewQueue(config Config) *Queue {
	return &Queue{
		config: config, unusedObjects: make(chan string, maxUnusedObjects),
		purgesDue: make(chan struct{}, 1), filesDue: make(chan struct{}, 1),
	}
}

// Run deletes files until ctx ends. Several servers may run it at the same time.
func (q *Queue) Run(ctx context.Context) {
	var others sync.WaitGroup
	defer others.Wait()
	others.Go(func() { q.deleteUnusedObjects(ctx) })
	others.Go(func() { q.runOnSignal(ctx, q.purgesDue, q.runDuePurges) })
	others.Go(func() { q.runOnSignal(ctx, q.filesDue, q.deleteDueFiles) }) // a long purge must not delay these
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

// runOnSignal calls run after each signal, until ctx ends.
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
			q.config.Logger.WarnContext(ctx, "cannot read the scheduled deletions", slog.Any("cause", err))
		}
	}
}

// retryDelay returns the time between a failed attempt and the next one.
func retryDelay(d *database.Deletion) time.Duration {
	return min(firstRetry<<min(d.Attempts-1, 16), lastRetry)
}

func (q *Queue) logFailure(ctx context.Context, d *database.Deletion, delay time.Duration, failure error) {
	level := slog.LevelWarn
	if d.Attempts > 1 && q.ageOf(d) >= maxDirLock { // the failure will probably not end without an operator
		level = slog.LevelError
	}
	q.config.Logger.Log(ctx, level, "files could not be deleted; the server will try again",
		slog.String("location", d.Location), slog.Int("attempt", d.Attempts), slog.Duration("in", delay), slog.Any("cause", failure))
}

// ageOf returns the time since a deletion was scheduled.
func (q *Queue) ageOf(d *database.Deletion) time.Duration {
	scheduled, _ := keytime.Of(d.ID)
	return q.config.Now().Sub(scheduled)
}
