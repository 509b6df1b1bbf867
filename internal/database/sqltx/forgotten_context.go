package sqltx

import (
	"context"
	"sync/atomic"
)

// callsWithoutContext counts the calls on joined pools whose context belongs to no request. GORM makes such a call if
// a handler forgets WithContext. No call shows which handler has made it, so the count covers the whole process.
var callsWithoutContext atomic.Uint64

// NoteCallOnPool records that a joined pool runs a call outside of each Tx.
func NoteCallOnPool(ctx context.Context) {
	if ctx.Done() == nil { // the context of a request can end
		callsWithoutContext.Add(1)
	}
}

// MayBeBypassed reports whether Work.Do may have made changes that a rollback does not undo.
func (t *Tx) MayBeBypassed() bool {
	return !t.IsUsed() || callsWithoutContext.Load() != t.earlierCallsWithoutContext
}
