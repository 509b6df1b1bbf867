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
	owner  *Savepoint // nil unless run in a transaction begun on Join
	number int64      // see concurrency.issued
	result sql.Result // nil if unknown

	// repeatsError is true if the statement was rejected because of an error that its goroutine had
	// already received.
	repeatsError bool
	// mayRunLate is set for a pending write, and runsLate once that write has been admitted after
	// the handler returned.
	mayRunLate bool
	runsLate   bool
}

// issue registers a statement before it waits for its turn. The caller must call concurrency.leave.
func (t *Tx) issue(ctx context.Context, owner *Savepoint, query string) statement {
	return statement{ctx: ctx, query: query, owner: owner, number: t.concurrency.enter(t.isNested(ctx))}
}

// Statement calls run to send the handler's statement query. owner is the savepoint that the
// statement belongs to, or nil. Concurrent calls are serialized. Once owner or the transaction has
// ended, the error matches sql.ErrTxDone. run must use the native connection, not database/sql.
func (t *Tx) Statement(ctx context.Context, owner *Savepoint, query string, run func(*sql.Tx) error) error {
	return t.execute(ctx, owner, query, func(tx *sql.Tx) (sql.Result, error) {
		err := run(tx)
		t.noteSent(query, err)
		return nil, err
	})
}

// execute is like Statement, for callers that may know how many rows the statement affected.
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
	if err == nil && owner != nil {
		owner.noteSuccess(&s)
	}
	t.logStatement(&s, err)
	return err
}

// BetweenStatements calls run while no Statement call is in progress. After Work.Do has returned,
// it returns sql.ErrTxDone.
func (t *Tx) BetweenStatements(run func() error) error {
	t.savepoints.mu.Lock()
	defer t.savepoints.mu.Unlock()
	if _, err := t.Begin(); err != nil {
		return err
	}
	return run()
}

// AnnounceStatement must be called before any handler statement that can't go through Statement.
// Otherwise rolling back a Savepoint could undo that statement unnoticed.
func (t *Tx) AnnounceStatement() {
	t.savepoints.mu.Lock()
	defer t.savepoints.mu.Unlock()
	t.savepoints.undoCancelled()
	t.savepoints.noteStatement(nil)
	if !t.hasCheckingConn() {
		t.onCommit.noteWrite()
	}
}

// startsRollback matches the statements that an aborted transaction still accepts, such as ROLLBACK
// TO SAVEPOINT.
var startsRollback = regexp.MustCompile(`(?is)^(\s|;|--[^\n]*\n|/\*.*?\*/)*(ROLLBACK|ABORT)\b`)

// admit returns an error if s must not be sent. The transaction must have begun, and the caller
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
	// A rejected statement counts too, because its caller may mistake the wrapped error for its own
	// and ignore it.
	t.savepoints.noteStatement(s.owner)
	if isWrite(t.pool.Dialect, s.query) {
		t.onCommit.noteWrite()
	}
	if t.errors.suspect.Load() != nil && !startsRollback.MatchString(s.query) {
		if err := t.checkUsable(); err != nil {
			return t.refuseStatement(s, t.refusal(err))
		}
	}
	if err := t.checkSessionLock(s.query); err != nil {
		return err
	}
	if isLate {
		return t.beginLate(s)
	}
	return nil
}

// checkOpen returns an error if the transaction has failed or owner, which may be nil, has ended.
// It precedes every statement, including those that end a Savepoint.
func (t *Tx) checkOpen(owner *Savepoint) error {
	if t.unbufferedRows.Load() > 0 {
		return t.refuse(errOpenRows)
	}
	t.savepoints.undoCancelled()
	if failure := t.failed(); failure != nil {
		return t.refusal(followUp(failure, sql.ErrTxDone))
	}
	if owner != nil && owner.errEnded != nil {
		return owner.errEnded
	}
	return nil
}

// finish records the result of an admitted statement, and returns the error to give the handler.
// err may be nil.
func (t *Tx) finish(ctx context.Context, err error) error {
	explained := t.explain(err)
	noted := t.noteResult(ctx, explained)
	if err != nil && !errors.Is(err, sql.ErrNoRows) && t.isEndedBy(err) {
		t.Fail(noted)
	}
	return explained
}

// NoteConflict returns err unchanged. If err is a conflict with another transaction, the work is
// rerun whatever Work.Do returns.
func (t *Tx) NoteConflict(err error) error {
	if t.pool.Dialect.IsTransient(err) {
		t.Fail(err)
	}
	return err
}
