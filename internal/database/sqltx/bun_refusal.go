package sqltx

import "context"

// refusedContext is a cancelled context with another error. A hook cannot return an error, but database/sql
// returns the error of such a context instead of sending the statement.
type refusedContext struct {
	context.Context
	err error
}

// refuse returns a context whose statement fails with err. If err is nil, it returns ctx.
func refuse(ctx context.Context, err error) context.Context {
	if err == nil {
		return ctx
	}
	ctx, cancel := context.WithCancel(ctx)
	cancel()
	return refusedContext{ctx, err}
}

// Err implements context.Context.
func (c refusedContext) Err() error { return c.err }
