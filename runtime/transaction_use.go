package runtime

import (
	"context"
	"errors"
	"net/http"
	"os"

	"github.com/onceberg/onceberg/internal/database/rollback"
)

// reportUnusedTransaction logs an error if a mutation succeeded without using the transaction in
// ctx. Its handler probably writes through its own pool, so after a failure the guard would wrongly
// assume a rollback and let the retry repeat the change.
func (x *exchange) reportUnusedTransaction(ctx context.Context, a *attempt) {
	if !rollback.IsUnused(ctx) {
		x.g.usingTransaction.LoadOrStore(x.state.op, true)
		return
	}
	if !a.succeeded || a.isForeign() || !x.mustRunOnce() {
		return
	}
	if _, isReported := x.g.reportedUnused.LoadOrStore(x.state.op.ID, true); isReported {
		return
	}
	x.log().Error("a mutation has succeeded without using its transaction, so a retry can apply its change twice; " +
		"pass the request's context to each statement, and run it on bunstore.DB(ctx, db), bunstore.Tx(ctx) or pgxtx.DB(ctx, pool), " +
		"or for code that holds a pool, on bunstore.Join(pool) or pgxtx.Join(pool); " +
		"if the operation changes nothing, add it to Config.ReadOnly (logged once for each operation)")
}

// mayBypassTransaction reports whether the handler may have written through its own pool, in which
// case a rollback proves nothing. A deadline can stop a handler before its first statement, so the
// handler is also trusted if an earlier request for the operation used its transaction and none has
// succeeded without it.
func (x *exchange) mayBypassTransaction(ctx context.Context) bool {
	if !rollback.IsUnused(ctx) {
		return false
	}
	_, hasUsed := x.g.usingTransaction.Load(x.state.op)
	_, hasBypassed := x.g.reportedUnused.Load(x.state.op.ID)
	return hasBypassed || !hasUsed
}

// mustRunOnce reports whether the operation accepts a key and the request is expected to change
// data.
func (x *exchange) mustRunOnce() bool {
	op := x.state.op
	if op.Rule != nil && op.Rule.Effect == "none" {
		return false
	}
	return op.Idempotent && !x.recovery().IsHarmless()
}

// hasFailedAtDeadline reports whether a deadline caused a 500, or a 503 that doesn't ask for a
// retry. Drivers report deadlines in many ways, for example as a closed connection, so a done
// context also counts.
func (a *attempt) hasFailedAtDeadline() bool {
	cause := a.state.cause
	if !isOneOf(a.status, http.StatusInternalServerError, http.StatusServiceUnavailable) || a.asksForRetry() {
		return false
	}
	if _, isPanic := errors.AsType[*panicError](cause); isPanic {
		return false
	}
	if own, ok := errors.AsType[*Error](cause); ok && own.Type != "" && a.reason != "timeout" {
		return false // the handler chose it, perhaps for an unknown outcome in another system
	}
	return a.timedOut || errors.Is(cause, context.DeadlineExceeded) || errors.Is(cause, os.ErrDeadlineExceeded)
}

type transactionKey struct{}

// markTransaction marks ctx as carrying a transaction. If a handler uses it to call another route
// without a key, that route joins the transaction.
func markTransaction(ctx context.Context) context.Context {
	return context.WithValue(ctx, transactionKey{}, true)
}

func isInTransaction(ctx context.Context) bool { return ctx.Value(transactionKey{}) != nil }
