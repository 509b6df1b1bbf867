package sqltx

import "sync/atomic"

// concurrency detects statements that overlap. They are safe until a savepoint is rolled back,
// because that undoes the statements of all goroutines.
type concurrency struct {
	issued  atomic.Int64 // numbers statements in call order
	active  atomic.Int32 // statements that are running or waiting for their turn
	wasSeen atomic.Bool
}

// enter counts a statement as active until leave is called, and returns its number. A nested
// statement comes from a model's hook, so it overlaps its parent without being concurrent.
func (c *concurrency) enter(isNested bool) int64 {
	if c.active.Add(1) > 1 && !isNested {
		c.wasSeen.Store(true)
	}
	return c.issued.Add(1)
}

func (c *concurrency) leave() { c.active.Add(-1) }

// warnIfConcurrent warns if any statements overlapped. It is called after each rollback to a
// savepoint.
func (t *Tx) warnIfConcurrent() {
	if t.concurrency.wasSeen.Load() {
		t.warn(concurrentRollback)
	}
}
