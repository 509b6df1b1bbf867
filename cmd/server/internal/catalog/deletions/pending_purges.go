package deletions

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/deletions/deletionstate"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/files"
	"github.com/onceberg/onceberg/internal/database/sqldialect"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/wait"
)

// A purge never deletes files in another table's directory, so a new table may claim a directory
// only after the purges in it have finished.
//
// A pending purge's directory is stored like an earlier location, with the purged metadata file in
// place of the entry ID. The row counts only while the deletion exists, so one that is left behind
// blocks nothing.

const (
	// maxPurgeWait is how long a request waits for the purges in a directory. It is shorter than
	// every engine's timeout.
	maxPurgeWait = 20 * time.Second
	// purgePoll is how often to check whether another request or node has finished a purge.
	purgePoll = 50 * time.Millisecond
)

// SchedulePurge schedules the deletion of a table's files. Call it before deleting the entry.
func (q *Queue) SchedulePurge(ctx context.Context, tx *database.Tx, e *database.Entry) error {
	kind, err := q.config.Claims.KindOfPurge(ctx, &tx.Reader, e)
	if err != nil {
		return err
	}
	location, err := q.config.Claims.StoredLocation(ctx, &tx.Reader, e)
	if err != nil {
		return err
	}
	if err := tx.ScheduleDeletion(ctx, kind, e.MetadataLocation, q.config.Now()); err != nil {
		return err
	}
	return tx.AddEarlierLocation(ctx, &database.Entry{ID: e.MetadataLocation}, location)
}

// unblockDir lets new tables use a purge's directory.
func (q *Queue) unblockDir(ctx context.Context, d *database.Deletion) error {
	return q.config.DB.Write(ctx, func(tx *database.Tx) error { return tx.RemoveEarlierLocation(ctx, d.Location, "") })
}

// AwaitPurges waits for the purges that the new claim f would obstruct. If a purge fails or takes
// too long, the error has kind fault.Unavailable.
func (q *Queue) AwaitPurges(ctx context.Context, r *database.Reader, f database.Claim) error {
	return q.await(ctx, f.Location, func(ctx context.Context) (blocking []*database.Deletion, _ error) {
		pending, err := q.pendingPurges(ctx, r, f)
		for _, p := range pending {
			if !q.hasUnblockedDir(p) {
				blocking = append(blocking, &p.Deletion)
			}
		}
		return blocking, err
	})
}

// await blocks until find returns no deletions. It waits only for those that some node is running,
// and runs the others itself, because the queue may be long, their node may have crashed, or their
// next attempt may be hours away.
func (q *Queue) await(ctx context.Context, dir string, find func(context.Context) ([]*database.Deletion, error)) error {
	ctx, cancel := context.WithTimeout(ctx, maxPurgeWait)
	defer cancel()
	for {
		pending, err := find(ctx)
		if len(pending) == 0 && ctx.Err() == nil {
			return err
		}
		idle := slices.IndexFunc(pending, func(d *database.Deletion) bool { return !deletionstate.IsRunning(d, q.config.Now()) })
		if idle >= 0 {
			err = q.leaseAndRun(ctx, pending[idle])
		} else {
			err = wait.For(ctx, purgePoll)
		}
		if err != nil {
			return fault.Wrap(fmt.Errorf("wait for a purge in %s: %w", dir, err), fault.Unavailable,
				"Cannot use %s yet: a dropped table's files are still being purged from it. Try again later, or choose another directory", dir)
		}
	}
}

// pendingDeletion is a scheduled deletion. For a purge, Folder is the table's resolved location, if
// it is stored.
type pendingDeletion struct {
	database.Deletion
	Folder string `bun:"folder"`
	// FailedAttempt is begunPurge.FailedAttempt, or 0.
	FailedAttempt int `bun:"failed_attempt"`
}

const deletionColumns = "d.id, d.what, d.location, d.attempts, d.due_at"

// pendingPurges returns the purges whose files a claim on one of dirs would protect.
func (q *Queue) pendingPurges(ctx context.Context, r *database.Reader, dirs ...database.Claim) (pending []pendingDeletion, err error) {
	mayOverlap := "f.location IS NULL" + strings.Repeat(" OR f.location IN (?) OR ?", len(dirs))
	var args []any
	for _, f := range dirs {
		above := append(files.ParentFolders(f.Path), f.Path)
		args = append(args, bun.List(above), sqldialect.HasPrefix(r.Conn(), "f.location", f.Path+"/"))
	}
	err = r.Conn().NewSelect().
		TableExpr("iceberg_deletions AS d").Join("LEFT JOIN iceberg_folders AS f ON f.metadata_folder = d.location").
		Join("LEFT JOIN iceberg_purges AS p ON p.id = d.id").
		ColumnExpr(deletionColumns+", f.location AS folder, p.failed_attempt").Where(isPurge).Where(mayOverlap, args...).Scan(ctx, &pending)
	if err != nil {
		return nil, fmt.Errorf("read pending purges: %w: %w", database.ErrUnreachable, err)
	}
	return slices.DeleteFunc(pending, func(p pendingDeletion) bool {
		purged := q.dirOf(p)
		return purged == "" || !slices.ContainsFunc(dirs, func(f database.Claim) bool {
			overlaps := database.IsWithin(purged, f.Path) || database.IsWithin(f.Path, purged)
			return overlaps && q.config.Claims.Protects(f, purged)
		})
	}), nil
}

// hasUnblockedDir reports whether a deletion is too old to keep new tables out of its directory.
func (q *Queue) hasUnblockedDir(p pendingDeletion) bool {
	return p.Folder == "" && q.ageOf(&p.Deletion) >= maxDirLock
}

// dirOf returns a purge's directory, or "". Earlier releases didn't store it, and unblockDir removes
// it; in those cases it is inferred from the metadata file's path.
func (q *Queue) dirOf(p pendingDeletion) string {
	if p.Folder != "" {
		return p.Folder
	}
	file, err := q.config.Files.Resolve(p.Location)
	if err != nil {
		return ""
	}
	return strings.TrimSuffix(files.ParentFolder(file), "/metadata")
}

// leaseAndRun runs a deletion, unless another request or node leases it first.
func (q *Queue) leaseAndRun(ctx context.Context, d *database.Deletion) error {
	if err := q.config.Claims.AwaitRecord(ctx); err != nil {
		return err
	}
	batch := []*database.Deletion{d}
	isLeased, err := q.lease(ctx, batch, "attempts = ?", int64(d.Attempts))
	if !isLeased {
		return err
	}
	if d.Kind == database.DeleteFile {
		failures, err := q.attemptFiles(ctx, batch)
		return cmp.Or(err, errors.Join(failures...))
	}
	failure := q.purgeTable(ctx, d, func() {})
	return cmp.Or(q.recordPurge(ctx, d, failure), failure)
}
