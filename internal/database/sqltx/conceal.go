package sqltx

import (
	"errors"
	"log/slog"
)

// A rejected statement's error wraps the error that aborted the transaction, so that an errgroup
// reports the cause whichever goroutine returns first. This file implements the exceptions, in
// which the caller would mistake that cause for a new failure.

// concealedError exposes its cause only to errors.Is, hiding it from errors.As and the message.
type concealedError struct{ cause error }

func (*concealedError) Error() string {
	return "an earlier error aborted the request's transaction; return this error instead of retrying the statement"
}

func (e *concealedError) Is(target error) bool { return errors.Is(e.cause, target) }

// maxUnconcealedRefusals is how many rejected statements per run reveal the first error.
const maxUnconcealedRefusals = 100

// refusal returns the error to give the handler when err prevents a statement from running.
//
// A handler may retry a statement for as long as it gets a particular error, and every rejection
// would look like that error. To break such loops, the cause is concealed after many rejections. A
// conflict is concealed immediately, because loops that retry conflicts often sleep, and the whole
// transaction is rerun whatever the handler returns.
func (t *Tx) refusal(err error) error {
	count := t.errors.refusals.Add(1)
	if count > maxUnconcealedRefusals || t.pool.Dialect.IsTransient(err) {
		return &concealedError{err}
	}
	return err
}

// statementError is a statement's error, with the goroutine that received it.
type statementError struct {
	err      error
	receiver goroutineID
}

func (e *statementError) Error() string { return e.err.Error() }
func (e *statementError) Unwrap() error { return e.err }

// isRepeat reports whether err wraps an error that the current goroutine has already received.
func isRepeat(err error) bool {
	first, ok := errors.AsType[*statementError](err)
	return ok && first.receiver == currentGoroutine()
}

// concealRepeat hides a permanent first error from the goroutine that already received it. Having
// accepted one duplicate key, it would otherwise return 409 for a row that doesn't exist. Timeouts
// and outages stay visible, so that the client gets 503.
func (t *Tx) concealRepeat(err error) error {
	if !isRepeat(err) || t.isTemporary(err) || t.pool.Dialect.IsAborted(err) {
		return err
	}
	t.errors.concealed.Store(&err)
	return &concealedError{err}
}

// refuseStatement returns the error to give the handler for s, which can't run because of err.
func (t *Tx) refuseStatement(s *statement, err error) error {
	s.repeatsError = isRepeat(err)
	if startsRollback.MatchString(s.query) { // GORM lets a rollback's error replace the first error
		return err
	}
	return t.concealRepeat(err)
}

// showsForeignError reports whether err wraps another statement's error that is new to the caller.
func (s *statement) showsForeignError(err error) bool {
	_, isFollowUp := errors.AsType[*followUpError](err)
	return isFollowUp && !s.repeatsError
}

// logConcealedError logs the cause that a failed handler couldn't include in its own error.
func (t *Tx) logConcealedError() {
	cause := load(&t.errors.concealed)
	if cause == nil || t.work.Warnings == nil {
		return
	}
	const message = "a mutation continued after an error aborted its transaction; " +
		"return that error, or avoid it (for example, with ON CONFLICT)"
	t.work.Warnings.Logger.WarnContext(t.ctx, message, slog.Any("cause", cause))
}
