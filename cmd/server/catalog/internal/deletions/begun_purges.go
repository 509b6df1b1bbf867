package deletions

import (
	"context"
	"fmt"

	"github.com/google/uuid"
	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/entry"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
)

// begunPurge is a purge that may have deleted files. The row is never removed, because metadata files can outlive the
// purge: a copy, a file that the table's log no longer names, or a file outside of the table's location.
type begunPurge struct {
	bun.BaseModel `bun:"table:iceberg_purges,alias:p"`

	ID        string `bun:"id,pk"`      // of the deletion
	TableUUID string `bun:"table_uuid"` // see canonicalUUID
	Folder    string `bun:"folder"`     // the resolved location of the table
	BegunAt   int64  `bun:"begun_at"`   // in milliseconds since 1970
	// FailedAttempt is the number of the last attempt that is known to have ended. Nodes of release 0.7 do not set it.
	FailedAttempt int `bun:"failed_attempt"`
}

// canonicalUUID returns one spelling for each UUID. It is empty for a table of format version 1 without a UUID.
func canonicalUUID(text string) string {
	id, err := uuid.Parse(text)
	if err != nil {
		return ""
	}
	return id.String()
}

// recordStart must succeed before a purge deletes its first file.
func (q *Queue) recordStart(ctx context.Context, d *database.Deletion, tableUUID, location string) error {
	dir, err := q.config.Files.Resolve(location)
	if err != nil {
		return err
	}
	row := &begunPurge{ID: d.ID, TableUUID: canonicalUUID(tableUUID), Folder: dir, BegunAt: q.config.Now().UnixMilli()}
	if _, err := q.config.Pool.NewInsert().Model(row).Ignore().Exec(ctx); err != nil {
		return fmt.Errorf("record the beginning of a purge: %w", err)
	}
	return nil
}

// recordFailedAttempt shows other nodes that a purge deletes nothing until its next attempt.
func (q *Queue) recordFailedAttempt(ctx context.Context, d *database.Deletion) error {
	_, err := q.config.Pool.NewUpdate().Table("iceberg_purges").Set("failed_attempt = ?", d.Attempts).
		Where("id = ? AND failed_attempt < ?", d.ID, d.Attempts).Exec(ctx)
	if err != nil {
		return fmt.Errorf("record the failed attempt of a purge: %w", err)
	}
	return nil
}

// purgedDirs returns the folders in which purges may have deleted files of a table. A table with another UUID or
// without one can share these files too, if it was in the same folder before the purge.
func (q *Queue) purgedDirs(ctx context.Context, r *database.Reader, file entry.File) (dirs []string, _ error) {
	updated, _ := rawjson.AsInt64(rawjson.Member(file.Content.Text(), "last-updated-ms")) // 0 is before each purge
	err := r.Conn().NewSelect().Table("iceberg_purges").Distinct().Column("folder").
		Where("table_uuid = ? AND table_uuid <> ''", canonicalUUID(file.UUID)).
		WhereOr("folder = ? AND begun_at >= ?", q.config.Claims.StoredFolders(file).Location, updated).Scan(ctx, &dirs)
	if err != nil {
		return nil, fmt.Errorf("read the begun purges: %w: %w", database.ErrUnreachable, err)
	}
	return dirs, nil
}

// unfinishedPurges returns the purges of a table that have begun and are still scheduled, whatever their folder is.
func (q *Queue) unfinishedPurges(ctx context.Context, r *database.Reader, file entry.File) (pending []pendingDeletion, _ error) {
	err := r.Conn().NewSelect().
		TableExpr("iceberg_purges AS p").Join("JOIN iceberg_deletions AS d ON d.id = p.id").
		ColumnExpr(deletionColumns+", p.folder, p.failed_attempt").
		Where("p.table_uuid = ? AND p.table_uuid <> ''", canonicalUUID(file.UUID)).Scan(ctx, &pending)
	if err != nil {
		return nil, fmt.Errorf("read the unfinished purges: %w: %w", database.ErrUnreachable, err)
	}
	return pending, nil
}
