package keys

import (
	"errors"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
	"github.com/onceberg/onceberg/internal/wait"
)

// A request stalls if the server keeps asking for a retry until Options.RetryTimeout expires. This
// file decides whether the server was busy, which proves nothing, or whether only that key is
// stuck.

const (
	// A key is stuck if it stays busy while minFreshKeys of up to maxFreshKeys new keys get a
	// response.
	minFreshKeys = 3
	maxFreshKeys = 5
	// shortRetryTimeout applies once a key has stayed stuck for the full timeout. The run fails
	// anyway, and every further stall is still verified with fresh keys.
	shortRetryTimeout = 2500 * time.Millisecond
)

// keyHistory summarizes the responses to all requests with one key.
type keyHistory struct {
	first rest.Response
	// completed is when the first final response arrived, or zero if none has.
	completed time.Time
	// mayBeRunning is true if the server's own response to some request never arrived.
	mayBeRunning bool
	hasStalled   bool
}

// keyLog tracks the keys of one caseRun. The zero value is ready to use.
type keyLog struct {
	mu   sync.Mutex
	keys map[string]keyHistory
	// stalled is the first request that stalled since the last call of explainStall.
	stalled *rest.Call
}

// update returns the history of a request's key, after applying change to it unless change is nil.
func (l *keyLog) update(o rest.SendOptions, change func(*keyHistory)) keyHistory {
	l.mu.Lock()
	defer l.mu.Unlock()
	key := strings.ToLower(strings.Join(o.Keys, " "))
	history := l.keys[key]
	if change != nil {
		change(&history)
	}
	if l.keys == nil {
		l.keys = map[string]keyHistory{}
	}
	l.keys[key] = history
	return history
}

// noteResponse records every response, including those that Send retries.
func (l *keyLog) noteResponse(c rest.Call) {
	if c.Options.Keys == nil {
		return
	}
	l.update(c.Options, func(h *keyHistory) {
		if h.first.Status == 0 {
			h.first = c.Response
		}
		switch got := c.Response; {
		case got.Err != nil, got.Status == http.StatusBadGateway, got.Status == http.StatusGatewayTimeout, got.IsStateUnknown():
			h.mayBeRunning = true
		case h.completed.IsZero() && (got.OK() || got.Refused() && !got.IsCallerSpecific() && !asksForRetry(got)):
			h.completed = time.Now()
		}
	})
}

// asksForRetry reports whether a response tells the client to try again later.
func asksForRetry(got rest.Response) bool {
	_, hasRetryAfter := got.RetryAfter(time.Now())
	return hasRetryAfter || got.IsThrottled()
}

// retryTimeout returns how long to retry a request with a key.
func (r *caseRun) retryTimeout(history keyHistory) time.Duration {
	switch lifetime := r.Client.Config.KeyLifetime(); {
	case r.suite.hasStuckKey.Load(), r.suite.hasWaitedInVain.Load():
		return min(r.Options.RetryTimeout, shortRetryTimeout)
	case lifetime > 0 && !history.completed.IsZero():
		// A stuck key can only be recognized before it expires.
		return min(r.Options.RetryTimeout, max(lifetime/4*3, shortRetryTimeout))
	}
	return r.Options.RetryTimeout
}

// Send is Session.Send, but also remembers a stalled request for explainStall.
func (r *caseRun) Send(q rest.Request, o rest.SendOptions) rest.Response {
	if o.Keys == nil {
		return r.Session.Send(q, o)
	}
	timeout := func() time.Duration { return r.retryTimeout(r.log.update(o, nil)) }
	if r.log.update(o, nil).hasStalled {
		timeout = func() time.Duration { return 0 }
	}
	got := r.SendWithin(q, o, timeout)
	if errors.Is(got.Err, runner.ErrBusy) {
		r.log.update(o, func(h *keyHistory) {
			h.hasStalled = true
			if r.log.stalled == nil {
				r.log.stalled = &rest.Call{Request: q, Options: o, Response: got}
			}
		})
	}
	return got
}

