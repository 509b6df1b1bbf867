package catalog

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
)

// This file tracks the names of tables that are staged but not yet committed. It doesn't reserve
// those names.

const (
	// stagedLifetime is how long a name is kept. After that, the job that staged the table has
	// probably failed.
	stagedLifetime = 24 * time.Hour
	// maxStagedRemoved limits the rows that one request removes.
	maxStagedRemoved = 16
	// stagedIsCurrent is the SQL condition for a name's unexpired rows.
	stagedIsCurrent = "name_hash = ? AND expires_at > ?"
)

// stagedName records one staging of a name. Several clients can stage the same name.
type stagedName struct {
	bun.BaseModel `bun:"table:iceberg_staged_names"`

	ID        string `bun:"id,pk"`
	NameHash  string `bun:"name_hash"`
	ExpiresAt int64  `bun:"expires_at"` // Unix milliseconds
}

func stagedHash(n *database.Namespace, name string) string {
	return fmt.Sprintf("%x", sha256.Sum256([]byte(n.ID+"/"+name)))
}

// addStaged stores the name of a staged table. It also removes expired names.
func addStaged(ctx context.Context, tx *database.Tx, n *database.Namespace, name string, now time.Time) error {
	db, err := tx.Begin()
	if err != nil {
		return err
	}
	added := &stagedName{ID: uuid.NewString(), NameHash: stagedHash(n, name), ExpiresAt: now.Add(stagedLifetime).UnixMilli()}
	if _, err := db.NewInsert().Model(added).Exec(ctx); err != nil {
		return tx.WrapError("store staged table name", err)
	}
	return removeStagedWhere(ctx, tx, "expires_at <= ?", now.UnixMilli())
}

// removeStaged removes the name of a table that the transaction creates.
func removeStaged(ctx context.Context, tx *database.Tx, n *database.Namespace, name string, now time.Time) error {
	return removeStagedWhere(ctx, tx, stagedIsCurrent, stagedHash(n, name), now.UnixMilli())
}

// stagedExists reports whether the named table is staged.
func stagedExists(ctx context.Context, db bun.IDB, n *database.Namespace, name string, now time.Time) (bool, error) {
	exists, err := db.NewSelect().Model((*stagedName)(nil)).Where(stagedIsCurrent, stagedHash(n, name), now.UnixMilli()).Exists(ctx)
	if err != nil {
		return false, fmt.Errorf("look for staged table: %w: %w", database.ErrUnreachable, err)
	}
	return exists, nil
}

// removeStagedWhere deletes up to maxStagedRemoved matching rows. It deletes by primary key,
// because MySQL may take gap locks on any other index.
func removeStagedWhere(ctx context.Context, tx *database.Tx, condition string, args ...any) error {
	db, err := tx.Begin()
	if err != nil {
		return err
	}
	var ids []string
	query := db.NewSelect().Model((*stagedName)(nil)).Column("id").Where(condition, args...).Limit(maxStagedRemoved)
	if err := query.Scan(ctx, &ids); err != nil {
		return tx.WrapError("read staged table names", err)
	}
	for _, id := range slices.Sorted(slices.Values(ids)) { // a consistent order prevents deadlocks
		if _, err := db.NewDelete().Table("iceberg_staged_names").Where("id = ?", id).Exec(ctx); err != nil {
			return tx.WrapError("remove staged table name", err)
		}
	}
	return nil
}
