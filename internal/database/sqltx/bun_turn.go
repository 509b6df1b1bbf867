package sqltx

import (
	"context"
	"sync/atomic"
	"time"
)

// turns serializes bun's statements. database/sql would start a statement while another one's rows
// are being scanned, or before its error has been recorded.
type turns struct {
	taken chan struct{} // semaphore held while a statement runs
	// timedOut is set once a wait exceeds maxTurnWait, after which statements stop taking turns.
	timedOut atomic.Bool
}

// maxTurnWait limits the wait for a turn, because bun skips AfterQuery if a model panics. A
// statement that doesn't get a turn still runs, but its error may not wrap the first error.
const maxTurnWait = 5 * time.Second

// take waits until no other statement is running. If it returns true, the caller must call end.
func (t *turns) take(ctx context.Context) bool {
	if t.timedOut.Load() {
		return false
	}
	select {
	case t.taken <- struct{}{}: // fast path that avoids a timer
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
