package runtime

import (
	"context"
	"time"

	"github.com/onceberg/onceberg/internal/wait"
)

// detachedContext returns a context with the request's values that isn't canceled when the client
// disconnects, because the client will retry and expect to find the outcome.
func (x *exchange) detachedContext(timeout time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(x.r.Context()), timeout)
}

// executionContext returns the context for a mutation's handler. Like detachedContext, it normally
// survives a disconnect.
//
// An existing server's handlers were written without a deadline, and a purge can take minutes.
// Unless the application has set Config.ExecutionTimeout, their timeout therefore starts only when
// the client disconnects.
//
// In two-phase mode, such a handler keeps its original context for keyless requests. No retry can
// ask for the result, and the server may rely on cancellation to roll back a change whose client
// has given up and deleted its files.
func (x *exchange) executionContext() (context.Context, context.CancelFunc) {
	timeout := x.g.cfg.ExecutionTimeout
	wrapsServer := x.state.position.WrapsServer()
	keepsContext := wrapsServer && x.keyed == nil && x.g.transactional == nil
	switch {
	case keepsContext && x.g.hasExplicitTimeout:
		return context.WithTimeout(x.r.Context(), timeout)
	case keepsContext:
		return x.r.Context(), func() {}
	case x.g.hasExplicitTimeout || !wrapsServer:
		return x.detachedContext(timeout)
	}

	ctx, cancel := context.WithCancelCause(context.WithoutCancel(x.r.Context()))
	stop := context.AfterFunc(x.r.Context(), func() {
		if wait.For(ctx, timeout) == nil {
			cancel(context.DeadlineExceeded)
		}
	})
	return ctx, func() {
		stop()
		cancel(nil)
	}
}

// withRequestDeadline restores the request's deadline, which executionContext drops. Without it, a
// stuck handler would keep its locks after timeout middleware has responded. The store's context
// doesn't get this deadline, because the key must stay reserved while the handler runs.
func (x *exchange) withRequestDeadline(ctx context.Context) context.Context {
	if deadline, ok := x.r.Context().Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline)
		// The context ends with its parent. A rollback callback may still use it after the handler
		// returns.
		_ = cancel
	}
	return ctx
}

// withLifetime takes its deadline and cancellation from one context and its values from another.
type withLifetime struct {
	context.Context
	values context.Context
}

func (c withLifetime) Value(key any) any { return c.values.Value(key) }
