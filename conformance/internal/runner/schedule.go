package runner

import (
	"context"
	"net/http"
	"net/http/httptrace"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/internal/wait"
)

// schedule decides when each case of a run starts.
type schedule struct {
	*pace
	// othersEnded is closed when only cases with Pauses are left.
	othersEnded chan struct{}
}

// runAll calls run with the index of each case, and waits for all calls.
func (s *schedule) runAll(cases []Case, run func(i int)) {
	start := func(group *sync.WaitGroup, i int) {
		s.cases.enter(false)
		group.Go(func() {
			defer s.cases.leave()
			run(i)
		})
	}
	var pausing, others sync.WaitGroup
	for i, c := range cases {
		if c.Pauses {
			start(&pausing, i)
		}
	}
	for i, c := range cases {
		if c.IsLong {
			start(&others, i)
		}
	}
	// Cases that run alone are postponed, or all later cases would have to wait for the slowest
	// earlier one.
	var postponed []int
	finishEarlier := func() {
		others.Wait()
		for _, i := range postponed {
			start(&others, i)
			others.Wait()
		}
		postponed = nil
	}
	for i, c := range cases {
		if c.AfterOthers {
			finishEarlier()
		}
		if c.Alone {
			postponed = append(postponed, i)
		} else if !c.Pauses && !c.IsLong {
			start(&others, i)
		}
	}
	finishEarlier()
	close(s.othersEnded)
	pausing.Wait()
}

// repeatAfterOverload reruns a case that was inconclusive because the run overloaded the server.
func (s *schedule) repeatAfterOverload(run func(attempt int) Result) (result Result) {
	started := time.Now()
	for attempt := range maxAttempts {
		result = run(attempt)
		isThrottled := result.Status == Inconclusive && slices.Contains(result.Symptoms, Transient)
		if !isThrottled || !s.hasOverloadedSince(started) {
			break
		}
		// Wait until the number of running cases drops to the new limit.
		s.cases.leave()
		s.cases.enter(true)
	}
	return result
}

// Pause yields the case's slot to another case. It returns once least has elapsed and all cases
// without Pauses have finished, or once most has elapsed. It may only be called by a case started
// by Run, from a single goroutine.
func (r *Session) Pause(least, most time.Duration) error {
	if r.loss != nil {
		return r.loss // the case will restart, so waiting is pointless
	}
	s := r.Options.schedule
	r.isUrgent = true
	s.cases.leave()
	defer s.cases.enter(true)

	limit := time.After(most)
	if err := wait.For(r.Ctx, min(least, most)); err != nil {
		return err
	}
	select {
	case <-s.othersEnded:
	case <-limit:
	case <-r.Ctx.Done():
	}
	return context.Cause(r.Ctx)
}

// Width returns how many independent requests the case may send concurrently. It is 1 unless
// latency is high.
func (r *Session) Width() int {
	if r.Options.schedule == nil {
		return 1
	}
	return r.Options.schedule.width()
}

// Each calls f for 0 through n-1, running up to Width calls concurrently. f may call Send, but must
// not set r.Err.
func (r *Session) Each(n int, f func(i int)) {
	var slots gate
	var running sync.WaitGroup
	for i := range n {
		slots.resize(r.Width())
		slots.enter(false)
		running.Go(func() {
			defer slots.leave()
			f(i)
		})
	}
	running.Wait()
}

// waitForSlot blocks until the session may send a request. Requests in a race must overlap, so they
// never wait.
func (r *Session) waitForSlot(o rest.SendOptions) (done func()) {
	if r.holdsSlot || o.IsConcurrent() {
		return func() {}
	}
	return r.Options.schedule.acquireSlot(r.isUrgent)
}

// acquireSlot waits for a free request slot. A nil schedule imposes no limit.
func (s *schedule) acquireSlot(isUrgent bool) (done func()) {
	if s == nil {
		return func() {}
	}
	s.requests.enter(isUrgent)
	return s.requests.leave
}

// sendAndMeasure sends a request and uses the response to adjust the run's pace.
func (r *Session) sendAndMeasure(q rest.Request, o rest.SendOptions, isRetry bool) rest.Response {
	provokes503 := isRetry || o.IsConcurrent() || o.InvalidCredentials
	var isReused atomic.Bool
	ctx := httptrace.WithClientTrace(r.Ctx, &httptrace.ClientTrace{GotConn: func(c httptrace.GotConnInfo) { isReused.Store(c.Reused) }})
	sent := time.Now()
	// After an interrupt, the in-flight request must finish before CleanUp removes its effect.
	got := o.Via.Send(context.WithoutCancel(ctx), q, o)
	switch s := r.Options.schedule; {
	case s == nil:
	case got.Status == http.StatusTooManyRequests:
		s.noteThrottling(sent)
	case provokes503, got.IsStateUnknown():
	case got.IsThrottled():
		s.noteThrottling(sent)
	case got.OK(): // a nearby gateway can return errors without reaching the server
		s.noteResponse(time.Since(sent), isReused.Load())
	}
	return got
}

// reusesKey records a request's key and reports whether the session has sent it before.
func (r *Session) reusesKey(o rest.SendOptions) bool {
	if o.Keys == nil {
		return false
	}
	_, isKnown := r.sentKeys.LoadOrStore(strings.ToLower(strings.Join(o.Keys, " ")), true)
	return isKnown
}
