package sqltx

import (
	"context"
	"errors"
	"regexp"
	"sync/atomic"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
)

// bunHook gives the statements of bun the steps of Tx.Statement.
type bunHook struct {
	t          *Tx
	savepoints bunSavepoints
	// turn is full while a statement runs. So the error of a statement is noted before the next one is admitted.
	turn chan struct{}
	// isTurnLost is true after a wait of maxTurnWait.
	isTurnLost atomic.Bool
}

func newBunHook(t *Tx) *bunHook {
	return &bunHook{t: t, savepoints: bunSavepoints{t: t}, turn: make(chan struct{}, 1)}
}

// isOwnStatement reports whether the Tx itself sends a statement. It may hold its locks then.
func isOwnStatement(query string) bool {
	return query == "BEGIN" || query == "COMMIT" || query == "ROLLBACK"
}

// BeforeQuery implements bun.QueryHook.
func (h *bunHook) BeforeQuery(ctx context.Context, event *bun.QueryEvent) context.Context {
	if isOwnStatement(event.Query) {
		return refuse(ctx, h.t.failed())
	}
	ctx = h.awaitTurn(ctx, event)
	return refuse(ctx, h.admit(event.Query))
}

func (h *bunHook) admit(query string) error {
	err := h.savepoints.check(query)
	if err == nil {
		err = h.t.BetweenStatements(func() error { return h.t.admit(nil, query) })
	}
	// The first error may belong to another goroutine. If the caller takes it for its own and ignores it, a change is missing.
	if refusal, ok := errors.AsType[*followUpError](err); ok && h.savepoints.mayOverlap(query) {
		h.t.preventCommit(refusal.first)
	}
	return err
}

// startsReadOnly matches the only statement that makes the running transaction of MySQL read-only. No variable shows
// its effect, and the driver would report the next change as a lost connection.
var startsReadOnly = regexp.MustCompile(`(?is)^\s*START\s+TRANSACTION\b.*\bREAD\s+ONLY\b`)

// AfterQuery implements bun.QueryHook.
func (h *bunHook) AfterQuery(ctx context.Context, event *bun.QueryEvent) {
	if isOwnStatement(event.Query) {
		return
	}
	defer h.endTurn(ctx, event)

	if _, isRefused := ctx.(refusedContext); !isRefused {
		_ = h.t.finish(ctx, event.Err) // a hook cannot replace the error
	}
	if h.t.pool.Dialect == sqldialect.MySQL && event.Err == nil && startsReadOnly.MatchString(event.Query) {
		h.t.readOnly.Store(true)
	}
	h.savepoints.note(event.Query, event.Err)
}
