package deletions

import (
	"context"
	"fmt"

	"github.com/google/uuid"
	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
)

// begunPurge records a purge that may have deleted files. The row is never removed, because
// metadata files can outlive the purge: a copy, a file that is no longer in the table's log, or a
// file outside the table's location.
type begunPurge struct {
	bun.BaseModel `bun:"table:iceberg_purges,alias:p"`

	ID        string `bun:"id,pk"`      // the deletion's ID
	TableUUID string `bun:"table_uuid"` // see canonicalUUID
	Folder    string `bun:"folder"`     // the table's resolved location
	BegunAt   int64  `bun:"begun_at"`   // Unix milliseconds
	// FailedAttempt is the number of the last attempt known to have ended, or 0.
	FailedAttempt int `bun:"failed_attempt"`
}

// canonicalUUID normalizes a UUID. It returns "" for a v1 table that has none.
func canonicalUUID(text string) string {
	id, err := uuid.Parse(text)
	if err != nil {
		return ""
	}
	return id.String()
}

// recordStart records that a purge has begun. It must succeed before the first file is deleted.
func (q *Queue) recordStart(ctx context.Context, d *database.Deletion, tableUUID, location string) error {
	dir, err := q.config.Files.Resolve(location)
	if err != nil {
		return err
	}
	row := &begunPurge{ID: d.ID, TableUUID: canonicalUUID(tableUUID), Folder: dir, BegunAt: q.config.Now().UnixMilli()}
	if _, err := q.config.Pool.NewInsert().Model(row).Ignore().Exec(ctx); err != nil {
		return fmt.Errorf("record purge start: %w", err)
	}
	return nil
}

// recordFailedAttempt tells other nodes that the purge won't delete anything until its next
// attempt.
func (q *Queue) recordFailedAttempt(ctx context.Context, d *database.Deletion) error {
	_, err := q.config.Pool.NewUpdate().Table("iceberg_purges").Set("failed_attempt = ?", d.Attempts).
		Where("id = ? AND failed_attempt < ?", d.ID, d.Attempts).Exec(ctx)
	if err != nil {
		return fmt.Errorf("record failed purge attempt: %w", err)
	}
	return nil
}

// purgedDirs returns the directories in which purges may have deleted a table's files. It also
// matches by directory, because a table with a different UUID, or none, can share those files if it
// was there before the purge.
func (q *Queue) purgedDirs(ctx context.Context, r *database.Reader, file entry.File) (dirs []string, _ error) {
	// A missing timestamp is 0, which precedes every purge.
	updated, _ := rawjson.AsInt64(rawjson.Member(file.Content.Text(), "last-updated-ms"))
	err := r.Conn().NewSelect().Table("iceberg_purges").Distinct().Column("folder").
		Where("table_uuid = ? AND table_uuid <> ''", canonicalUUID(file.UUID)).
		WhereOr("folder = ? AND begun_at >= ?", q.config.Claims.StoredFolders(file).Location, updated).Scan(ctx, &dirs)
	if err != nil {
		return nil, fmt.Errorf("read started purges: %w: %w", database.ErrUnreachable, err)
	}
	return dirs, nil
}

// unfinishedPurges returns the table's purges that have started and are still scheduled, in any
// directory.
func (q *Queue) unfinishedPurges(ctx context.Context, r *database.Reader, file entry.File) (pending []pendingDeletion, _ error) {
	err := r.Conn().NewSelect().
		TableExpr("iceberg_purges AS p").Join("JOIN iceberg_deletions AS d ON d.id = p.id").
		ColumnExpr(deletionColumns+", p.folder, p.failed_attempt").
		Where("p.table_uuid = ? AND p.table_uuid <> ''", canonicalUUID(file.UUID)).Scan(ctx, &pending)
	if err != nil {
		return nil, fmt.Errorf("read unfinished purges: %w: %w", database.ErrUnreachable, err)
	}
	return pending, nil
}
