package deletions

import (
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/claims"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/entry"
	"github.com/onceberg/onceberg/cmd/server/internal/deletionstate"
	"github.com/onceberg/onceberg/internal/database/sqlpool"
)

// A registered table may use the files of a scheduled deletion. So the registration must come before or after all of that deletion.
//
// Each attempt of a deletion first increases its count of attempts, and then looks for tables that use the files. This is true for
// all releases. If no attempt is running, the registration locks that count until it is committed, so the next attempt sees the new
// table. Otherwise the registration waits for the end of the attempt. After any attempt, it checks that its files still exist.

// PrepareRegistration waits for the deletions that are running in the folders of an existing metadata file. The error has the kind
// fault.NotFound if the table lacks a file after a purge. The transaction of the registration must call the result.
func (q *Queue) PrepareRegistration(ctx context.Context, r *database.Reader, file entry.File, dirs []database.Claim) (claims.LockFunc, error) {
	// A table is first an entry, then a pending purge, and then only a begunPurge. The reads have the same order, so one of them finds it.
	sameTables, err := q.entriesOfSameTable(ctx, r, file)
	if err != nil {
		return nil, err
	}
	found, err := q.awaitAttempts(ctx, r, file, dirs)
	if err != nil {
		return nil, err
	}
	if _, err := q.config.Files.Stat(ctx, file.MetadataLocation); err != nil {
		return nil, err
	}
	if file.Kind == database.Table {
		purged, err := q.purgedDirs(ctx, r, file)
		if err != nil {
			return nil, err
		}
		if err := q.checkUndamaged(ctx, file, append(purged, found.purgedDirs...)); err != nil {
			return nil, err
		}
	}

	return func(ctx context.Context, tx *database.Tx) error {
		if err := lockUnchanged(ctx, tx, sameTables, found.idle); err != nil {
			return err
		}
		return cancelPurges(ctx, tx, found.sameTable)
	}, nil
}

// relatedDeletions describes the deletions that concern a registration.
type relatedDeletions struct {
	// idle has the deletions that wait for their next attempt.
	idle []*database.Deletion
	// sameTable has those of them that have begun to purge the registered table.
	sameTable []pendingDeletion
	// purgedDirs has the folders of the purges that have had an attempt. A node of release 0.7 leaves no other sign of it.
	purgedDirs []string
}

// awaitAttempts returns when no attempt is deleting files that a metadata file may use.
func (q *Queue) awaitAttempts(ctx context.Context, r *database.Reader, file entry.File, dirs []database.Claim) (relatedDeletions, error) {
	var found relatedDeletions
	err := q.await(ctx, file.Location, func(ctx context.Context) (running []*database.Deletion, _ error) {
		all, err := q.deletionsOfFiles(ctx, r, file, dirs)
		if err != nil {
			return nil, err
		}
		if found.sameTable, err = q.unfinishedPurges(ctx, r, file); err != nil {
			return nil, err
		}

		found.idle = nil
		for _, d := range slices.Concat(all, found.sameTable) { // a purge can be in both lists, which does no harm
			if q.blocksRegistration(d) {
				running = append(running, &d.Deletion)
			} else {
				found.idle = append(found.idle, &d.Deletion)
			}
			isBegunPurge := d.Kind != database.DeleteFile && d.Attempts > 0
			if dir := q.dirOf(d); isBegunPurge && !slices.Contains(found.purgedDirs, dir) {
				found.purgedDirs = append(found.purgedDirs, dir)
			}
		}
		return running, nil
	})
	return found, err
}

// blocksRegistration reports whether an attempt of a deletion may be running. The registration must not start another attempt
// after a recorded failure, because that would delete the files that the user has restored.
func (q *Queue) blocksRegistration(d pendingDeletion) bool {
	if d.Attempts == d.FailedAttempt { // both are 0 before the first attempt
		return false
	}
	if q.hasUnblockedDir(d) {
		return deletionstate.MayBeRunning(&d.Deletion, q.config.Now())
	}
	return true
}

