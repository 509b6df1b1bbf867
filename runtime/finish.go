package runtime

import (
	"slices"

	"github.com/onceberg/onceberg/internal/wait"
)

// handOffToOuterLayer passes the exchange to the outer layer if it has work left.
// pendingResponse.end calls finish later.
func (x *exchange) handOffToOuterLayer() {
	if !x.progress.endsInFinish() {
		return
	}
	isAccepted := x.progress.response.accept(x)
	if !isAccepted {
		x.finishInBackground()
	}
}

// finishInBackground finishes an exchange after timeout middleware has already responded. It can't
// do so synchronously, because other middleware ends its transaction only after the inner layer
// returns.
func (x *exchange) finishInBackground() {
	isCounted := x.g.work.Start()
	go func() {
		if isCounted {
			defer x.g.work.End()
		}
		// Ignore the error: the key must be freed even if the guard is closed.
		_ = wait.For(x.g.work.Context(), commitDelay)
		x.finish(nil)
	}()
}

// finish is the second half of a request, which runs once all middleware has returned. It usually
// settles the attempt and finalizes the key. From here on, the exchange writes to a replacement for
// the server's response, and its subrequests enter the server like new requests. result is nil if
// timeout middleware responded first.
func (x *exchange) finish(result *middlewareResult) nextStep {
	for _, cleanup := range slices.Backward(x.progress.cleanups) {
		defer cleanup()
	}
	isInBackground := result == nil
	lifetime := x.progress.response.lifetime
	if isInBackground {
		lifetime = x.g.work.Context()
	}
	replacement := &attempt{header: x.progress.response.header.Clone()}
	x.leaveMiddleware(lifetime, replacement)

	pass, err := x.runRemainingWork(result)
	switch {
	case err == nil:
	// There is no connection left to close, and the panic would crash the process.
	case isInBackground && isAbort(err):
	default:
		x.sendError(err)
	}

	if replacement.status == 0 {
		return nextStep{pass: pass}
	}
	return nextStep{pass: pass, replacement: replacement}
}

// runRemainingWork settles the pending attempt or prepares the next pass. It converts a panic to an
// error.
func (x *exchange) runRemainingWork(result *middlewareResult) (pass *nextPass, err error) {
	defer func() {
		if value := recover(); value != nil {
			err = newPanicError(value)
		}
	}()
	if x.sender.IsPostponed() {
		return x.prepareNextPass(result), nil
	}
	return nil, x.pending.settle(result)
}
