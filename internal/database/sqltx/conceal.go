package sqltx

import "errors"

// concealedError matches its cause only for errors.Is. Neither errors.As nor the text shows the cause.
type concealedError struct{ cause error }

func (*concealedError) Error() string {
	return "an earlier error has ended the transaction of the request; return this error, and do not repeat the statement"
}

func (e *concealedError) Is(target error) bool { return errors.Is(e.cause, target) }

// maxOpenRefusals is the number of refusals in a run that show their first error.
const maxOpenRefusals = 100

// refusal returns the error for the handler if err prevents a statement.
//
// A handler may repeat a statement for as long as it gets a certain error, and each refusal would look like that error.
// So the cause is concealed after many refusals. A conflict is concealed at once: its loops often pause, and the whole
// work runs again, whatever the handler returns.
func (t *Tx) refusal(err error) error {
	count := t.errors.refusals.Add(1)
	if count > maxOpenRefusals || t.pool.Dialect.IsTransient(err) {
		return &concealedError{err}
	}
	return err
}
