//go:build interop

package production

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/onceberg/onceberg/internal/testkit"
)

// eventTimeout bounds the wait for a request to trigger a fault.
const eventTimeout = 10 * time.Minute

// shift is a period during which the engines work in the background while the test goroutine
// injects events.
type shift struct {
	day *day
	// ctx is canceled with the error of the first failed statement.
	ctx     context.Context
	workers *errgroup.Group
}

func (d *day) newShift() *shift {
	workers, ctx := errgroup.WithContext(d.t.Context())
	return &shift{day: d, ctx: ctx, workers: workers}
}

// onEachEngine runs work on all engines concurrently.
func (d *day) onEachEngine(work func(*engine) error) {
	var workers errgroup.Group
	for _, e := range d.engines {
		workers.Go(func() error { return work(e) })
	}
	d.must(workers.Wait())
}

// workDuring has each engine repeat its round of statements, at least once, until events returns.
func (d *day) workDuring(events func(*shift)) {
	s := d.newShift()
	var isOver atomic.Bool
	for _, e := range d.engines {
		s.workers.Go(func() error {
			for {
				err := e.runRound(s.ctx, d.history)
				if err != nil || isOver.Load() {
					return err
				}
			}
		})
	}
	events(s)
	isOver.Store(true)
	d.must(s.workers.Wait())
}

// waitFor polls until condition is true, failing the test if a statement fails in the meantime.
func (s *shift) waitFor(event string, condition func() bool) {
	ctx, cancel := context.WithTimeoutCause(s.ctx, eventTimeout, fmt.Errorf("gave up waiting for %s", event))
	defer cancel()
	if testkit.Poll(ctx, condition) != nil {
		s.day.must(context.Cause(ctx))
	}
}

// trigger is a point at which the test can hold the next request.
type trigger struct{ next atomic.Pointer[hold] }

// hold pauses one request at a trigger.
type hold struct {
	hasRequest atomic.Bool
	// node is the node that handled the request. It is set only for afterCommit.
	node     *node
	released <-chan struct{}
	release  context.CancelFunc
}

// arm holds the next request that reaches a trigger, until it is released or the shift ends.
func (s *shift) arm(at *trigger) *hold {
	ctx, release := context.WithCancel(s.ctx)
	h := &hold{released: ctx.Done(), release: release}
	at.next.Store(h)
	return h
}

// holdNext waits until a request is held at a trigger. The caller must release it.
func (s *shift) holdNext(at *trigger, request string) *hold {
	h := s.arm(at)
	s.waitFor(request, h.hasRequest.Load)
	return h
}

// pass blocks the calling request while the test holds it, and reports whether it was held.
func (t *trigger) pass(handledBy *node) bool {
	h := t.next.Swap(nil)
	if h == nil {
		return false
	}
	h.node = handledBy
	h.hasRequest.Store(true)
	<-h.released
	return true
}
