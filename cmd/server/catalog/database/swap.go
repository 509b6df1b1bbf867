package database

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/cmd/server/catalog/internal/rawtx"
	"github.com/onceberg/onceberg/internal/database/sqlpool"
	"github.com/onceberg/onceberg/internal/database/sqltx"
)

func swapStatement(e *Entry, metadataLocation, uuid string) sqlpool.Statement {
	st := sqlpool.Statement{
		Text: `UPDATE iceberg_tables SET metadata_location = ?location, uuid = ?uuid, version = version + 1 WHERE id = ?id AND version = ?version`,
		Args: sqlpool.Args{"location": metadataLocation, "uuid": uuid, "id": e.ID, "version": e.Version},
	}
	if e.Name != "" { // a rename keeps the version
		st.Text += ` AND namespace_id = ?namespace_id AND name = ?name`
		st.Args["namespace_id"], st.Args["name"] = e.NamespaceID, e.Name
	}
	return st
}

// Swap replaces the metadata location and the UUID of an entry. It returns false if another transaction has changed,
// renamed or dropped the entry since it was read.
func (tx *Tx) Swap(ctx context.Context, e *Entry, metadataLocation, uuid string) (bool, error) {
	if err := tx.beginOnce(); err != nil {
		return false, err
	}
	swapped, err := sqlpool.HasChangedRow(tx.writer.ExecContext(ctx, "?", bun.Safe(tx.pool.Format(swapStatement(e, metadataLocation, uuid)))))
	if err != nil {
		return false, tx.wrapError("replace the metadata location", err)
	}
	return swapped, nil
}

// pendingSwap has the arguments of a call of SwapAtCommit.
type pendingSwap struct {
	entry                  Entry
	metadataLocation, uuid string
}

// SwapAtCommit is Swap for the only change of an entry in a transaction. If the transaction allows it, all such changes are
// sent together at its end, and lock their entries in the order of the calls. SwapAtCommit then returns true, and a
// conflict has the effect of [Tx.Restart].
func (tx *Tx) SwapAtCommit(ctx context.Context, e *Entry, metadataLocation, uuid string) (bool, error) {
	if tx.managed == nil {
		return tx.Swap(ctx, e, metadataLocation, uuid)
	}
	tx.swaps = append(tx.swaps, pendingSwap{*e, metadataLocation, uuid})
	return true, nil
}

// run calls do, and then sends the changes of ScheduleDeletion and SwapAtCommit.
func (tx *Tx) run(ctx context.Context, do func(tx *Tx) error) error {
	tx.rawAccess = rawtx.NewAccess(func() (bun.IDB, error) {
		err := tx.beginOnce()
		return tx.writer, err
	})
	if err := do(tx); err != nil {
		return err
	}
	if err := tx.sendDeletions(ctx); err != nil {
		return err
	}
	switch len(tx.swaps) {
	case 0:
		return nil
	case 1:
		return tx.sendSwap(ctx, tx.swaps[0])
	}
	return tx.sendSwaps(ctx)
}

// sendSwap sends a change together with the idempotency record and the commit, if the database allows it.
func (tx *Tx) sendSwap(ctx context.Context, s pendingSwap) error {
	isDeferred := tx.managed.Defer(sqlpool.Change{Statement: swapStatement(&s.entry, s.metadataLocation, s.uuid), ErrNoRow: sqltx.ErrStale})
	if isDeferred {
		return nil
	}
	swapped, err := tx.Swap(ctx, &s.entry, s.metadataLocation, s.uuid)
	if err == nil && !swapped {
		return tx.Restart()
	}
	return err
}

// sendSwaps locks all entries with one statement, and changes them with a second one.
func (tx *Tx) sendSwaps(ctx context.Context) error {
	if err := tx.beginOnce(); err != nil {
		return err
	}
	var ids []string
	var positions, locations, uuids []any
	for i, s := range tx.swaps {
		ids = append(ids, s.entry.ID)
		positions = append(positions, s.entry.ID, i)
		locations = append(locations, s.entry.ID, s.metadataLocation)
		uuids = append(uuids, s.entry.ID, s.uuid)
	}
	valueByID := "CASE id" + strings.Repeat(" WHEN ? THEN ?", len(ids)) + " END"
	var locked []*Entry
	query := tx.writer.NewSelect().Model(&locked).Where("id IN (?)", bun.List(ids)).OrderExpr(valueByID, positions...)
	if err := tx.writer.NewRaw("?"+tx.pool.Dialect.ForUpdate, query).Scan(ctx, &locked); err != nil {
		return tx.wrapError("lock entries", err)
	}
	if !slices.EqualFunc(tx.swaps, locked, pendingSwap.appliesTo) {
		return tx.Restart()
	}
	_, err := tx.writer.NewUpdate().Table("iceberg_tables").
		Set("metadata_location = "+valueByID, locations...).Set("uuid = "+valueByID, uuids...).Set("version = version + 1").
		Where("id IN (?)", bun.List(ids)).Exec(ctx)
	if err != nil {
		return tx.wrapError("replace the metadata locations", err)
	}
	return nil
}

// appliesTo has the condition of swapStatement.
func (s pendingSwap) appliesTo(current *Entry) bool {
	if current.Version != s.entry.Version {
		return false
	}
	hasSameName := current.NamespaceID == s.entry.NamespaceID && current.Name == s.entry.Name
	return hasSameName || s.entry.Name == ""
}

// Restart makes the transaction roll back and run again, because a row has changed since it was read. So the new run holds
// no lock while it reads and writes files. The caller must return the error, which matches ErrBusy.
func (tx *Tx) Restart() error {
	if tx.managed != nil {
		tx.managed.Fail(sqltx.ErrStale)
	}
	return fmt.Errorf("%w: %w", ErrBusy, sqltx.ErrStale)
}
