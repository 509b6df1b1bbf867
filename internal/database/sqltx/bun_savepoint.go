package sqltx

import (
	"context"
	"database/sql"
	"regexp"
	"slices"
	"sync"

	"github.com/uptrace/bun"
)

// bunSavepoint matches the statements with which bun begins and ends a transaction within a bun.Tx.
var bunSavepoint = regexp.MustCompile(`^(` + setSavepoint + `|` + releaseSavepoint + `|` + rollBackToSavepoint + `)(SP_[0-9a-f]{28})$`)

// bunSavepointHook makes the savepoints of bun end once, as transactions do. bun itself sends a statement for each
// call of Commit and Rollback. On PostgreSQL, a deferred Rollback after Commit would then abort the whole transaction.
type bunSavepointHook struct {
	t    *Tx
	mu   sync.Mutex
	open []string
}

// BeforeQuery announces each statement of the handler, and prevents a statement for a savepoint that has ended.
func (h *bunSavepointHook) BeforeQuery(ctx context.Context, event *bun.QueryEvent) context.Context {
	switch event.Query {
	case "BEGIN", "COMMIT", "ROLLBACK": // the Tx itself sends these, and may hold its locks
		return ctx
	}
	h.t.AnnounceStatement()
	match := bunSavepoint.FindStringSubmatch(event.Query)
	if match == nil {
		return ctx
	}
	verb, name := match[1], match[2]
	if verb == setSavepoint {
		// The savepoint of checkIntact must come first, or else it would end together with this one.
		_, _ = h.t.SQL() // after an error, bun's statement fails too
		return ctx
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if slices.Contains(h.open, name) {
		return ctx
	}
	ctx, cancel := context.WithCancel(ctx)
	cancel()
	return txDoneContext{ctx}
}

// AfterQuery notes which savepoints are open.
func (h *bunSavepointHook) AfterQuery(_ context.Context, event *bun.QueryEvent) {
	match := bunSavepoint.FindStringSubmatch(event.Query)
	if match == nil {
		return
	}
	verb, name := match[1], match[2]
	h.mu.Lock()
	defer h.mu.Unlock()
	if verb == setSavepoint && event.Err == nil {
		h.open = append(h.open, name)
		return
	}
	i := slices.Index(h.open, name)
	if i < 0 {
		return
	}
	if verb == releaseSavepoint && event.Err == nil {
		// The release has ended the later savepoints and kept their changes. They stay in the list, so that their
		// rollback reaches the database, and its error prevents the commit.
		h.open = slices.Delete(h.open, i, i+1)
		return
	}
	h.open = h.open[:i]
	if event.Err != nil { // for example, the context of BeginTx has ended; the handler then relies on a rollback
		_ = h.t.rollBackTo(name) // an error makes the transaction fail
	}
}

// txDoneContext is a cancelled context with another error. A hook cannot return an error, but database/sql
// returns the error of such a context instead of sending the statement.
type txDoneContext struct{ context.Context }

// Err implements context.Context.
func (txDoneContext) Err() error { return sql.ErrTxDone }
