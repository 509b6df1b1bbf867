package runtime

import (
	"slices"

	"github.com/onceberg/onceberg/internal/wait"
)

// This file has the second half of a request, which runs when the middlewares have returned to the outer layer.

// handOffToOuterLayer leaves the exchange with the outer layer if work is left. pendingResponse.end then calls finish.
func (x *exchange) handOffToOuterLayer() {
	if !x.progress.endsInFinish() {
		return
	}
	isAccepted := x.progress.response.accept(x)
	if !isAccepted {
		x.finishInBackground()
	}
}

// finishInBackground is for a request to which a timeout middleware has already responded. The work cannot run
// at once, because the other middlewares end their transaction only after the inner layer has returned.
func (x *exchange) finishInBackground() {
	isCounted := x.g.work.Start()
	go func() {
		if isCounted {
			defer x.g.work.End()
		}
		_ = wait.For(x.g.work.Context(), commitDelay) // the key must be freed also if the guard is closed
		x.finish(nil)
	}()
}

// finish does the work that has waited for the middlewares: usually it settles the attempt and finalizes the key. From now on, the
// exchange writes to a replacement of the server's response, and its subrequests enter the server like new requests.
// result is nil if a timeout middleware has responded first.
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
	case isInBackground && isAbort(err): // no connection is left to close, and the panic would end the process
	default:
		x.sendError(err)
	}

	if replacement.status == 0 {
		return nextStep{pass: pass}
	}
	return nextStep{pass: pass, replacement: replacement}
}

// runRemainingWork settles the pending attempt, or prepares the next pass. A panic becomes an error.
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
