package database

import (
	"context"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
	"github.com/onceberg/onceberg/internal/database/sqltx"
)

// Confirm makes the commit of the transaction wait until an entry is durable. A database can show a change that a failover
// would still lose. The caller must have locked the entry as Exclusive.
func (tx *Tx) Confirm(ctx context.Context, e *Entry) error {
	if tx.pool.Dialect != sqldialect.MySQL { // PostgreSQL writes the lock to its log
		return nil
	}
	for _, version := range []int64{e.Version + 1, e.Version} { // MySQL skips an update without an effect
		if _, err := tx.writer.ExecContext(ctx, "UPDATE iceberg_tables SET version = ? WHERE id = ?", version, e.ID); err != nil {
			return tx.WrapError("confirm entry", err)
		}
	}
	return nil
}

// AwaitDurable waits until all visible changes are durable. A database writes its log in order, so it commits a row that it
// has already deleted. Call it outside of transactions.
func (d *DB) AwaitDurable(ctx context.Context) error {
	if d.pool.Dialect == sqldialect.SQLite {
		return nil
	}
	return d.runTransaction(ctx, func(ctx context.Context) error {
		// A session that waits for the standby outlives its client. With a constant ID, only one can do so.
		tx, row := sqltx.From(ctx).DB(), &Deletion{ID: "barrier", Kind: DeleteFile}
		if _, err := tx.NewInsert().Model(row).Exec(ctx); err != nil {
			return err
		}
		_, err := tx.NewDelete().Table("iceberg_deletions").Where("id = ?", row.ID).Exec(ctx)
		return err
	})
}
