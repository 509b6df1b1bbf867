package sqltx

import (
	"context"
	"database/sql"
	"errors"
	"regexp"
)

// Statement calls run, which sends the handler's statement query. If the statement belongs to no savepoint, owner is nil.
// Concurrent calls wait for each other. After the end of the owner or the transaction, the error matches sql.ErrTxDone.
func (t *Tx) Statement(ctx context.Context, owner *Savepoint, query string, run func(*sql.Tx) error) error {
	t.savepoints.mu.Lock()
	defer t.savepoints.mu.Unlock()
	if _, err := t.SQL(); err != nil {
		return err
	}
	if err := t.admit(owner, query); err != nil {
		return err
	}
	return t.finish(ctx, run(t.tx.Tx))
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
// must hold savepoints.mu. owner may be nil.
func (t *Tx) admit(owner *Savepoint, query string) error {
	t.noteRowsError()
	if err := t.checkOpen(owner); err != nil {
		return err
	}
	// A refused statement counts too. Its caller may take the wrapped error for its own, and ignore it.
	t.savepoints.noteStatement(owner)
	if t.errors.suspect.Load() != nil && !startsRollback.MatchString(query) {
		if err := t.checkUsable(); err != nil {
			return t.refusal(err)
		}
	}
	t.noteSessionLock(query)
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
	t.NoteResult(ctx, explained)
	if err != nil && !errors.Is(err, sql.ErrNoRows) && t.isEndedBy(err) {
		t.Fail(withContextError(ctx, explained))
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

// noteRowsError notes an error that has arrived while the handler read the rows of bun's QueryContext. No hook of bun sees it.
func (t *Tx) noteRowsError() {
	if err := takeRowsError(t.native); err != nil {
		t.NoteResult(t.ctx, err)
	}
}

// takeRowsError returns the last error of the rows on a connection of package pgconnect, and clears it.
func takeRowsError(driverConn any) error {
	if conn, ok := driverConn.(interface{ TakeRowsError() error }); ok {
		return conn.TakeRowsError()
	}
	return nil
}
