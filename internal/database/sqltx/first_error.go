package sqltx

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
)

// statementErrors has the errors that can explain a later error.
type statementErrors struct {
	// failure has ended the transaction. Nothing is committed then, even if Work.Do ignores the error.
	failure atomic.Pointer[error]
	// suspect may have aborted the transaction or closed its connection. A rollback to a savepoint can cure
	// the first case without our knowledge, so only the database can tell; see Tx.checkUsable.
	suspect atomic.Pointer[error]
	// latest is the last error of a statement, and thus the likely reason for the rollback of a savepoint.
	latest atomic.Pointer[error]
	// concealed is the last error that Tx.concealRepeat has hidden from the handler.
	concealed atomic.Pointer[error]
	// refusals counts the calls of Tx.refusal.
	refusals atomic.Int32
}

func load(stored *atomic.Pointer[error]) error {
	if err := stored.Load(); err != nil {
		return *err
	}
	return nil
}

// since returns the last error of a statement, or nil if there was none since latest had the value mark.
func (e *statementErrors) since(mark *error) error {
	if latest := e.latest.Load(); latest != mark {
		return *latest
	}
	return nil
}

// followUpError is an error that only follows from an earlier error.
type followUpError struct{ first, later error }

// followUp returns an error that wraps both errors. If first is nil, it returns later.
func followUp(first, later error) error {
	if first == nil || errors.Is(later, first) {
		return later
	}
	return &followUpError{first: first, later: later}
}

func (e *followUpError) Error() string {
	return fmt.Sprintf("%v; the first error was: %v", e.later, e.first)
}

// Unwrap begins with the first error, so that errors.As prefers it.
func (e *followUpError) Unwrap() []error { return []error{e.first, e.later} }

// Fail makes the transaction end with an error, whatever Work.Do returns.
func (t *Tx) Fail(err error) { t.errors.failure.CompareAndSwap(nil, &err) }

func (t *Tx) failed() error { return load(&t.errors.failure) }

// NoteResult keeps the error of a statement, so that later errors can wrap it. err may be nil.
// Statement calls it. Call it yourself for an error that arrives after Statement has returned.
func (t *Tx) NoteResult(ctx context.Context, err error) { _ = t.noteResult(ctx, err) }

// noteResult implements NoteResult, and returns the error in the form in which it is kept.
func (t *Tx) noteResult(ctx context.Context, err error) error {
	if errors.Is(err, sql.ErrNoRows) {
		err = nil
	}
	err = withContextError(ctx, err)
	if err == nil {
		t.errors.suspect.Store(nil)
		return nil
	}
	if _, isFollowUp := errors.AsType[*statementError](err); !isFollowUp {
		err = &statementError{err: err, receiver: currentGoroutine()}
	}
	t.noteError(err)
	return err
}

func (t *Tx) noteError(err error) {
	if t.pool.Dialect.IsAborted(err) { // it only follows from another error
		return
	}
	t.errors.latest.Store(&err)
	if t.abortsTransaction(err) || t.isTemporary(err) {
		t.errors.suspect.CompareAndSwap(nil, &err)
	}
}

// abortsTransaction reports whether the database accepts only a rollback after err. PostgreSQL does so after each of its errors.
func (t *Tx) abortsTransaction(err error) bool {
	return t.pool.Dialect == sqldialect.Postgres && t.pool.Dialect.IsFromServer(err)
}

// errCancelledAfterError marks a statement whose context was cancelled with a cause, as an errgroup does after its first error.
var errCancelledAfterError = errors.New("the statement was cancelled after an error")

// withContextError adds the error of ctx, if that has ended. Drivers report the end of a context in many ways,
// and may close their connection although the statement has succeeded.
func withContextError(ctx context.Context, err error) error {
	ended := ctx.Err()
	if ended == nil {
		return err
	}
	if !errors.Is(err, ended) {
		err = errors.Join(err, ended)
	}
	cause := context.Cause(ctx)
	if errors.Is(ended, context.Canceled) && !errors.Is(cause, context.Canceled) {
		return followUp(cause, fmt.Errorf("%w: %w", errCancelledAfterError, err))
	}
	return err
}

// explain adds the suspect to an error that follows from it. err may be nil.
func (t *Tx) explain(err error) error {
	suspect := load(&t.errors.suspect)
	if err == nil || suspect == nil {
		return err
	}
	if t.pool.Dialect.IsAborted(err) {
		return followUp(suspect, err)
	}
	if !t.isTemporary(suspect) { // it closes no connection, so an outage after a duplicate key keeps its own class
		return err
	}
	if errors.Is(err, driver.ErrBadConn) { // database/sql would close a sql.Conn of Join, whose next error would have no cause
		err = sql.ErrConnDone
	}
	return followUp(suspect, err)
}

// isTemporary reports whether a later request can succeed after err.
func (t *Tx) isTemporary(err error) bool {
	d := t.pool.Dialect
	if d.IsTransient(err) || d.IsUnavailable(err) || d.IsUnprepared(err) {
		return true
	}
	return errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}

// checkUsable returns an error if the transaction accepts no statement. The transaction must have begun.
// It needs a round trip only after an error.
func (t *Tx) checkUsable() error {
	if failure := t.failed(); failure != nil {
		return followUp(failure, sql.ErrTxDone)
	}
	suspect := load(&t.errors.suspect)
	if suspect == nil {
		return nil
	}
	_, errProbe := t.tx.Tx.ExecContext(t.ctx, "SELECT 1")
	if errProbe == nil {
		t.errors.suspect.Store(nil)
		return nil
	}
	d := t.pool.Dialect
	err := t.explain(errProbe)
	canRollBackToSavepoint := d.IsAborted(errProbe) && !d.IsAbortedAndClosed(errProbe)
	if !canRollBackToSavepoint || d.IsTransient(suspect) {
		t.Fail(err)
	}
	return err
}
