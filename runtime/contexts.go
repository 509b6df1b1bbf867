package runtime

import (
	"context"
	"time"

	"github.com/onceberg/onceberg/internal/wait"
)

// This file has the contexts of a request, which decide what continues after the client has disconnected.

// detachedContext returns a context with the values of the request. It continues when the client
// disconnects, because the client will retry and expect the outcome.
func (x *exchange) detachedContext(timeout time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(x.r.Context()), timeout)
}

// executionContext returns the context in which the handler of a mutation runs.
// Like that of detachedContext, it continues when the client disconnects.
//
// The handlers of an existing server were written without a deadline, and a purge may need minutes. So unless the
// application has set Config.ExecutionTimeout, their time begins to count only when the client has disconnected.
//
// Without a key, such a handler keeps its own context in two-phase mode. No retry can ask for its result, and the
// server may rely on the disconnect to roll back a change whose client has given up and deleted its files.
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

// withRequestDeadline gives the context of a handler the deadline of the request, which executionContext has
// removed. Otherwise a stuck handler would keep its locks after a timeout middleware has responded. The
// store's context does not get this deadline, because the key must stay reserved while the handler runs.
func (x *exchange) withRequestDeadline(ctx context.Context) context.Context {
	if deadline, ok := x.r.Context().Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline)
		_ = cancel // the context ends with its parent; a function for a rollback may use it after the handler
	}
	return ctx
}

// withLifetime is a context with the values of another one.
type withLifetime struct {
	context.Context
	values context.Context
}

func (c withLifetime) Value(key any) any { return c.values.Value(key) }
