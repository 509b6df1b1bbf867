package sqltx

import (
	"context"
	"database/sql"
	"errors"
	"regexp"
)

// statement is one of the handler's statements.
type statement struct {
	ctx    context.Context
	query  string
	owner  *Savepoint // nil outside of the transactions on Join
	number int64      // see concurrency.issued
	result sql.Result // nil if it is unknown

	// repeatsError is true if it was refused because of an error that its goroutine already received.
	repeatsError bool
	// mayRunLate is true for a pending write, and runsLate once it is admitted after the handler returned.
	mayRunLate bool
	runsLate   bool
}

// issue registers a statement before it waits for its turn. The caller must call concurrency.leave.
func (t *Tx) issue(ctx context.Context, owner *Savepoint, query string) statement {
	return statement{ctx: ctx, query: query, owner: owner, number: t.concurrency.enter(t.isNested(ctx))}
}

// Statement calls run, which sends the handler's statement query. If the statement belongs to no savepoint, owner is nil.
// Concurrent calls wait for each other. After the end of the owner or the transaction, the error matches sql.ErrTxDone.
func (t *Tx) Statement(ctx context.Context, owner *Savepoint, query string, run func(*sql.Tx) error) error {
	return t.execute(ctx, owner, query, func(tx *sql.Tx) (sql.Result, error) { return nil, run(tx) })
}

// execute is Statement for a caller that may know how many rows the statement has changed.
func (t *Tx) execute(ctx context.Context, owner *Savepoint, query string, run func(*sql.Tx) (sql.Result, error)) error {
	s := t.issue(ctx, owner, query)
	defer t.concurrency.leave()
	t.savepoints.mu.Lock()
	defer t.savepoints.mu.Unlock()
	if _, err := t.SQL(); err != nil {
		return err
	}
	err := t.admit(&s)
	if err == nil {
		s.result, err = run(t.tx.Tx)
		err = t.finish(ctx, err)
	}
	t.logStatement(&s, err)
	return err
}

// BetweenStatements calls run while no call of Statement runs. After Work.Do has returned, the error is sql.ErrTxDone.
func (t *Tx) BetweenStatements(run func() error) error {
	t.savepoints.mu.Lock()
	defer t.savepoints.mu.Unlock()
	if _, err := t.Begin(); err != nil {
		return err
	}
	return run()
}

// AnnounceStatement must precede a statement of the handler that cannot go through Statement. Otherwise the
// rollback of a Savepoint could undo it unnoticed.
func (t *Tx) AnnounceStatement() {
	t.savepoints.mu.Lock()
	defer t.savepoints.mu.Unlock()
	t.savepoints.undoCancelled()
	t.savepoints.noteStatement(nil)
}

// startsRollback matches the statements that an aborted transaction accepts, such as ROLLBACK TO SAVEPOINT.
var startsRollback = regexp.MustCompile(`(?is)^(\s|;|--[^\n]*\n|/\*.*?\*/)*(ROLLBACK|ABORT)\b`)

// admit returns an error if a statement must not be sent. The transaction must have begun, and the caller
// must hold savepoints.mu.
func (t *Tx) admit(s *statement) error {
	isLate := t.pending.isClosed.Load()
	if isLate && !t.canRunLate(s) {
		t.warn(lateStatement)
		return sql.ErrTxDone
	}
	t.settleOpenRows(s.ctx)
	if err := t.checkOpen(s.owner); err != nil {
		return t.refuseStatement(s, err)
	}
	// A refused statement counts too. Its caller may take the wrapped error for its own, and ignore it.
	t.savepoints.noteStatement(s.owner)
	if t.errors.suspect.Load() != nil && !startsRollback.MatchString(s.query) {
		if err := t.checkUsable(); err != nil {
			return t.refuseStatement(s, t.refusal(err))
		}
	}
	t.noteSessionLock(s.query)
	if isLate {
		return t.beginLate(s)
	}
	return nil
}

// checkOpen returns an error if the transaction has failed, or if owner has ended. owner may be nil.
func (t *Tx) checkOpen(owner *Savepoint) error {
	t.savepoints.undoCancelled()
	if failure := t.failed(); failure != nil {
		return t.refusal(followUp(failure, sql.ErrTxDone))
	}
	if owner != nil && owner.errEnded != nil {
		return owner.errEnded
	}
	return nil
}

// finish notes the result of a statement that admit has accepted, and returns the error for the handler. err may be nil.
func (t *Tx) finish(ctx context.Context, err error) error {
	explained := t.explain(err)
	noted := t.noteResult(ctx, explained)
	if err != nil && !errors.Is(err, sql.ErrNoRows) && t.isEndedBy(err) {
		t.Fail(noted)
	}
	return explained
}

// NoteConflict returns err. If that is a conflict with another transaction, the work runs again, whatever Work.Do returns.
func (t *Tx) NoteConflict(err error) error {
	if t.pool.Dialect.IsTransient(err) {
		t.Fail(err)
	}
	return err
}
