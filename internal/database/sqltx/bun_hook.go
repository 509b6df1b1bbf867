package sqltx

import (
	"context"
	"database/sql"
	"errors"
	"regexp"
	"sync/atomic"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
)

// bunHook puts bun's statements through the same steps as Tx.Statement. It is registered last, so
// it runs after the application's BeforeQuery hooks and before its AfterQuery hooks.
type bunHook struct {
	t          *Tx
	savepoints bunSavepoints
	turns      turns
}

func newBunHook(t *Tx) *bunHook {
	return &bunHook{t: t, savepoints: bunSavepoints{t: t}, turns: turns{taken: make(chan struct{}, 1)}}
}

// bunStatement is the state of a statement between BeforeQuery and AfterQuery.
type bunStatement struct {
	statement
	event     *bun.QueryEvent
	hasTurn   bool
	isPending bool
	rows      *rowsContext // nil unless the driver needs it
	finished  atomic.Bool
	parent    *bunStatement // the statement whose hook runs this one, or nil
}

// bunStatementKey is the context key of the current bunStatement.
type bunStatementKey struct{ t *Tx }

// isNested reports whether ctx belongs to a model's hook that runs during another statement.
func (t *Tx) isNested(ctx context.Context) bool {
	parent, _ := ctx.Value(bunStatementKey{t}).(*bunStatement)
	for parent != nil && parent.finished.Load() {
		parent = parent.parent
	}
	return parent != nil
}

// isOwnStatement reports whether query is one that the Tx sends itself, possibly with its locks
// held.
func isOwnStatement(query string) bool {
	return query == "BEGIN" || query == "COMMIT" || query == "ROLLBACK"
}

// BeforeQuery implements bun.QueryHook.
func (h *bunHook) BeforeQuery(ctx context.Context, event *bun.QueryEvent) context.Context {
	t := h.t
	event.DB = t.pool.DB // the application's AfterQuery hooks get a DB without this hook
	if !t.hasBegun.Load() {
		return ctx
	}
	call := inspectBunCall(event, t.tx.Tx)
	if call.isOnPool && event.Query == "BEGIN" {
		return context.WithValue(ctx, poolTxKey{}, true)
	}
	// database/sql itself rejects statements on an ended transaction.
	if call.isOnPool || t.gate.isSettled() {
		return ctx
	}
	if isOwnStatement(event.Query) {
		return refuse(ctx, t.failed())
	}

	s := &bunStatement{statement: t.issue(ctx, nil, event.Query), event: event}
	s.parent, _ = ctx.Value(bunStatementKey{t}).(*bunStatement)
	if call.isExec || isWrite(t.pool.Dialect, event.Query) {
		s.isPending = t.pending.add()
	}
	if !t.isNested(ctx) {
		s.hasTurn = h.turns.take(ctx)
	}
	// The commit would close open rows before the caller has read them.
	s.mayRunLate = s.isPending && s.hasTurn && !call.leavesRowsOpen
	err := h.admit(&s.statement)

	ctx = context.WithValue(ctx, bunStatementKey{t}, s)
	if t.dropsOpenRows && !call.isExec {
		s.rows = newRowsContext(ctx, &t.unbufferedRows)
		ctx = s.rows
	}
	return refuse(ctx, err)
}

func (h *bunHook) admit(s *statement) error {
	err := h.savepoints.check(s.query)
	if err == nil {
		err = h.t.BetweenStatements(func() error { return h.t.admit(s) })
	}
	// The caller could mistake another transaction's error for its own and ignore it, which would
	// lose a write.
	if s.showsForeignError(err) && h.savepoints.mayOverlap(s.query) {
		refusal, _ := errors.AsType[*followUpError](err)
		h.t.preventCommit(refusal.first)
	}
	return err
}

// startsReadOnly matches the only statement that makes a running MySQL transaction read-only. No
// session variable reflects it, and the driver would report the next write as a lost connection.
var startsReadOnly = regexp.MustCompile(`(?is)^\s*START\s+TRANSACTION\b.*\bREAD\s+ONLY\b`)

// AfterQuery implements bun.QueryHook.
func (h *bunHook) AfterQuery(ctx context.Context, event *bun.QueryEvent) {
	t := h.t
	wasRefused := liftRefusal(ctx)
	s, ok := ctx.Value(bunStatementKey{t}).(*bunStatement)
	if !ok || s.event != event { // BeforeQuery didn't track this statement
		t.releaseAfterEnd(ctx, event)
		isLate := t.gate.isSettled() && errors.Is(event.Err, sql.ErrTxDone)
		// A deferred rollback on the pool fails in the same way.
		if isLate && event.Query != "ROLLBACK" {
			t.warn(lateStatement)
		}
		return
	}
	defer h.end(s)

	if !wasRefused {
		t.noteUnlessChecked(event.Query, event.Err)
		_ = t.finish(s.ctx, event.Err) // a hook cannot replace the error
	}
	if t.pool.Dialect == sqldialect.MySQL && event.Err == nil && startsReadOnly.MatchString(event.Query) {
		t.readOnly.Store(true)
	}
	h.savepoints.note(event.Query, event.Err)

	t.savepoints.mu.Lock()
	defer t.savepoints.mu.Unlock()
	s.result = event.Result
	t.logStatement(&s.statement, event.Err)
	if s.runsLate {
		t.finishLate(event.Err)
	}
}

// end releases what BeforeQuery acquired.
func (h *bunHook) end(s *bunStatement) {
	s.finished.Store(true)
	if s.rows != nil {
		s.rows.isClaimed.Store(true)
	}
	h.t.concurrency.leave()
	if s.hasTurn {
		h.turns.end()
	}
	if s.isPending {
		h.t.pending.done()
	}
}
