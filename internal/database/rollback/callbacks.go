package rollback

import "sync"

// CallbacksKey is the context key for a request's *Callbacks.
type CallbacksKey struct{}

// Callbacks holds OnCommit's functions while a handler runs without the guard's transaction. The
// handler may have begun its own, which the guard can't see.
type Callbacks struct {
	mu        sync.Mutex
	isHolding bool
	held      []func()
}

// Hold discards the functions of any earlier run, and makes Add keep new ones. If the handler fails,
// Release is never called, so even functions that are added later don't run.
func (c *Callbacks) Hold() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.isHolding = true
	c.held = nil
}

// Add keeps f, or returns false if the caller should run it now.
func (c *Callbacks) Add(f func()) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isHolding {
		c.held = append(c.held, f)
	}
	return c.isHolding
}

// Release ends Hold, and returns the functions that were added since.
func (c *Callbacks) Release() []func() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.isHolding = false
	return c.held
}
