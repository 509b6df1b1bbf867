package runtime

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
)

// workGroup tracks keyed requests and background goroutines, so that Guard.Close can wait for them.
type workGroup struct {
	mu       sync.Mutex
	closed   bool
	closing  chan struct{}  // closed when Close is called
	running  sync.WaitGroup // keyed requests and background work
	inFlight atomic.Int64   // the size of running

	backgroundContext context.Context
	stopBackground    context.CancelFunc
}

func newWorkGroup() *workGroup {
	w := &workGroup{closing: make(chan struct{})}
	w.backgroundContext, w.stopBackground = context.WithCancel(context.Background())
	return w
}

// Start registers a request or background task that Close must wait for, or returns false if the
// guard is closed. After a successful Start, the caller must call End.
func (w *workGroup) Start() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed {
		return false
	}
	w.running.Add(1)
	w.inFlight.Add(1)
	return true
}

// End marks the work registered by Start as finished.
func (w *workGroup) End() {
	w.inFlight.Add(-1)
	w.running.Done()
}

// Go runs work in a goroutine. Only a running request may call it, which guarantees that Close is
// still waiting.
func (w *workGroup) Go(work func()) {
	w.running.Add(1)
	w.inFlight.Add(1)
	go func() {
		defer w.End()
		work()
	}()
}

// Context returns a context that is canceled when Close stops the background work.
func (w *workGroup) Context() context.Context { return w.backgroundContext }

func (w *workGroup) close(ctx context.Context) error {
	w.mu.Lock()
	if !w.closed {
		w.closed = true
		close(w.closing)
	}
	w.mu.Unlock()
	defer w.stopBackground()
	finished := make(chan struct{})
	go func() { // exits when the last handler does
		w.running.Wait()
		close(finished)
	}()
	select {
	case <-finished:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("close the guard: %w", ctx.Err())
	}
}
