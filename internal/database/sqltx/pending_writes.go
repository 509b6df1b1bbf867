package sqltx

import (
	"database/sql"
	"errors"
	"fmt"
	"sync/atomic"
	"time"
)

// pendingWrites counts the writes that have reached bunHook but not finished. A goroutine's write
// may still be waiting for its turn when the handler returns, and the commit must not overtake it.
// Such a late write runs in a savepoint, so that its failure can't fail the request. If it breaks
// the transaction anyway, as a deadline or a deferred constraint can, Run repeats the work without
// late writes.
//
// The gate can't count these writes: bun calls no AfterQuery after a panic in a model, so the wait
// for them needs a limit.
type pendingWrites struct {
	count    atomic.Int32
	finished chan struct{} // has capacity 1, and signals progress
	isClosed atomic.Bool   // Work.Do has returned, and only pending writes are still admitted

	hasRunLate  atomic.Bool
	refusesLate bool // a late write may have broken an earlier run
}

// add counts a write, unless it arrives too late. If it returns true, the caller must call done.
func (p *pendingWrites) add() bool {
	p.count.Add(1)
	if p.isClosed.Load() {
		p.done()
		return false
	}
	return true
}

func (p *pendingWrites) done() {
	p.count.Add(-1)
	select {
	case p.finished <- struct{}{}:
	default:
	}
}

// finishPendingWrites stops admitting new statements and waits for the pending writes.
func (t *Tx) finishPendingWrites() {
	t.gate.close()
	t.pending.isClosed.Store(true)
	for t.pending.count.Load() > 0 {
		select {
		case <-t.pending.finished:
		case <-t.ctx.Done():
			return
		case <-time.After(maxTurnWait):
			return
		}
	}
}

// canRunLate reports whether a statement may run after the handler has returned. Writes in one of
// the handler's own transactions may not, because that transaction could no longer finish. The
// caller must hold savepoints.mu.
func (t *Tx) canRunLate(s *statement) bool {
	if t.pending.refusesLate || !s.mayRunLate || t.savepoints.errForeignUndo != nil {
		return false
	}
	verb, _ := parseSavepoint(t.pool.Dialect, s.query)
	if verb != "" || len(t.savepoints.open) > 0 {
		return false
	}
	return !hasBunSavepoint(t.undoLog.open)
}

const lateSavepoint = "onceberg_late"

// beginLate sets the savepoint for a late write. The caller must hold savepoints.mu.
func (t *Tx) beginLate(s *statement) error {
	if err := s.ctx.Err(); err != nil {
		return err
	}
	t.pending.hasRunLate.Store(true)
	_, err := t.tx.Tx.ExecContext(t.ctx, setSavepoint+lateSavepoint)
	if err != nil {
		return t.finish(t.ctx, err)
	}
	s.runsLate = true
	return nil
}

// finishLate releases a late write's savepoint, first rolling back to it if the write failed. The
// caller must hold savepoints.mu.
func (t *Tx) finishLate(errWrite error) {
	if t.hasEnded() { // the wait timed out, and a rollback could now undo the store's own change
		return
	}
	verbs := []string{releaseSavepoint}
	if errWrite != nil && !errors.Is(errWrite, sql.ErrNoRows) {
		verbs = []string{rollBackToSavepoint, releaseSavepoint}
	}
	for _, verb := range verbs {
		if _, err := t.tx.Tx.ExecContext(t.ctx, verb+lateSavepoint); err != nil {
			t.Fail(fmt.Errorf("end the savepoint for a late write: %w", t.explain(err)))
			return
		}
	}
	t.errors.suspect.Store(nil)
}
