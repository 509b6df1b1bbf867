package sqltx

import (
	"context"
	"sync/atomic"
)

// refusedContext makes a statement fail with err. A hook cannot return an error, but database/sql
// returns the error of a canceled context instead of sending the statement.
type refusedContext struct {
	context.Context
	err error
	// isLifted is set once the statement has failed, because the application's AfterQuery hooks get
	// this context too, and may run statements with it.
	isLifted atomic.Bool
}

// refuse returns a context whose statement fails with err. If err is nil, it returns ctx.
func refuse(ctx context.Context, err error) context.Context {
	if err == nil {
		return ctx
	}
	return &refusedContext{Context: ctx, err: err}
}

// liftRefusal makes ctx usable again, and reports whether its statement was rejected.
func liftRefusal(ctx context.Context) bool {
	refused, ok := ctx.(*refusedContext)
	return ok && !refused.isLifted.Swap(true)
}

// Done implements context.Context.
func (c *refusedContext) Done() <-chan struct{} {
	if c.isLifted.Load() {
		return c.Context.Done()
	}
	done := make(chan struct{})
	close(done)
	return done
}

// Err implements context.Context.
func (c *refusedContext) Err() error {
	if c.isLifted.Load() {
		return c.Context.Err()
	}
	return c.err
}
