package database

import (
	"context"
	"fmt"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/internal/database/sqlpool"
	"github.com/onceberg/onceberg/internal/database/sqltx"
)

func swapStatement(e *Entry, metadataLocation, uuid string) sqlpool.Statement {
	st := sqlpool.Statement{
		Text: `UPDATE iceberg_tables SET metadata_location = ?location, uuid = ?uuid, version = version + 1 WHERE id = ?id AND version = ?version`,
		Args: sqlpool.Args{"location": metadataLocation, "uuid": uuid, "id": e.ID, "version": e.Version},
	}
	if e.Name != "" { // a rename doesn't change the version
		st.Text += ` AND namespace_id = ?namespace_id AND name = ?name`
		st.Args["namespace_id"], st.Args["name"] = e.NamespaceID, e.Name
	}
	return st
}

// Swap replaces an entry's metadata location and UUID. It returns false if another transaction has
// changed, renamed or dropped the entry since it was read.
func (tx *Tx) Swap(ctx context.Context, e *Entry, metadataLocation, uuid string) (bool, error) {
	if err := tx.beginOnce(); err != nil {
		return false, err
	}
	swapped, err := sqlpool.HasChangedRow(tx.writer.ExecContext(ctx, "?", bun.Safe(tx.pool.Format(swapStatement(e, metadataLocation, uuid)))))
	if err != nil {
		return false, tx.WrapError("replace metadata location", err)
	}
	return swapped, nil
}

// SwapAtCommit is like Swap, for a transaction's only change. If the database supports it, the
// update is deferred and sent together with the idempotency record and the commit. SwapAtCommit
// then returns true, and a conflict has the effect of [Tx.Restart].
func (tx *Tx) SwapAtCommit(ctx context.Context, e *Entry, metadataLocation, uuid string) (bool, error) {
	if tx.managed.Defer(sqlpool.Change{Statement: swapStatement(e, metadataLocation, uuid), ErrNoRow: sqltx.ErrStale}) {
		return true, nil
	}
	return tx.Swap(ctx, e, metadataLocation, uuid)
}

// Restart makes the transaction roll back and run again because a row has changed since it was
// read. Starting over means that no locks are held while the files are read and written again. The
// caller must return the error, which matches ErrBusy.
func (tx *Tx) Restart() error {
	tx.managed.Fail(sqltx.ErrStale)
	return fmt.Errorf("%w: %w", ErrBusy, sqltx.ErrStale)
}
