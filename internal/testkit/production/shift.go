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

// eventTimeout ends a test in which a fault finds no request.
const eventTimeout = 10 * time.Minute

// shift is a period in which engines work in the background, while the test's goroutine causes events.
type shift struct {
	day *day
	// ctx ends with the error of the first statement that fails.
	ctx     context.Context
	workers *errgroup.Group
}

func (d *day) newShift() *shift {
	workers, ctx := errgroup.WithContext(d.t.Context())
	return &shift{day: d, ctx: ctx, workers: workers}
}

// onEachEngine runs a function on all engines at the same time.
func (d *day) onEachEngine(work func(*engine) error) {
	var workers errgroup.Group
	for _, e := range d.engines {
		workers.Go(func() error { return work(e) })
	}
	d.must(workers.Wait())
}

// workDuring lets each engine repeat its round of statements until events has returned. Each engine runs at least one round.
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

// waitFor waits until a condition is true. It ends the test if a statement fails meanwhile.
func (s *shift) waitFor(event string, condition func() bool) {
	ctx, cancel := context.WithTimeoutCause(s.ctx, eventTimeout, fmt.Errorf("gave up waiting for %s", event))
	defer cancel()
	if testkit.Poll(ctx, condition) != nil {
		s.day.must(context.Cause(ctx))
	}
}

// trigger is a place at which the test can hold the next request.
type trigger struct{ next atomic.Pointer[hold] }

// hold stops one request at a trigger.
type hold struct {
	hasRequest atomic.Bool
	// node has handled the request. Only the trigger afterCommit sets it.
	node     *node
	released <-chan struct{}
	release  context.CancelFunc
}

// arm plans to hold the next request at a trigger. The end of the shift releases the request too.
func (s *shift) arm(at *trigger) *hold {
	ctx, release := context.WithCancel(s.ctx)
	h := &hold{released: ctx.Done(), release: release}
	at.next.Store(h)
	return h
}

// holdNext waits for the next request at a trigger. The caller must release it.
func (s *shift) holdNext(at *trigger, request string) *hold {
	h := s.arm(at)
	s.waitFor(request, h.hasRequest.Load)
	return h
}

// pass blocks while the test holds the calling request, and reports whether the test has held it.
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
