package sqltx

import (
	"context"
	"sync"

	"github.com/onceberg/onceberg/internal/database/rollback"
)

// gate decides whether a call still belongs to a Tx. A goroutine of the handler can make its call at any moment.
type gate struct {
	mu       sync.Mutex
	isClosed bool           // Work.Do has returned
	calls    sync.WaitGroup // have entered before that
	settled  chan struct{}  // is closed when Tx.result no longer changes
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

// close refuses further calls, and waits for those that have entered.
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

// Enter returns the Tx in which a statement with ctx must run, or nil if the statement belongs to the pool.
// The Tx does not end before the caller has called leave.
//
// If Work.Do has returned, Enter waits for the result. After a commit it returns nil. After any other result
// it returns the Tx, which refuses the statement: that may rely on changes that do not exist.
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

// awaitCommit waits for the result, and reports whether it is Committed. It returns false if ctx ends first.
func (t *Tx) awaitCommit(ctx context.Context) bool {
	// The query hooks of COMMIT and ROLLBACK would wait for themselves, as would a pending write's model.
	if ctx.Value(beginKey{}) != t && !t.isNested(ctx) {
		select {
		case <-t.gate.settled:
		case <-ctx.Done():
		}
	}
	return t.gate.isSettled() && t.result == Committed
}