// entriesOfSameTable returns the IDs of the entries that have the table of a metadata file already.
func (q *Queue) entriesOfSameTable(ctx context.Context, r *database.Reader, file entry.File) (ids []string, _ error) {
	err := r.Conn().NewSelect().
		TableExpr("iceberg_folders AS f").Join("JOIN iceberg_tables AS e ON e.id = f.entry_id").ColumnExpr("e.id").
		Where("f.location = ? AND e.uuid = ?", q.config.Claims.StoredFolders(file).Location, file.UUID).OrderExpr("e.id").Scan(ctx, &ids)
	if err != nil {
		return nil, fmt.Errorf("look for entries of the same table: %w: %w", database.ErrUnreachable, err)
	}
	return ids, nil
}

// unsafeInLike matches the parts of a file's name that may have a meaning in a pattern of SQL.
var unsafeInLike = regexp.MustCompile(`[^\w.-]+`)

// deletionsOfFiles returns the purges in the folders of a table, and the deletions of its metadata file.
func (q *Queue) deletionsOfFiles(ctx context.Context, r *database.Reader, file entry.File, dirs []database.Claim) ([]pendingDeletion, error) {
	resolved, err := q.config.Files.Resolve(file.MetadataLocation)
	if err != nil {
		return nil, err
	}
	var ofFile []pendingDeletion
	sameName := "%" + unsafeInLike.ReplaceAllString(path.Base(resolved), "%") // a folder can have several spellings
	err = r.Conn().NewSelect().
		TableExpr("iceberg_deletions AS d").ColumnExpr(deletionColumns).
		Where(isOldFile).Where("location LIKE ?", sameName).Scan(ctx, &ofFile)
	if err != nil {
		return nil, fmt.Errorf("read the scheduled deletions: %w: %w", database.ErrUnreachable, err)
	}
	ofFile = slices.DeleteFunc(ofFile, func(d pendingDeletion) bool {
		other, err := q.config.Files.Resolve(d.Location)
		return err != nil || other != resolved
	})
	purges, err := q.pendingPurges(ctx, r, dirs...)
	return append(purges, ofFile...), err
}

// cancelPurges removes the locked purges of a table that is registered again. Their next attempt can be hours away, and
// would delete the files if the user had dropped the table without a purge by then.
func cancelPurges(ctx context.Context, tx *database.Tx, purges []pendingDeletion) error {
	for _, d := range purges {
		db, err := tx.Begin()
		if err != nil {
			return err
		}
		if _, err := db.NewDelete().Table("iceberg_deletions").Where("id = ?", d.ID).Exec(ctx); err != nil {
			return fmt.Errorf("cancel a purge: %w: %w", database.ErrUnreachable, err)
		}
		if err := tx.RemoveEarlierLocation(ctx, d.Location, ""); err != nil {
			return err
		}
	}
	return nil
}

// lockUnchanged delays the drop of entries and the next attempt of deletions until the transaction ends. If it is too late for
// that, it restarts the transaction.
func lockUnchanged(ctx context.Context, tx *database.Tx, entryIDs []string, idle []*database.Deletion) error {
	for _, id := range entryIDs {
		e, err := tx.LockEntry(ctx, id)
		if err != nil {
			return err
		}
		if e == nil {
			return tx.Restart()
		}
	}
	for _, d := range idle {
		db, err := tx.Begin()
		if err != nil {
			return err
		}
		// MySQL counts a row only if a value changes.
		isIdle, err := sqlpool.HasChangedRow(db.NewUpdate().Table("iceberg_deletions").Set("due_at = due_at - 1").
			Where("id = ? AND attempts = ?", d.ID, d.Attempts).Exec(ctx))
		if err != nil {
			return fmt.Errorf("lock a deletion: %w: %w", database.ErrUnreachable, err)
		}
		if !isIdle {
			return tx.Restart()
		}
	}
	return nil
}
