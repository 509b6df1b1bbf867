package deletions

import (
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/claims"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/deletions/deletionstate"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/internal/database/sqlpool"
)

// A registered table may use the files of a scheduled deletion, so the registration must be ordered
// entirely before or after that deletion.
//
// A deletion attempt first increments its attempt count and then looks for tables that use the
// files. If no attempt is running, the registration locks that count until it commits, so the next
// attempt sees the new table. Otherwise it waits for the attempt to finish. If there has been any
// attempt, it also verifies that its files still exist.

// PrepareRegistration waits for the deletions running in the directories of an existing metadata
// file. The error has kind fault.NotFound if a purge has left the table without a file it needs.
// The registration's transaction must call the returned function.
func (q *Queue) PrepareRegistration(ctx context.Context, r *database.Reader, file entry.File, dirs []database.Claim) (claims.LockFunc, error) {
	// A purged table goes from entry to pending purge to just a begunPurge. Reading in the same
	// order guarantees that one of the reads finds it.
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
		return cancelDeletions(ctx, tx, found)
	}, nil
}

// relatedDeletions describes the deletions that affect a registration.
type relatedDeletions struct {
	// idle holds the deletions that are waiting for their next attempt.
	idle []*database.Deletion
	// sameTable holds those that have started purging the table being registered.
	sameTable []pendingDeletion
	// purgedDirs holds the directories of purges that have had an attempt. Release 0.7 and earlier
	// left no other trace of one.
	purgedDirs []string
}

// awaitAttempts waits until no attempt is deleting files that the metadata file may reference.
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
		for _, d := range slices.Concat(all, found.sameTable) { // duplicates are harmless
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

// blocksRegistration reports whether an attempt of d may be running. After a recorded failure the
// registration must not start another attempt, which would delete files that the user has restored.
func (q *Queue) blocksRegistration(d pendingDeletion) bool {
	if d.Attempts == d.FailedAttempt { // both are 0 before the first attempt
		return false
	}
	if q.hasUnblockedDir(d) {
		return deletionstate.MayBeRunning(&d.Deletion, q.config.Now())
	}
	return true
}

// entriesOfSameTable returns the IDs of existing entries with the same location and UUID as file.
func (q *Queue) entriesOfSameTable(ctx context.Context, r *database.Reader, file entry.File) (ids []string, _ error) {
	err := r.Conn().NewSelect().
		TableExpr("iceberg_folders AS f").Join("JOIN iceberg_tables AS e ON e.id = f.entry_id").ColumnExpr("e.id").
		Where("f.location = ? AND e.uuid = ?", q.config.Claims.StoredFolders(file).Location, file.UUID).OrderExpr("e.id").Scan(ctx, &ids)
	if err != nil {
		return nil, fmt.Errorf("look for other entries for the same table: %w: %w", database.ErrUnreachable, err)
	}
	return ids, nil
}

// unsafeInLike matches the parts of a file name that could have a special meaning in a LIKE
// pattern.
var unsafeInLike = regexp.MustCompile(`[^\w.-]+`)

// filesPerQuery bounds each query for a metadata log, which has 100 entries by default.
const filesPerQuery = 1000

// deletionsOfFiles returns the purges in a table's directories, any deletions of its metadata file,
// and the delayed deletions of the files in its metadata log.
func (q *Queue) deletionsOfFiles(ctx context.Context, r *database.Reader, file entry.File, dirs []database.Claim) ([]pendingDeletion, error) {
	resolved, err := q.config.Files.Resolve(file.MetadataLocation)
	if err != nil {
		return nil, err
	}
	var ofFile []pendingDeletion
	// Match on the file name only, since a directory can be spelled in several ways.
	sameName := "%" + unsafeInLike.ReplaceAllString(path.Base(resolved), "%")
	var logged []string
	if t := file.Content.Table; t != nil {
		logged, _ = t.PreviousLocations() // a corrupt log counts as empty
	}
	logged = slices.DeleteFunc(logged, func(location string) bool { return !uniqueName.MatchString(location) })
	for locations := range slices.Chunk(append(logged, file.MetadataLocation), filesPerQuery) {
		var found []pendingDeletion
		err = r.Conn().NewSelect().
			TableExpr("iceberg_deletions AS d").ColumnExpr(deletionColumns).Where(isOldFile).
			Where("location LIKE ? OR attempts = 0 AND due_at > ? AND location IN (?)", sameName, q.config.Now().UnixMilli(), bun.List(locations)).
			Scan(ctx, &found)
		if err != nil {
			return nil, fmt.Errorf("read scheduled deletions: %w: %w", database.ErrUnreachable, err)
		}
		ofFile = append(ofFile, found...) // duplicates are harmless
	}
	ofFile = slices.DeleteFunc(ofFile, func(d pendingDeletion) bool {
		other, err := q.config.Files.Resolve(d.Location)
		return (err != nil || other != resolved) && !slices.Contains(logged, d.Location)
	})
	purges, err := q.pendingPurges(ctx, r, dirs...)
	return append(purges, ofFile...), err
}

// cancelDeletions removes the locked purges and file deletions of a table that is being registered
// again. Their next attempt may be hours away, and would delete the files if by then the user had
// dropped the table without a purge.
func cancelDeletions(ctx context.Context, tx *database.Tx, found relatedDeletions) error {
	var canceled []*database.Deletion
	for _, d := range found.idle {
		if d.Kind == database.DeleteFile {
			canceled = append(canceled, d)
		}
	}
	for _, d := range found.sameTable {
		canceled = append(canceled, &d.Deletion)
		if err := tx.RemoveEarlierLocation(ctx, d.Location, ""); err != nil {
			return err
		}
	}
	if len(canceled) == 0 {
		return nil
	}
	db, err := tx.Begin()
	if err != nil {
		return err
	}
	if _, err := db.NewDelete().Table("iceberg_deletions").Where("id IN (?)", bun.List(idsOf(canceled))).Exec(ctx); err != nil {
		return fmt.Errorf("cancel deletions: %w: %w", database.ErrUnreachable, err)
	}
	return nil
}

// lockUnchanged keeps the entries from being dropped, and the idle deletions from being attempted,
// until the transaction ends. If either has already happened, it restarts the transaction.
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
		// Change a value, because MySQL counts only rows that actually change.
		isIdle, err := sqlpool.HasChangedRow(db.NewUpdate().Table("iceberg_deletions").Set("due_at = due_at - 1").
			Where("id = ? AND attempts = ?", d.ID, d.Attempts).Exec(ctx))
		if err != nil {
			return fmt.Errorf("lock deletion: %w: %w", database.ErrUnreachable, err)
		}
		if !isIdle {
			return tx.Restart()
		}
	}
	return nil
}
