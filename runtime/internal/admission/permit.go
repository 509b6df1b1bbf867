package admission

import (
	"context"
	"io"
	"sync"
	"time"
)

// AwaitPermit blocks until the request may use the store. It returns false if ctx is done first.
func (c *Caller) AwaitPermit(ctx context.Context) (ok bool) {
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

// ReleasePermit lets the next caller proceed, after a pause if the server rejected this one.
func (c *Caller) ReleasePermit() {
	if c.permit != nil && c.isRejected() {
		c.permit.releaseAfterPause()
	} else {
		c.permit.release()
	}
}

// EnterHandler shortens the permit, because authentication and the handler may be slow. It returns
// the body to pass to the handler, whose first Read releases the permit.
func (c *Caller) EnterHandler(body io.Reader) *Body {
	c.permit.endAfter(maxPermitInHandler)
	return &Body{Reader: body, permit: c.permit}
}

// LeaveHandler restores the permit's normal timeout.
func (c *Caller) LeaveHandler() { c.permit.endAfter(maxPermitTime) }

// AwaitRefusedPermit blocks until a request that the server just rejected may use the store. It
// returns false if the request has to wait and ctx is done.
func (c *Callers) AwaitRefusedPermit(ctx context.Context) (release func(), ok bool) {
	if len(c.rejectedLock) == 0 {
		ctx = context.WithoutCancel(ctx)
	}
	held, ok := takePermit(ctx, c.rejectedLock)
	return held.releaseAfterPause, ok
}

// permit lets a request use the store before the server has accepted its caller. Other such
// requests wait until it is released. A request that needs no permit gets nil, whose methods are
// no-ops.
type permit struct {
	end   func()
	timer *time.Timer
	start time.Time
}

const (
	// permitsNeededFor is how long after a rejection unknown callers need a permit. If
	// authentication runs ahead of the guard there are no such rejections, so requests never wait.
	permitsNeededFor = time.Minute
	// After maxPermitTime the next caller may proceed, even if a slow store or client is still
	// delaying this one.
	maxPermitTime = time.Second
	// maxPermitInHandler is how long a permit lasts during authentication and the handler, which
	// may be slow.
	maxPermitInHandler = 20 * time.Millisecond
	// rejectedPauseFactor sets the pause in permits after a rejected caller, as a multiple of the
	// time that it used. At 4, rejected callers get at most a fifth of the store's time.
	rejectedPauseFactor = 4
)

// takePermit acquires the locks in order. It returns false if ctx is done first.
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

// endAfter makes the permit expire d from now.
func (p *permit) endAfter(d time.Duration) {
	if p != nil {
		p.timer.Reset(d)
	}
}

// releaseAfterPause releases a rejected caller's permit after a delay, which keeps the store free
// most of the time.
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
