package database

import (
	"context"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
	"github.com/onceberg/onceberg/internal/database/sqltx"
)

// Confirm makes the transaction's commit wait until e is durable, since a database can expose a
// change that a failover would still lose. The caller must hold an Exclusive lock on e.
func (tx *Tx) Confirm(ctx context.Context, e *Entry) error {
	if tx.pool.Dialect != sqldialect.MySQL { // PostgreSQL writes the lock to its WAL
		return nil
	}
	// MySQL skips no-op updates, so change the version and change it back.
	for _, version := range []int64{e.Version + 1, e.Version} {
		if _, err := tx.writer.ExecContext(ctx, "UPDATE iceberg_tables SET version = ? WHERE id = ?", version, e.ID); err != nil {
			return tx.WrapError("confirm entry", err)
		}
	}
	return nil
}

// AwaitDurable waits until all visible changes are durable. Databases write their log in order, so
// it is enough to commit a transaction that inserts and deletes a row. Call it outside any
// transaction.
func (d *DB) AwaitDurable(ctx context.Context) error {
	if d.pool.Dialect == sqldialect.SQLite {
		return nil
	}
	return d.runTransaction(ctx, func(ctx context.Context) error {
		// A session that is waiting for the standby outlives its client. The constant ID ensures
		// that at most one can be in that state.
		tx, row := sqltx.From(ctx).DB(), &Deletion{ID: "barrier", Kind: DeleteFile}
		if _, err := tx.NewInsert().Model(row).Exec(ctx); err != nil {
			return err
		}
		_, err := tx.NewDelete().Table("iceberg_deletions").Where("id = ?", row.ID).Exec(ctx)
		return err
	})
}
