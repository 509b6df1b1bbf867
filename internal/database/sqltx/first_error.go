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

// statementErrors remembers the errors that can explain a later one.
type statementErrors struct {
	// failure is the error that ended the transaction. Once it is set nothing is committed, even if
	// Work.Do ignores the error.
	failure atomic.Pointer[error]
	// suspect is an error that may have aborted the transaction or closed its connection. A
	// rollback to a savepoint can recover an aborted transaction without our knowledge, so only the
	// database can tell; see Tx.checkUsable.
	suspect atomic.Pointer[error]
	// latest is the most recent statement error, and thus the likely reason for a savepoint
	// rollback.
	latest atomic.Pointer[error]
	// concealed is the last error that Tx.concealRepeat hid from the handler.
	concealed atomic.Pointer[error]
	// refusals counts calls to Tx.refusal.
	refusals atomic.Int32
}

func load(stored *atomic.Pointer[error]) error {
	if err := stored.Load(); err != nil {
		return *err
	}
	return nil
}

// since returns the most recent statement error, or nil if there has been none since mark was
// loaded from e.latest.
func (e *statementErrors) since(mark *error) error {
	if latest := e.latest.Load(); latest != mark {
		return *latest
	}
	return nil
}

// followUpError pairs an error with the earlier error that caused it.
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

// Unwrap lists the first error first, so that errors.As prefers it.
func (e *followUpError) Unwrap() []error { return []error{e.first, e.later} }

// Fail makes the transaction end with err, whatever Work.Do returns. Only the first call counts.
func (t *Tx) Fail(err error) { t.errors.failure.CompareAndSwap(nil, &err) }

func (t *Tx) failed() error { return load(&t.errors.failure) }

// NoteResult records a statement's error, which may be nil, so that later errors can wrap it.
// Statement does this automatically; call NoteResult for errors that arrive after it has returned.
func (t *Tx) NoteResult(ctx context.Context, err error) { _ = t.noteResult(ctx, err) }

// noteResult implements NoteResult, and returns the error as it was recorded.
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
	if t.pool.Dialect.IsAborted(err) { // only a symptom of an earlier error
		return
	}
	t.errors.latest.Store(&err)
	if t.abortsTransaction(err) || t.isTemporary(err) {
		t.errors.suspect.CompareAndSwap(nil, &err)
	}
}

// abortsTransaction reports whether the database accepts nothing but a rollback after err, as
// PostgreSQL does after every server error.
func (t *Tx) abortsTransaction(err error) bool {
	return t.pool.Dialect == sqldialect.Postgres && t.pool.Dialect.IsFromServer(err)
}

// errCancelledAfterError marks a statement whose context was canceled with a cause, as an
// errgroup's is after its first error.
var errCancelledAfterError = errors.New("the statement was canceled because of an earlier error")

// withContextError adds ctx's error to err if ctx is done. Drivers report cancellation in many
// different ways, and may close the connection even though the statement succeeded.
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

// explain adds the suspect error to err if it is the likely cause. err may be nil.
func (t *Tx) explain(err error) error {
	suspect := load(&t.errors.suspect)
	if err == nil || suspect == nil {
		return err
	}
	if t.pool.Dialect.IsAborted(err) {
		return followUp(suspect, err)
	}
	// A permanent error doesn't close the connection, so an outage that follows a duplicate key
	// error is still reported as an outage.
	if !t.isTemporary(suspect) {
		return err
	}
	// ErrBadConn would make database/sql close a sql.Conn from Join, whose next error would then
	// lack the cause.
	if errors.Is(err, driver.ErrBadConn) {
		err = sql.ErrConnDone
	}
	return followUp(suspect, err)
}

// isTemporary reports whether a later request could succeed despite err.
func (t *Tx) isTemporary(err error) bool {
	d := t.pool.Dialect
	if d.IsTransient(err) || d.IsUnavailable(err) || d.IsUnprepared(err) {
		return true
	}
	return errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}

// checkUsable returns an error if the transaction, which must have begun, can't run statements. It
// costs a round trip only after an error.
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
