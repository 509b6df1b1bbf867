package sqltx

import (
	"context"
	"sync/atomic"
	"time"
)

// turns runs bun's statements one at a time. database/sql would start a statement while another
// one's rows are being scanned, or before its error has been noted.
type turns struct {
	taken chan struct{} // is full while a statement runs
	// timedOut is true after a wait of maxTurnWait.
	timedOut atomic.Bool
}

// maxTurnWait limits the wait for the turn, because bun calls no AfterQuery after a panic in a model.
// A statement without the turn still runs. Only its error may then lack the first error.
const maxTurnWait = 5 * time.Second

// take waits until no other statement runs. If it returns true, the caller must call end.
func (t *turns) take(ctx context.Context) bool {
	if t.timedOut.Load() {
		return false
	}
	select {
	case t.taken <- struct{}{}: // the usual case needs no timer
		return true
	default:
	}
	select {
	case t.taken <- struct{}{}:
		return true
	case <-ctx.Done():
	case <-time.After(maxTurnWait):
		t.timedOut.Store(true)
	}
	return false
}

func (t *turns) end() { <-t.taken }
