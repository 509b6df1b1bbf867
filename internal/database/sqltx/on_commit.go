package sqltx

import (
	"context"
	"runtime/debug"
	"slices"
	"strings"
	"sync"

	"github.com/onceberg/onceberg/internal/database/rollback"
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

// commitCallbacks holds OnCommit's functions, and follows the database's savepoints so that a
// rollback drops those of the writes that it undoes.
type commitCallbacks struct {
	mu   sync.Mutex // the driver takes it, so no statement may run while it is held
	list []commitCallback
	open []commitMark
	// writes counts the statements under a savepoint that tried to write.
	writes int
}

// commitMark counts the callbacks and writes that preceded a savepoint.
type commitMark struct {
	savepoint         string
	callbacks, writes int
}

// addCommitCallback returns false if the transaction has already committed.
func (t *Tx) addCommitCallback(callback commitCallback) bool {
	t.onCommit.mu.Lock()
	defer t.onCommit.mu.Unlock()
	if t.gate.isSettled() && t.result == Committed {
		return false
	}
	t.onCommit.list = append(t.onCommit.list, callback)
	return true
}

// noteSent updates the callbacks after query has returned err. A checkingConn calls it for every
// statement, so other callers must not repeat those; see noteUnlessChecked.
func (t *Tx) noteSent(query string, err error) {
	d, c := t.pool.Dialect, &t.onCommit
	statements := splitStatements(d, query)
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, statement := range statements {
		// The error doesn't say which statement failed, but the last one can't have succeeded.
		if verb, name := parseSavepoint(d, statement); verb != "" && (err == nil || i < len(statements)-1) {
			c.follow(verb, name)
		} else if len(c.open) > 0 && (isWrite(d, statement) || firstKeyword(d, statement) == "EXECUTE") {
			c.writes++
		}
	}
}

// noteUnlessChecked is noteSent for a statement that went through database/sql.
func (t *Tx) noteUnlessChecked(query string, err error) {
	if !t.hasCheckingConn() {
		t.noteSent(query, err)
	}
}

// noteWrite counts a write that noteSent may not see.
func (c *commitCallbacks) noteWrite() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.writes++
}

// follow applies a successful savepoint statement. The caller must hold mu.
func (c *commitCallbacks) follow(verb, name string) {
	if verb != setSavepoint {
		i := len(c.open) - 1 // a name refers to its latest savepoint
		for i >= 0 && !strings.EqualFold(c.open[i].savepoint, name) {
			i--
		}
		if i < 0 {
			return
		}
		mark := c.open[i]
		c.open = c.open[:i]
		if verb == releaseSavepoint {
			return
		}
		c.dropSince(mark)
		if isBunSavepoint(mark) { // the database keeps it, but bun's transaction has ended
			return
		}
	}
	c.open = append(c.open, commitMark{savepoint: name, callbacks: len(c.list), writes: c.writes})
}

// dropSince unregisters the callbacks that followed a savepoint that was rolled back. If nothing
// tried to write since then, as when a deferred Rollback ends a read, they belong to earlier changes
// and stay. The store doesn't see every write, so those from a RunInTx go in any case, unless they
// may belong to an enclosing one that goes on.
func (c *commitCallbacks) dropSince(mark commitMark) {
	if c.writes > mark.writes {
		c.list = c.list[:mark.callbacks]
	} else if !slices.ContainsFunc(c.open, isBunSavepoint) {
		kept := slices.DeleteFunc(c.list[mark.callbacks:], func(c commitCallback) bool { return c.isInRunInTx })
		c.list = c.list[:mark.callbacks+len(kept)]
	}
}

func isBunSavepoint(mark commitMark) bool {
	return bunSavepointStatement.MatchString(setSavepoint + mark.savepoint)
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
	t.onCommit.mu.Lock()
	callbacks := t.onCommit.list
	t.onCommit.mu.Unlock()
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
