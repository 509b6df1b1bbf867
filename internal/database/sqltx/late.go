package sqltx

import (
	"context"
	"sync"

	"github.com/onceberg/onceberg/internal/database/rollback"
)

// gate decides whether a call still belongs to a Tx. Goroutines started by the handler can make
// calls at any time, even after it has returned.
type gate struct {
	mu       sync.Mutex
	isClosed bool           // Work.Do has returned
	calls    sync.WaitGroup // calls that entered before the gate closed
	settled  chan struct{}  // closed once Tx.result is final
}

// enter returns false if the gate is closed. Otherwise the caller must call calls.Done.
func (g *gate) enter() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.isClosed {
		g.calls.Add(1)
	}
	return !g.isClosed
}

// close rejects further calls and waits for those in progress.
func (g *gate) close() {
	g.mu.Lock()
	g.isClosed = true
	g.mu.Unlock()

	g.calls.Wait()
}

// isSettled reports whether the transaction has ended.
func (g *gate) isSettled() bool {
	select {
	case <-g.settled:
		return true
	default:
		return false
	}
}

// Enter returns the Tx in which a statement with ctx must run, or nil if it should run on the pool.
// The Tx doesn't end until the caller calls leave.
//
// If Work.Do has already returned, Enter waits for the result. It returns nil after a commit.
// Otherwise it returns the Tx, which rejects the statement because it may depend on changes that
// were never committed.
func Enter(ctx context.Context) (t *Tx, leave func()) {
	t = From(ctx)
	switch {
	case t == nil:
	case t.gate.enter():
		return t, t.gate.calls.Done
	case t.awaitCommit(ctx):
		t = nil
	}
	return t, func() {}
}

// Exists reports whether Enter would return a Tx. Unlike Enter, it does not count as a use.
func Exists(ctx context.Context) bool {
	t, _ := ctx.Value(rollback.Key{}).(*Tx)
	if t == nil {
		return false
	}
	if t.gate.enter() {
		t.gate.calls.Done()
		return true
	}
	return !t.awaitCommit(ctx)
}

// awaitCommit waits for the result and reports whether it is Committed. It returns false if ctx is
// done first.
func (t *Tx) awaitCommit(ctx context.Context) bool {
	// Waiting would deadlock in a COMMIT or ROLLBACK query hook, or in a pending write's model.
	if ctx.Value(beginKey{}) != t && !t.isNested(ctx) {
		select {
		case <-t.gate.settled:
		case <-ctx.Done():
		}
	}
	return t.gate.isSettled() && t.result == Committed
}
