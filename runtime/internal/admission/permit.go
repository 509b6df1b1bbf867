package admission

import (
	"context"
	"io"
	"sync"
	"time"
)

// AwaitPermit waits until the request may use the store. It returns false if the client has left.
func (c *Caller) AwaitPermit() (ok bool) {
	ctx := c.Request.Context()
	switch {
	case !isWithin(&c.Recent.lastRejection, permitsNeededFor), c.IsAccepted():
		c.permit = nil
		return true
	case c.isRejected():
		c.permit, ok = takePermit(ctx, c.Recent.rejectedLock, c.Recent.unknownLock)
	default:
		c.permit, ok = takePermit(ctx, c.Recent.unknownLock)
	}
	return ok
}

// ReleasePermit lets the next caller begin. If the server has refused this caller, the next one must wait for a pause first.
func (c *Caller) ReleasePermit() {
	if c.permit != nil && c.isRejected() {
		c.permit.releaseAfterPause()
	} else {
		c.permit.release()
	}
}

// EnterHandler shortens the permit, because the authentication and the handler may be slow. It returns the body for
// the handler. The first call of Read on that body ends the permit.
func (c *Caller) EnterHandler(body io.Reader) *Body {
	c.permit.endAfter(maxPermitInHandler)
	return &Body{Reader: body, permit: c.permit}
}

// LeaveHandler gives the permit its usual time again.
func (c *Caller) LeaveHandler() { c.permit.endAfter(maxPermitTime) }

// AwaitRefusedPermit waits until a request that the server has just refused may use the store, or until ctx ends.
func (c *Callers) AwaitRefusedPermit(ctx context.Context) (release func()) {
	held, _ := takePermit(ctx, c.rejectedLock)
	return held.releaseAfterPause
}

// permit lets a request use the store before the server has accepted its caller. Other such requests wait
// until the permit ends. A request that need not wait has a nil permit, whose methods do nothing.
type permit struct {
	end   func()
	timer *time.Timer
	start time.Time
}

const (
	// permitsNeededFor is how long unknown callers need a permit after a refusal. A server that authenticates before
	// the guard has no such refusals, so its requests never wait.
	permitsNeededFor = time.Minute
	// After maxPermitTime the next caller may begin, even if a slow store or client still delays this one.
	maxPermitTime = time.Second
	// maxPermitInHandler is how long a permit lasts while the authentication and the handler run, which may be slow.
	maxPermitInHandler = 20 * time.Millisecond
	// rejectedPauseFactor is how long nobody gets a permit after a refused caller, as a multiple of the time that this
	// caller has used. With 4, refused callers get at most a fifth of the store's time.
	rejectedPauseFactor = 4
)

// takePermit waits for the locks in their order. It returns false if ctx ends first.
func takePermit(ctx context.Context, locks ...chan struct{}) (_ *permit, ok bool) {
	taken := 0
	end := sync.OnceFunc(func() {
		for _, lock := range locks[:taken] {
			<-lock
		}
	})
	for _, lock := range locks {
		select {
		case lock <- struct{}{}:
			taken++
		case <-ctx.Done():
			end()
			return nil, false
		}
	}
	return &permit{end: end, start: time.Now(), timer: time.AfterFunc(maxPermitTime, end)}, true
}

// endAfter changes how long the permit may still last.
func (p *permit) endAfter(d time.Duration) {
	if p != nil {
		p.timer.Reset(d)
	}
}

// releaseAfterPause ends the permit of a refused caller after a pause, so that the store is free most of the time.
func (p *permit) releaseAfterPause() {
	if p != nil {
		p.timer.Reset(min(rejectedPauseFactor*time.Since(p.start), maxPermitTime))
	}
}

func (p *permit) release() {
	if p != nil {
		p.timer.Stop()
		p.end()
	}
}
