package sqltx

import (
	"context"
	"time"

	"github.com/uptrace/bun"
)

// turnKey is the key of the statement that has the turn, in the context of that statement.
type turnKey struct{ hook *bunHook }

// maxTurnWait limits the wait for the turn, because bun calls no AfterQuery after a panic in a model.
// A statement without the turn still runs. Only its error may then lack the first error.
const maxTurnWait = 5 * time.Second

// awaitTurn waits until no other statement runs, and returns the context for the statement.
func (h *bunHook) awaitTurn(ctx context.Context, event *bun.QueryEvent) context.Context {
	if ctx.Value(turnKey{h}) != nil { // a hook of a model runs this statement during another one
		return ctx
	}
	if h.isTurnLost.Load() {
		return ctx
	}
	select {
	case h.turn <- struct{}{}:
		return context.WithValue(ctx, turnKey{h}, event)
	case <-ctx.Done():
	case <-time.After(maxTurnWait):
		h.isTurnLost.Store(true)
	}
	return ctx
}

func (h *bunHook) endTurn(ctx context.Context, event *bun.QueryEvent) {
	if ctx.Value(turnKey{h}) == event {
		<-h.turn
	}
}
