package runtime

import (
	"context"
	"net/http"
	"time"
)

// runWithoutKey runs the handler of a request without a record. A mutation gets the same body,
// context and transaction as with a key.
func (x *exchange) runWithoutKey() error {
	g, op, ctx := x.g, x.state.op, x.r.Context()
	isRead := isOneOf(x.r.Method, http.MethodGet, http.MethodHead, http.MethodOptions)
	isMutation := op.Idempotent || g.exclusive != nil && !isRead
	if g.store == nil || !isMutation || g.cfg.isReadOnly(op) {
		if x.state.body != nil { // Config.Authorize has read it
			x.r = x.requestWithContext(ctx)
		}
		return x.handler(x.w, x.r)
	}
	if !op.Idempotent && !x.state.wrapped && !x.state.bodyRead && x.r.Body != nil {
		x.handler = withRepeatableBody(x.handler, x.r.Body, x.state.maxBody)
	} else if _, err := x.state.readBody(x.r); err != nil {
		return err
	}
	if op.Idempotent {
		var cancel context.CancelFunc
		ctx, cancel = x.detachedContext(g.cfg.ExecutionTimeout)
		defer cancel()
	}
	if g.exclusive == nil || ctx.Value(transactionKey{}) != nil {
		return x.handler(x.w, x.requestWithContext(ctx))
	}
	return x.runInTransaction(ctx)
}

// runInTransaction runs the handler in a transaction, and sends its response after the commit.
func (x *exchange) runInTransaction(ctx context.Context) error {
	var a *attempt
	start := time.Now()
	err := storeFailure(x.g.exclusive.RunInTransaction(ctx, func(ctx context.Context) error {
		x.logUnsentError(a)
		a = x.runHandler(markTransaction(ctx), x.handler)
		// With a key, a redirect is not final and is rolled back.
		if isSuccess(a.status) || !x.state.op.Idempotent && a.status < http.StatusBadRequest {
			return nil
		}
		return a.rollbackError()
	}))
	if observer := x.g.cfg.Observer; observer != nil {
		observer.ObserveStore(ctx, CallTransact, time.Since(start), err)
	}
	if err != nil {
		x.logUnsentError(a)
		return transactionError(err)
	}
	return x.sendResponse(a)
}

type transactionKey struct{}

// markTransaction marks a context that has a transaction. If a handler calls another route with it
// and without a key, that route joins the transaction.
func markTransaction(ctx context.Context) context.Context {
	return context.WithValue(ctx, transactionKey{}, true)
}
