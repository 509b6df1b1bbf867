package runtime

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"time"

	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/store"
)

// serveWithoutKey authorizes and runs a request that has no idempotency key.
func (x *exchange) serveWithoutKey() error {
	g := x.g
	op := x.state.op
	authorized, err := g.authorize(x.r, x.state)
	if err != nil {
		return x.reject(err)
	}
	x.setRequest(authorized)

	if g.store != nil && g.cfg.requiresKey(op) {
		x.observe(EventInvalidKey)
		return withReason("key-required", Errorf(http.StatusBadRequest, "", "%s is required", op.KeyHeader))
	}
	if done, err := x.checkLargeRequest(); done {
		return err
	}
	return x.runWithoutKey()
}

// runWithoutKey runs the handler without a record. A mutation gets the same body, context and
// transaction as it would with a key.
func (x *exchange) runWithoutKey() error {
	if x.sender.IsPostponed() {
		return waitedTooLongError()
	}
	ctx := x.r.Context()
	isCorrected := x.traits.IsCorrectedWithoutKey
	if !isCorrected && !x.isGuardedMutation() {
		if x.state.body != nil { // Config.Authorize consumed it
			x.setRequest(x.requestWithContext(ctx))
		}
		return x.callUnbuffered(x.w, x.r)
	}

	// If the guard needs no copy of the body, the handler can stream it.
	if x.hasStreamableBody() && !isCorrected {
		x.setHandler(withRepeatableBody(x.handler, x.r.Body, x.state.maxBody))
	} else if _, err := x.state.readBody(x.r); err != nil {
		return withReason("unreadable-request", err)
	}

	if x.state.op.Idempotent && x.g.store != nil {
		var cancel context.CancelFunc
		ctx, cancel = x.executionContext()
		defer cancel()
	}
	if !isCorrected && !x.needsTransaction(ctx) {
		return x.runUnbuffered(x.withRequestDeadline(ctx))
	}
	if x.traits.IsCheckedCommit {
		return x.runKeylessCommit(ctx)
	}
	return x.settleAndSend(ctx, x.runBuffered(ctx), asIs)
}

// hasStreamableBody reports whether the body is unread and bound for a generated handler that
// doesn't accept keys.
func (x *exchange) hasStreamableBody() bool {
	isOwnRouteWithoutKeys := !x.state.op.Idempotent && !x.state.position.WrapsServer()
	hasUnreadBody := !x.state.bodyRead && x.r.Body != nil
	return isOwnRouteWithoutKeys && hasUnreadBody
}

// isGuardedMutation reports whether the request changes data and would get a transaction or
// deadline from the guard if it had a key.
func (x *exchange) isGuardedMutation() bool {
	if x.g.store == nil {
		return false
	}
	isRead := isOneOf(x.r.Method, http.MethodGet, http.MethodHead, http.MethodOptions)
	getsTransaction := x.g.exclusive != nil && !isRead
	if !x.state.op.Idempotent && !getsTransaction {
		return false
	}
	// Config.ReadOnly can list only one package's copy of an operation.
	if outer := wrappingState(x.r); outer != nil && outer.mistakes(x.r, x.state.op) && x.g.cfg.isReadOnly(outer.op) {
		return false
	}
	return !x.g.cfg.isReadOnly(x.state.op)
}

// needsTransaction reports whether the guard must begin a transaction for a keyless mutation.
func (x *exchange) needsTransaction(ctx context.Context) bool {
	return x.g.exclusive != nil && !isInTransaction(ctx)
}

// runBuffered runs the handler of a keyless request and buffers its response.
func (x *exchange) runBuffered(ctx context.Context) *attempt {
	if x.needsTransaction(ctx) {
		if !x.awaitPermit() {
			x.lacksPermit = x.mark != nil
			return x.failedAttempt(ctx, unavailableError("client-disconnected", "The request was not executed", nil))
		}
		defer x.caller.ReleasePermit()
		return x.runInTransaction(ctx)
	}
	if x.mark != nil && x.awaitPermitBriefly() {
		defer x.caller.ReleasePermit()
		x.logMarkError(x.mark.Begin(ctx))
	}
	return x.runHandler(ctx, x.handler)
}

// runUnbuffered lets the handler write directly to the client, so that it can stream.
func (x *exchange) runUnbuffered(ctx context.Context) error {
	w := &lateWriter{ResponseWriter: x.w, ctx: ctx, x: x}
	if err := x.callUnbuffered(w, x.requestWithContext(ctx)); err != nil {
		return err
	}
	if w.started || w.hasPassedError {
		return nil
	}
	return x.misleadingResponse(ctx, 0)
}

// callUnbuffered calls the handler, and then its OnCommit callbacks if it succeeded. w is x.w, or a
// lateWriter around it.
func (x *exchange) callUnbuffered(w http.ResponseWriter, r *http.Request) error {
	x.onCommit.Hold()
	if err := x.handler(w, r); err != nil {
		return err
	}

	late, _ := w.(*lateWriter)
	hasPassedError := late != nil && late.hasPassedError
	hasGivenUp := !x.w.started && r.Context().Err() != nil
	if !hasPassedError && !hasGivenUp {
		x.runCommitCallbacks(x.w.status)
	}
	return nil
}

// lateWriter drops a 200 written after ctx is done, unless a body follows; see mayBeImplicit200.
type lateWriter struct {
	responseWriter
	ctx            context.Context
	x              *exchange
	hasPassedError bool // the router will write the response
}

// PassError implements the hook behind entry.PassError. Without Protect, outer middleware never
// receives a mutation's error.
func (w *lateWriter) PassError() bool {
	w.hasPassedError = w.x.state.position.IsProtected && w.ctx.Err() == nil
	return w.hasPassedError
}

func (w *lateWriter) WriteHeader(status int) {
	if w.ctx.Err() == nil || !w.x.mayBeImplicit200(status) {
		w.responseWriter.WriteHeader(status)
	}
}

// runInTransaction runs the handler in a transaction and returns the response to send.
func (x *exchange) runInTransaction(ctx context.Context) *attempt {
	var a *attempt
	start := time.Now()
	mutation := func(ctx context.Context) error {
		x.logUnsentError(a)
		a = x.failIfAbandoned(ctx, x.runTransactionalHandler(ctx, x.handler))
		if a.succeeded {
			return nil
		}
		return x.rollbackError(ctx, a)
	}
	var err error
	if x.mark == nil {
		err = x.g.exclusive.RunInTransaction(ctx, mutation)
	} else {
		err = x.mark.Transact(ctx, mutation, func() store.Outcome { return x.markOutcome(a) })
	}
	err = storeFailure(err)
	if observer := x.g.cfg.Observer; observer != nil {
		observer.ObserveStore(ctx, CallTransact, time.Since(start), err)
	}
	if err != nil {
		x.logUnsentError(a)
		return x.failedAttempt(ctx, transactionError(err))
	}
	return a
}

// withRepeatableBody lets h stream a body of any size. h can still be rerun after a rollback,
// unless it has read more than limit bytes.
func withRepeatableBody(h Handler, body io.Reader, limit int64) Handler {
	read := &httpmsg.LimitedCopy{Free: limit}
	return func(w http.ResponseWriter, r *http.Request) error {
		if read.Free < 0 {
			return unavailableError("body-not-repeatable",
				"The transaction was rolled back, and the request body is too large to be read again", nil)
		}
		r.Body = io.NopCloser(io.MultiReader(bytes.NewReader(read.Data), io.TeeReader(body, read)))
		return h(w, r)
	}
}
