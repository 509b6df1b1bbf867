package deletions

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/files"
	"github.com/onceberg/onceberg/internal/database/sqlpool"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/wait"
)

// A purge deletes no file in the folder of another table. So a new table gets a folder only after the purges in it have ended.
//
// The folder of a pending purge is stored like an earlier location, with the purged metadata file in place of an entry's ID. It
// counts only while the deletion exists, so a node of an earlier release can finish the purge too.

const (
	// maxPurgeWait is how long a request waits for the purges in a folder. It is shorter than the timeouts of all engines.
	maxPurgeWait = 10 * time.Second
	// purgePoll is the time between two checks whether another request or node has finished a purge.
	purgePoll = 50 * time.Millisecond
)

// SchedulePurge schedules the deletion of a table's files. Call it before the entry is deleted.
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

// openFolder lets new tables use the folder of a purge.
func (q *Queue) openFolder(ctx context.Context, d *database.Deletion) error {
	return q.config.DB.Write(ctx, func(tx *database.Tx) error { return tx.RemoveEarlierLocation(ctx, d.Location, "") })
}

// AwaitPurges returns when the purges that a new claim on a folder would stop have ended. If no node has begun such a purge,
// AwaitPurges runs it, because the queue can be long. If a purge fails or takes too long, the error has the kind fault.Unavailable.
func (q *Queue) AwaitPurges(ctx context.Context, f database.Claim) error {
	ctx, cancel := context.WithTimeout(ctx, maxPurgeWait)
	defer cancel()
	for {
		pending, err := q.pendingPurges(ctx, f)
		if len(pending) == 0 && ctx.Err() == nil {
			return err
		}
		if i := slices.IndexFunc(pending, func(p pendingPurge) bool { return p.DueAt <= q.config.Now().UnixMilli() }); i >= 0 {
			err = q.leaseAndRun(ctx, &pending[i].Deletion)
		} else if err = wait.For(ctx, purgePoll); err != nil && len(pending) > 0 {
			next := time.UnixMilli(pending[0].DueAt).UTC().Format(time.RFC3339)
			err = fmt.Errorf("it is running, has failed or was interrupted, and its next attempt is at %s: %w", next, err)
		}
		if err != nil {
			return fault.Wrap(fmt.Errorf("wait for a purge in %s: %w", f.Location, err), fault.Unavailable,
				"Cannot use %s yet: the files of a dropped table there are still being purged. Try again later, or choose another folder", f.Location)
		}
	}
}

// pendingPurge is a scheduled purge with the resolved location of its table.
type pendingPurge struct {
	database.Deletion
	Folder string `bun:"folder"`
}

// pendingPurges returns the purges whose files a claim on a folder would protect.
func (q *Queue) pendingPurges(ctx context.Context, f database.Claim) (pending []pendingPurge, err error) {
	above, below := append(files.ParentFolders(f.Path), f.Path), f.Path+"/"
	err = q.config.Pool.NewSelect().TableExpr("iceberg_deletions AS d").Join("LEFT JOIN iceberg_folders AS f ON f.metadata_folder = d.location").
		ColumnExpr("d.id, d.what, d.location, d.attempts, d.due_at, f.location AS folder").Where("d.what <> ?", database.DeleteFile).
		Where("f.location IS NULL OR f.location IN (?) OR substr(f.location, 1, ?) = ?",
			bun.List(above), utf8.RuneCountInString(below), below).Scan(ctx, &pending)
	if err != nil {
		return nil, fmt.Errorf("read the pending purges: %w: %w", database.ErrUnreachable, err)
	}
	return slices.DeleteFunc(pending, func(p pendingPurge) bool {
		folder := q.lockedFolder(p)
		overlaps := folder != "" && (database.IsWithin(folder, f.Path) || database.IsWithin(f.Path, folder))
		return !overlaps || !q.config.Claims.Protects(f, folder)
	}), nil
}

// lockedFolder returns the folder that a purge keeps new tables out of, or an empty text. A node of an earlier release stores no
// folder, so the usual place of a metadata file must show it. After maxFolderLock, openFolder may have removed the folder instead.
func (q *Queue) lockedFolder(p pendingPurge) string {
	if p.Folder != "" || q.ageOf(&p.Deletion) >= maxFolderLock {
		return p.Folder
	}
	file, err := q.config.Files.Resolve(p.Location)
	if err != nil {
		return ""
	}
	return strings.TrimSuffix(files.ParentFolder(file), "/metadata")
}

// leaseAndRun runs a deletion that is due, unless another request or node is faster.
func (q *Queue) leaseAndRun(ctx context.Context, d *database.Deletion) error {
	if err := q.config.Claims.AwaitRecord(ctx); err != nil {
		return err
	}
	isLeased, err := sqlpool.HasChangedRow(q.config.Pool.NewUpdate().Table("iceberg_deletions").
		Set("due_at = ?", q.config.Now().Add(deletionLease).UnixMilli()).Set("attempts = ?", d.Attempts+1).
		Where("id = ? AND due_at = ? AND attempts = ?", d.ID, d.DueAt, d.Attempts).Exec(ctx))
	if !isLeased {
		return err
	}
	d.Attempts++
	failure := q.runDeletion(ctx, d)
	return cmp.Or(q.recordAttempt(ctx, d, failure), failure)
}
