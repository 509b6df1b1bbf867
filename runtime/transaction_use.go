package runtime

import (
	"context"
	"errors"
	"net/http"
	"os"
	"sync"
	"weak"

	"github.com/onceberg/onceberg/internal/rollback"
)

// reportedUnused has a guardOperation for each error that reportUnusedTransaction has logged.
var reportedUnused sync.Map

type guardOperation struct {
	guard weak.Pointer[Guard]
	id    string
}

// reportUnusedTransaction logs an error if a mutation has succeeded without the transaction in ctx. Its handler probably
// writes on its own pool. After a failure, the guard would assume a rollback, and let the retry repeat the change.
func (x *exchange) reportUnusedTransaction(ctx context.Context, a *attempt) {
	if !a.succeeded || a.isForeign || !rollback.IsUnused(ctx) {
		return
	}
	if !x.mustRunOnce() {
		return
	}
	if _, isReported := reportedUnused.LoadOrStore(guardOperation{weak.Make(x.g), x.state.op.ID}, true); isReported {
		return
	}
	x.log().Error("a mutation has succeeded without using its transaction, so a retry can apply its change twice; " +
		"pass the request's context to each statement, and run it on bunstore.DB(ctx, db) for bun, " +
		"on bunstore.Join(pool) for database/sql and GORM, or on pgxtx.Join(pool) for pgx; " +
		"if the operation changes nothing, add it to Config.ReadOnly (logged once for each operation)")
}

// mustRunOnce reports whether the operation accepts a key, and the request is expected to change data.
func (x *exchange) mustRunOnce() bool {
	op := x.state.op
	if op.Rule != nil && op.Rule.Effect == "none" {
		return false
	}
	if r, ok := x.recovery.(interface{ isHarmless() bool }); ok && r.isHarmless() {
		return false
	}
	return op.Idempotent
}

// hasFailedAtDeadline reports whether a deadline has caused a server error that does not ask the client to retry.
// Drivers report a deadline in many ways, for example as a closed connection, so the end of the context counts too.
func (a *attempt) hasFailedAtDeadline() bool {
	cause := a.state.cause
	if a.status < http.StatusInternalServerError || a.asksForRetry() {
		return false
	}
	if _, isPanic := errors.AsType[*panicError](cause); isPanic {
		return false
	}
	if _, isChosen := errors.AsType[*Error](cause); isChosen && a.rule != ruleTimeout {
		return false // the handler has chosen this response
	}
	return a.timedOut || errors.Is(cause, context.DeadlineExceeded) || errors.Is(cause, os.ErrDeadlineExceeded)
}