// explainStall returns the outcome of a check that returned err. If one of its requests stalled
// because of its key, the result is a failure, and otherwise err. Fresh keys execute the request,
// so the check must have finished reading the catalog's state.
func (r *caseRun) explainStall(err error) error {
	stalled := r.log.stalled
	r.log.stalled = nil
	if stalled == nil {
		return err
	}
	got := stalled.Response
	got.Err = nil
	history := r.log.update(stalled.Options, nil)
	isCompleted := !history.completed.IsZero()
	// A gateway that loses its connection to the server sends a 503 of its own, not in Iceberg's
	// format.
	isFromGateway := history.first.ErrorType() == "" && rest.Difference(history.first, got) != ""
	switch {
	case r.Options.RetryTimeout <= rest.MinPause && (isCompleted || got.Status != http.StatusServiceUnavailable):
		return err // the server had no time to record the outcome or to recover
	case !isCompleted && (history.mayBeRunning || isFromGateway):
		// A correct server may hold this key until its lease expires.
		if r.suite.hasStuckKey.Load() {
			r.Decide()
			return runner.Repeatsf("another case already reports that keys get stuck")
		}
		return err
	}

	setupErr := r.Err // later steps may have failed because the stalled request was not applied
	r.Err = nil
	if !r.isStuck(*stalled, history) {
		r.Err = setupErr
		return err
	}
	r.Decide()
	r.suite.hasStuckKey.Store(true)
	switch {
	case runner.NewResult("", err).Cause == runner.SecondEffect:
		return err
	case isCompleted:
		harm := runner.RefusedRequest
		if got.Refused() {
			harm = r.rejectionHarm(got)
		}
		return harm.Failf("the first attempt completed, but retries with its key keep getting %v, while new keys are processed", got).
			Because(runner.StuckKey).Wantf("the outcome of the first attempt")
	}
	return failForStoredError(got)
}

func failForStoredError(got rest.Response) error {
	return runner.RefusedRequest.Failf("the server stored a temporary error: retries with the key keep getting %v, while new keys are processed", got).
		Because(runner.Stored503).Wantf("a success")
}

// checkErrorNotStored fails if a first attempt got 500 and its key keeps getting it. Send doesn't
// retry a 500, so such a key never stalls. The request must since have succeeded without a key,
// which shows that the first attempt wasn't applied.
func (r *caseRun) checkErrorNotStored(got rest.Response) error {
	if got.Err != nil || got.Status != http.StatusInternalServerError {
		return nil
	}
	evidence := r.Calls
	untilFailure := rest.CallsUntil(evidence, got)
	failed := untilFailure[len(untilFailure)-1]
	history := r.log.update(failed.Options, nil)
	if history.mayBeRunning || !history.completed.IsZero() {
		return nil
	}
	if r.isStuck(failed, history) {
		return failForStoredError(rest.LastResponse(r.Calls))
	}
	r.Calls = evidence
	return nil
}

// isStuck reports whether a stalled request stays busy while the server processes it with other
// keys.
func (r *caseRun) isStuck(stalled rest.Call, history keyHistory) bool {
	// Concurrent duplicates start waiting before the first attempt completes.
	if !history.completed.IsZero() && wait.For(r.Ctx, r.retryTimeout(history)-time.Since(history.completed)) != nil {
		return false
	}
	retry := stalled.Options
	retry.Note = ""
	retry.SameConnection = true // so that the requests differ only in their keys
	fresh := retry
	fresh.Note = "a new key, to compare"
	isUnprocessed := func(got rest.Response) bool {
		return asksForRetry(got) || got.Status == http.StatusInternalServerError && got.Status == stalled.Response.Status
	}
	processed := 0
	for range maxFreshKeys {
		fresh.Keys = []string{newKey()}
		if got := r.SendOnce(stalled.Request, fresh); got.Err == nil && !isUnprocessed(got) {
			processed++
		}
		if !isUnprocessed(r.SendOnce(stalled.Request, retry)) {
			return false
		}
		if processed == minFreshKeys {
			return true
		}
	}
	return false
}
