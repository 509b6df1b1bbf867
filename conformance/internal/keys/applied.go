package keys

import (
	"errors"
	"net/http"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
	"github.com/onceberg/onceberg/internal/wait"
)

func isServerError(got rest.Response) bool {
	return got.Err == nil && got.Status >= http.StatusInternalServerError
}

// retryServerError retries a duplicate that got a 5xx, which a server may return while the first
// attempt is running. It returns the first other response, or the last 5xx once the timeout that
// began at since has expired.
func (r *caseRun) retryServerError(q rest.Request, key string, got rest.Response, since time.Time) rest.Response {
	options := rest.WithKey(key)
	history := r.log.update(options, nil)
	timeout := r.retryTimeout(history)
	if !history.completed.IsZero() || !r.probeOperation(r.operation.ID).isReplayed {
		timeout = min(timeout, shortRetryTimeout) // a running attempt doesn't explain the error
	}
	if lifetime := r.Client.Config.KeyLifetime(); lifetime > 0 {
		timeout = min(timeout, lifetime/2) // an expired key would be executed again
	}
	for pause := rest.MinPause; isServerError(got); pause *= 2 {
		got = r.Send(q, options)
		remaining := timeout - time.Since(since)
		if !isServerError(got) || remaining <= 0 || wait.For(r.Ctx, min(pause, remaining)) != nil {
			break
		}
	}
	return got
}

// duplicateHarm returns the harm of an error for the duplicate of a request that was applied.
func (r *caseRun) duplicateHarm(got rest.Response) runner.Harm {
	if isServerError(got) {
		return runner.WrongStatus // a 5xx doesn't claim that the request failed
	}
	return r.rejectionHarm(got)
}

// retryIfApplied handles a first attempt that changed the catalog but got a 5xx, which is what keys
// exist for. Like a client, it retries with the same key. If the retry succeeds without a second
// effect, its response replaces f.response, and the case can continue.
func (r *caseRun) retryIfApplied(f *firstAttempt, before catalogState) error {
	options := rest.WithKey(f.key)
	first := r.log.update(options, nil).first
	if !isServerError(f.response) && !isServerError(first) {
		return nil
	}
	applied := f.readState()
	if applied.equal(before) {
		return nil
	}

	got := f.response
	wasRetried := !isServerError(got) // by Send, as after 502, 503 and 504
	if !wasRetried {
		first = got
		got = r.Send(f.request, options)
	}
	if errors.Is(got.Err, runner.ErrBusy) && got.Status >= http.StatusInternalServerError {
		// This 5xx is the result, so it needs no explanation, and later cases need not wait as long.
		r.log.stalled = nil
		r.Decide()
		r.suite.hasWaitedInVain.Store(true)
	}

	now := f.readState()
	const format = "the first attempt was applied but got %v, and its retry "
	switch {
	case !now.equal(applied), wasRetried && checkOneEffect(before, now, "") != nil:
		return runner.LostData.Failf(format+"was executed again and got %v. %s", first, got, describeChange(before, now)).
			At(runner.Must).Because(runner.ReleasedKey).About(got).Wantf("no change to the catalog")
	case got.OK():
		f.response = got
		return nil
	case got.Refused() && !got.IsCallerSpecific():
		return r.rejectionHarm(got).Failf(format+"got %v", first, got).
			At(runner.Should).Because(runner.ReleasedKey).About(got).Wantf("a success or 5xx")
	}

	if r.caseID != "replay" && !r.probeOperation(r.operation.ID).acceptsKey {
		return runner.Repeatsf("requests with a key are applied but get a 5xx; see the replay case")
	}
	return runner.UnknownOutcomef(format+"got %v, which is safe but leaves no outcome to replay", first, got)
}
