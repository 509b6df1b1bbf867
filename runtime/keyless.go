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
	isCommit := x.state.iceberg.isTableCommit() && x.state.entry != nil
	isMutation := op.Idempotent || g.exclusive != nil && !isRead
	if !isCommit && (g.store == nil || !isMutation || g.cfg.isReadOnly(op)) {
		if x.state.body != nil { // Config.Authorize has read it
			x.r = x.requestWithContext(ctx)
		}
		return x.handler(x.w, x.r)
	}
	if !isCommit && !op.Idempotent && !x.state.wrapped && !x.state.bodyRead && x.r.Body != nil {
		x.handler = withRepeatableBody(x.handler, x.r.Body, x.state.maxBody)
	} else if _, err := x.state.readBody(x.r); err != nil {
		return err
	}
	if op.Idempotent && g.store != nil {
		var cancel context.CancelFunc
		ctx, cancel = x.detachedContext(g.cfg.ExecutionTimeout)
		defer cancel()
	}
	run := x.runInTransaction
	if g.exclusive == nil || ctx.Value(transactionKey{}) != nil {
		if !isCommit {
			return x.runUnbuffered(ctx)
		}
		run = func(ctx context.Context) *attempt { return x.runHandler(ctx, x.handler) }
	}
	if !isCommit {
		return x.sendResponse(run(ctx))
	}
	x.state.commit = newCommitID(x.r, x.state.body)
	finish := g.commits.start(x.state.commit)
	a := run(ctx)
	finish(commitHistory{mayBeApplied: a.succeeded || a.classify(true) == resultUnknown, succeeded: a.succeeded && !a.isSilent})
	return x.sendResponse(x.correctCommit(a, false))
}

// runUnbuffered lets the handler write to the client, so that it can stream.
func (x *exchange) runUnbuffered(ctx context.Context) error {
	w := &responseWriter{ResponseWriter: x.w}
	if err := x.handler(lateWriter{w, ctx, x.state}, x.requestWithContext(ctx)); err != nil || w.started {
		return err
	}
	return x.misleadingResponse(ctx, 0)
}

// lateWriter sends a 200 after the end of ctx only if a body follows; see mayBeSilence.
type lateWriter struct {
	*responseWriter
	ctx   context.Context
	state *requestState
}

func (w lateWriter) WriteHeader(status int) {
	if w.ctx.Err() == nil || !w.state.mayBeSilence(status) {
		w.responseWriter.WriteHeader(status)
	}
}

// runInTransaction runs the handler in a transaction, and returns the response to send.
func (x *exchange) runInTransaction(ctx context.Context) *attempt {
	var a *attempt
	start := time.Now()
	err := storeFailure(x.g.exclusive.RunInTransaction(ctx, func(ctx context.Context) error {
		x.logUnsentError(a)
		a = x.runHandler(markTransaction(ctx), x.handler)
		if a.succeeded {
			return nil
		}
		return a.rollbackError()
	}))
	if observer := x.g.cfg.Observer; observer != nil {
		observer.ObserveStore(ctx, CallTransact, time.Since(start), err)
	}
	if err != nil {
		x.logUnsentError(a)
		return x.failedAttempt(ctx, transactionError(err))
	}
	return a
}

type transactionKey struct{}

// markTransaction marks a context that has a transaction. If a handler calls another route with it
// and without a key, that route joins the transaction.
func markTransaction(ctx context.Context) context.Context {
	return context.WithValue(ctx, transactionKey{}, true)
}
