package sqltx

import (
	"context"

	"github.com/onceberg/onceberg/internal/database/rollback"
)

// beginContext is the context of BEGIN. bun also passes it to the query hooks of COMMIT and
// ROLLBACK, and to the function of RunInTx.
type beginContext struct {
	context.Context
	t *Tx
}

// beginKey is the key for which a beginContext returns its Tx.
type beginKey struct{}

// Value implements context.Context. It hides the Tx until BEGIN has returned, because a query hook
// that asked for the transaction would wait for itself.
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
