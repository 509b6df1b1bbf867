package sqltx

import (
	"context"

	"github.com/onceberg/onceberg/internal/database/rollback"
)

// beginContext is the context passed to BEGIN. bun reuses it for the COMMIT and ROLLBACK query
// hooks, and for the RunInTx callback.
type beginContext struct {
	context.Context
	t *Tx
}

// beginKey is the context key under which a beginContext exposes its Tx.
type beginKey struct{}

// Value implements context.Context. It hides the Tx until BEGIN has returned, because a query hook
// that asked for the transaction would deadlock.
func (c beginContext) Value(key any) any {
	switch key.(type) {
	case beginKey:
		return c.t
	case rollback.Key:
		if !c.t.hasBegun.Load() {
			return nil
		}
	}
	return c.Context.Value(key)
}
