package matrix

import (
	"context"
	"slices"
	"sync"
	"time"
)

// requestIDHeader has the number of a request at the gateway. The guard copies it into its reads, like other headers.
const requestIDHeader = "X-Request-Id"

// briefWait is how long the guard lets a read wait in the middlewares.
const briefWait = 2 * time.Second

// pool has the connections of a node to the catalog's database.
type pool struct {
	slots   chan struct{}
	mu      sync.Mutex
	holders []string // the IDs of the requests that have a connection
}

func newPool(size int) *pool { return &pool{slots: make(chan struct{}, size)} }

// acquire waits for a connection, and returns the function that releases it. It returns nil if ctx ends first.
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

// hasEnded reports whether a context has ended. Timers of the same instant fire in a random order, so it also looks at the clock.
func hasEnded(ctx context.Context) bool {
	deadline, hasDeadline := ctx.Deadline()
	return ctx.Err() != nil || hasDeadline && !time.Now().Before(deadline)
}

// wait takes a slot of a full pool, and records whether the request has waited for its own connection.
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
	// A connection whose context has just ended returns at the same instant, so each check comes a moment later.
	brief, long := noteOwnWait(time.Microsecond, briefSelfWait), noteOwnWait(briefWait+time.Microsecond, selfWait)
	select {
	case p.slots <- struct{}{}:
		hasSlot = true
	case <-ctx.Done():
	}
	brief.Stop()
	long.Stop()
	// The request that has released the connection continues first. At the same instant, their order would be random.
	sleep(time.Microsecond)
	if hasSlot && hasEnded(ctx) {
		<-p.slots
		return false
	}
	return hasSlot
}
