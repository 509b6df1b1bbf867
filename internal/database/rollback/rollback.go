// Package rollback lets a package that links no database undo an effect if the request's transaction is rolled back.
package rollback

import "context"

// Key is the key of the transaction in the context of a handler.
type Key struct{}

// OnRollback registers a function that runs if the transaction in ctx is certainly rolled back. Without a transaction, it does nothing.
func OnRollback(ctx context.Context, undo func()) {
	if tx, ok := ctx.Value(Key{}).(interface{ OnRollback(undo func()) }); ok {
		tx.OnRollback(undo)
	}
}

// IsUnused reports whether ctx has a transaction that its handler has never asked for. A rollback then undoes none of
// the handler's statements. For the transactions of other stores than ours, IsUnused returns false.
func IsUnused(ctx context.Context) bool {
	tx, ok := ctx.Value(Key{}).(interface{ IsUsed() bool })
	return ok && !tx.IsUsed()
}
