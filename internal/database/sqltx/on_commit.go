package sqltx

import (
	"context"
	"runtime/debug"
	"slices"

	"github.com/onceberg/onceberg/internal/database/rollback"
	"github.com/onceberg/onceberg/internal/database/sqldialect"
)

// OnCommit calls f once the transaction in ctx has committed or, if ctx has none, once its handler
// has succeeded. Outside a handler, it calls f at once. It does not count as a use of the
// transaction.
func OnCommit(ctx context.Context, f func()) {
	var isKept bool
	if t, _ := ctx.Value(rollback.Key{}).(*Tx); t != nil {
		isKept = t.addCommitCallback(commitCallback{run: f, isInRunInTx: ctx.Value(beginKey{}) == t})
	} else if callbacks, ok := ctx.Value(rollback.CallbacksKey{}).(*rollback.Callbacks); ok {
		isKept = callbacks.Add(f)
	}
	if !isKept {
		f()
	}
}

type commitCallback struct {
	run         func()
	isInRunInTx bool // registered with the context that RunInTx gives its callback
}

// addCommitCallback returns false if the transaction has already committed.
func (t *Tx) addCommitCallback(callback commitCallback) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.gate.isSettled() && t.result == Committed {
		return false
	}
	t.onCommit = append(t.onCommit, callback)
	return true
}

// commitMark counts the callbacks and writes that preceded a savepoint.
type commitMark struct{ callbacks, writes int }

// newCommitMark returns the mark for a new savepoint. The caller must hold savepoints.mu.
func (t *Tx) newCommitMark() commitMark {
	t.mu.Lock()
	defer t.mu.Unlock()
	return commitMark{callbacks: len(t.onCommit), writes: t.savepoints.writes}
}

// dropCallbacksSince unregisters the callbacks that followed a savepoint that was rolled back. If
// nothing tried to write since then, as when a deferred Rollback ends a read, they belong to earlier
// changes and stay. The store doesn't see every write, so those from a RunInTx go in any case if
// undoesRunInTx is true. The caller must hold savepoints.mu.
func (t *Tx) dropCallbacksSince(mark commitMark, undoesRunInTx bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	start := min(mark.callbacks, len(t.onCommit))
	if t.savepoints.writes > mark.writes {
		t.onCommit = t.onCommit[:start]
	} else if undoesRunInTx {
		kept := slices.DeleteFunc(t.onCommit[start:], func(c commitCallback) bool { return c.isInRunInTx })
		t.onCommit = t.onCommit[:start+len(kept)]
	}
}

// checkInDriver sees each statement on a checkingConn, including those that bypass bun's hook.
func (t *Tx) checkInDriver(query string) error {
	if isWrite(t.pool.Dialect, query) || hasLaterWrite(t.pool.Dialect, query) {
		t.savepoints.driverWrites.Add(1)
	}
	return t.checkSessionLock(query)
}

// countAllWrites returns a number that also grows with the writes that bun prepares, or that sqlc runs on
// bun's *sql.Tx. It is constant on an application's own PostgreSQL or MySQL pool.
func (t *Tx) countAllWrites() (count int64) {
	if t.pool.Dialect != sqldialect.SQLite {
		return t.savepoints.driverWrites.Load()
	}
	_ = t.tx.Tx.QueryRowContext(t.ctx, "SELECT total_changes()").Scan(&count) // an error fails the commit too
	return count
}

// runCommitCallbacks calls the functions from OnCommit if t has committed, and then cancels BEGIN's
// context. t may be nil.
func (t *Tx) runCommitCallbacks() {
	if t == nil {
		return
	}
	if t.hasBegun.Load() {
		defer t.abort() // close has already freed the connection
	}
	if t.result != Committed {
		return
	}
	t.mu.Lock()
	callbacks := t.onCommit
	t.mu.Unlock()
	for _, callback := range callbacks {
		t.callRecovering(callback.run)
	}
}

// callRecovering logs a panic in f, which must not make a committed change look failed.
func (t *Tx) callRecovering(f func()) {
	defer func() {
		if value := recover(); value != nil && t.work.Warnings != nil {
			t.work.Warnings.Logger.ErrorContext(t.ctx, "an OnCommit callback panicked", "panic", value, "stack", string(debug.Stack()))
		}
	}()
	f()
}
