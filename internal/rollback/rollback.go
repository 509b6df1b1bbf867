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
