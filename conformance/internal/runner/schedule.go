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

// schedule starts the cases of a run.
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
	// A case that runs alone is postponed, because it would keep all later cases waiting for the longest earlier one.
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

// repeatAfterOverload runs a case again if too many other cases have left it without a verdict.
func (s *schedule) repeatAfterOverload(run func(attempt int) Result) (result Result) {
	started := time.Now()
	for attempt := range maxAttempts {
		result = run(attempt)
		isThrottled := result.Status == Inconclusive && slices.Contains(result.Symptoms, Transient)
		if !isThrottled || !s.hasOverloadedSince(started) {
			break
		}
		// The case waits until the number of running cases has fallen to the new limit.
		s.cases.leave()
		s.cases.enter(true)
	}
	return result
}

// Pause lets another case run in the place of this one. It returns when the time least has passed and all cases without
// Pauses have ended, or when the time most has passed. Only a case of Run may call it, from one goroutine.
func (r *Session) Pause(least, most time.Duration) error {
	if r.loss != nil {
		return r.loss // the case starts again, so the wait would be useless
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

// Width returns the number of independent requests that the case may send at the same time. It is 1 unless the server is distant.
func (r *Session) Width() int {
	if r.Options.schedule == nil {
		return 1
	}
	return r.Options.schedule.width()
}

// Each calls f with the numbers from 0 to n-1, of which Width calls run at the same time. f may call Send, but must not set r.Err.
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

// waitForSlot waits until the run may send a further request. The requests of a race must overlap, so they do not wait.
func (r *Session) waitForSlot(o rest.SendOptions) (done func()) {
	if r.holdsSlot || o.IsConcurrent() {
		return func() {}
	}
	return r.Options.schedule.acquireSlot(r.isUrgent)
}

// acquireSlot waits for a free slot for requests. A nil schedule has no limit.
func (s *schedule) acquireSlot(isUrgent bool) (done func()) {
	if s == nil {
		return func() {}
	}
	s.requests.enter(isUrgent)
	return s.requests.leave
}

// sendAndMeasure sends a request, and adjusts the pace of the run to the response.
func (r *Session) sendAndMeasure(q rest.Request, o rest.SendOptions, isRetry bool) rest.Response {
	provokes503 := isRetry || o.IsConcurrent() || o.InvalidCredentials
	var isReused atomic.Bool
	ctx := httptrace.WithClientTrace(r.Ctx, &httptrace.ClientTrace{GotConn: func(c httptrace.GotConnInfo) { isReused.Store(c.Reused) }})
	sent := time.Now()
	// After an interrupt, the running request must end before CleanUp removes its effect.
	got := o.Via.Send(context.WithoutCancel(ctx), q, o)
	switch s := r.Options.schedule; {
	case s == nil:
	case got.Status == http.StatusTooManyRequests:
		s.noteThrottling(sent)
	case provokes503, got.IsStateUnknown():
	case got.IsThrottled():
		s.noteThrottling(sent)
	case got.OK(): // a gateway near the client can refuse a request without a round trip to the server
		s.noteResponse(time.Since(sent), isReused.Load())
	}
	return got
}

// reusesKey records the key of a request, and reports whether the session has sent it before.
func (r *Session) reusesKey(o rest.SendOptions) bool {
	if o.Keys == nil {
		return false
	}
	_, isKnown := r.sentKeys.LoadOrStore(strings.ToLower(strings.Join(o.Keys, " ")), true)
	return isKnown
}
