package keys

import (
	"errors"
	"net/http"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

func isServerError(got rest.Response) bool {
	return got.Err == nil && got.Status >= http.StatusInternalServerError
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
