package matrix

import (
	"context"
	"slices"
	"sync"
	"time"
)

// requestIDHeader carries the number that the gateway assigns to a request. The guard copies it
// into its reads, like any other header.
const requestIDHeader = "X-Request-Id"

// briefWait is how long the guard lets a read block in middleware.
const briefWait = 2 * time.Second

// pool models a node's database connection pool.
type pool struct {
	slots   chan struct{}
	mu      sync.Mutex
	holders []string // IDs of the requests that hold a connection
}

func newPool(size int) *pool { return &pool{slots: make(chan struct{}, size)} }

// acquire waits for a connection and returns a function that releases it, or nil if ctx is done
// first.
func (p *pool) acquire(ctx context.Context, w *world, requestID string) (release func()) {
	if hasEnded(ctx) {
		return nil
	}
	select {
	case p.slots <- struct{}{}:
	default:
		if !p.wait(ctx, w, requestID) {
			return nil
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.holders = append(p.holders, requestID)
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		i := slices.Index(p.holders, requestID)
		p.holders = slices.Delete(p.holders, i, i+1)
		<-p.slots
	}
}

// hasEnded reports whether ctx is done. It also checks the clock, because timers that are due at
// the same instant fire in random order.
func hasEnded(ctx context.Context) bool {
	deadline, hasDeadline := ctx.Deadline()
	return ctx.Err() != nil || hasDeadline && !time.Now().Before(deadline)
}

// wait blocks for a slot in a full pool, and records whether the request was waiting for a
// connection that it holds itself.
func (p *pool) wait(ctx context.Context, w *world, requestID string) (hasSlot bool) {
	noteOwnWait := func(after time.Duration, kind harm) *time.Timer {
		return time.AfterFunc(after, func() {
			p.mu.Lock()
			isOwn := slices.Contains(p.holders, requestID)
			p.mu.Unlock()
			if isOwn {
				w.logf("    pool: request %s has waited %v for its own connection", requestID, after)
				w.locked(func() { w.ownWaits |= kind })
			}
		})
	}
	// A connection is returned at the very instant its context expires, so check slightly later.
	brief, long := noteOwnWait(time.Microsecond, briefSelfWait), noteOwnWait(briefWait+time.Microsecond, selfWait)
	select {
	case p.slots <- struct{}{}:
		hasSlot = true
	case <-ctx.Done():
	}
	brief.Stop()
	long.Stop()
	// Let the request that released the connection go first; otherwise the order would be random.
	sleep(time.Microsecond)
	if hasSlot && hasEnded(ctx) {
		<-p.slots
		return false
	}
	return hasSlot
}
