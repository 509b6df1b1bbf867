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
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/rawtx"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/snapshots"
	"github.com/onceberg/onceberg/cmd/server/internal/deletionstate"
	"github.com/onceberg/onceberg/internal/database/sqlpool"
)

// A registered table may use the files of a scheduled deletion. So the registration must come before or after all of that deletion.
//
// Each attempt of a deletion first increases its count of attempts, and then looks for tables that use the files. This is true for
// all releases. If no attempt has begun, the registration locks that count until it is committed, so the attempt sees the new
// table. Otherwise the registration waits for the end of the deletion, and then checks that its files still exist.

// PrepareRegistration waits for the deletions that have begun in the folders of an existing metadata file. The error has the kind
// fault.NotFound if they have deleted the table. The transaction of the registration must call the result.
func (q *Queue) PrepareRegistration(ctx context.Context, r *database.Reader, file entry.File, folders []database.Claim) (claims.LockFunc, error) {
	// A table is first an entry, then a pending purge, and then deleted. The reads have the same order, so one of them finds it.
	sameTables, err := q.entriesOfSameTable(ctx, r, file)
	if err != nil {
		return nil, err
	}
	var idle []*database.Deletion
	hasWaited := false
	err = q.await(ctx, file.Location, func(ctx context.Context) ([]*database.Deletion, error) {
		all, err := q.deletionsOfFiles(ctx, r, file, folders)
		var begun []*database.Deletion
		idle = nil
		for _, d := range all {
			if q.blocksRegistration(d) {
				hasWaited = true
				begun = append(begun, &d.Deletion)
			} else {
				idle = append(idle, &d.Deletion)
			}
		}
		return begun, err
	})
	if err != nil {
		return nil, err
	}
	if _, err := q.config.Files.Stat(ctx, file.MetadataLocation); err != nil {
		return nil, err
	}
	if hasWaited { // a purge does not delete a copy of its metadata file
		if err := q.checkCurrentSnapshot(ctx, file); err != nil {
			return nil, err
		}
	}
	return func(ctx context.Context, tx *database.Tx) error { return lockUnchanged(ctx, tx, sameTables, idle) }, nil
}

// blocksRegistration reports whether a deletion has begun. A deletion that has failed for so long that it has opened its folder
// blocks nobody while it certainly waits for its next attempt.
func (q *Queue) blocksRegistration(d pendingDeletion) bool {
	if q.hasOpenedFolder(d) {
		return deletionstate.MayBeRunning(&d.Deletion, q.config.Now())
	}
	return d.Attempts > 0
}

// entriesOfSameTable returns the IDs of the entries that have the table of a metadata file already.
func (q *Queue) entriesOfSameTable(ctx context.Context, r *database.Reader, file entry.File) (ids []string, _ error) {
	err := rawtx.Connection(r, q.config.Pool).NewSelect().
		TableExpr("iceberg_folders AS f").Join("JOIN iceberg_tables AS e ON e.id = f.entry_id").ColumnExpr("e.id").
		Where("f.location = ? AND e.uuid = ?", q.config.Claims.StoredFolders(file).Location, file.UUID).OrderExpr("e.id").Scan(ctx, &ids)
	if err != nil {
		return nil, fmt.Errorf("look for entries of the same table: %w: %w", database.ErrUnreachable, err)
	}
	return ids, nil
}

// unusualText matches the parts of a file's name that may have a meaning in a pattern of SQL.
var unusualText = regexp.MustCompile(`[^\w.-]+`)

// deletionsOfFiles returns the purges in the folders of a table, and the deletions of its metadata file.
func (q *Queue) deletionsOfFiles(ctx context.Context, r *database.Reader, file entry.File, folders []database.Claim) ([]pendingDeletion, error) {
	resolved, err := q.config.Files.Resolve(file.MetadataLocation)
	if err != nil {
		return nil, err
	}
	var ofFile []pendingDeletion
	sameName := "%" + unusualText.ReplaceAllString(path.Base(resolved), "%") // a folder can have several spellings
	err = rawtx.Connection(r, q.config.Pool).NewSelect().
		TableExpr("iceberg_deletions AS d").ColumnExpr(deletionColumns).
		Where(isOldFile).Where("location LIKE ?", sameName).Scan(ctx, &ofFile)
	if err != nil {
		return nil, fmt.Errorf("read the scheduled deletions: %w: %w", database.ErrUnreachable, err)
	}
	ofFile = slices.DeleteFunc(ofFile, func(d pendingDeletion) bool {
		other, err := q.config.Files.Resolve(d.Location)
		return err != nil || other != resolved
	})
	purges, err := q.pendingPurges(ctx, r, folders...)
	return append(purges, ofFile...), err
}

// checkCurrentSnapshot returns an error if the manifest list of a table's current snapshot is missing.
func (q *Queue) checkCurrentSnapshot(ctx context.Context, file entry.File) error {
	if file.Content.Table == nil {
		return nil
	}
	parts, err := file.Content.Table.Parts()
	if err != nil {
		return err
	}
	id, ok := parts.CurrentSnapshotID()
	if !ok {
		return nil
	}
	list := snapshots.ManifestList(parts.Snapshots.Find(id))
	if q.config.Files.CheckLocation(list) == nil { // otherwise no purge can have deleted it
		_, err = q.config.Files.Stat(ctx, list)
	}
	return err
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
		db, err := rawtx.Begin(tx)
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
