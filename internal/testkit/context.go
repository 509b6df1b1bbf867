package testkit

import "context"

// OnWait returns a context that calls signal whenever its Done method is called. A test can use it
// to learn, without a timer, that a call has reached the point where it may block.
func OnWait(ctx context.Context, signal func()) context.Context { return signalingContext{ctx, signal} }

type signalingContext struct {
	context.Context
	signal func()
}

// Done implements context.Context.
func (c signalingContext) Done() <-chan struct{} {
	c.signal()
	return c.Context.Done()
}
