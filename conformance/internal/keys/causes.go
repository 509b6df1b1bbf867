package keys

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// newConnections is how many new connections the suite tries in search of a node that doesn't know
// a key, once it suspects that there is one.
const newConnections = 12

// independentCauses are never a consequence of a more basic bug in the handling of keys.
var independentCauses = []runner.Cause{
	runner.ConflictInProgress, runner.StuckKey, runner.Stored503, runner.KeyRejected, runner.MergedRequests,
	runner.InvalidLifetime, runner.KeyedRead, runner.PartialEffect, runner.ExpiredToken, runner.ErrorFormat,
}

// assignCause gives a failure its final cause and returns err. A basic bug fails many cases, so it
// takes precedence over fallback, which is the bug that the case was designed to find.
func (r *caseRun) assignCause(err error, fallback runner.Cause) error {
	result := runner.NewResult("", err)
	if result.Status != runner.Fail {
		return err
	}
	observed := result.Cause
	cause := cmp.Or(observed, fallback)
	switch {
	case slices.Contains(independentCauses, cause), r.operation == nil:
	case r.suite.hasUnsharedKeys.Load() && cause != runner.UncheckedFormat && cause != runner.LateAuthentication:
		cause = runner.UnsharedKeys
	case r.probeOperation(r.operation.ID).ignoresKey:
		cause = runner.SecondEffect
	case cause == runner.UncheckedFormat, cause == runner.LateAuthentication:
	case observed == "", observed == runner.SecondEffect:
		// Blame the case's scenario, unless a plain retry fails too.
		cause = cmp.Or(r.causeOfPlainRetry(), fallback)
	}
	return because(err, cause)
}

// because sets the cause of a failure, and returns err.
func because(err error, cause runner.Cause) error {
	if failure, isOutcome := errors.AsType[*runner.Outcome](err); isOutcome {
		return failure.Because(cause)
	}
	return err
}

// failsToo reports whether err is a failure and a simpler check fails as well. The check runs in a
// separate session, so it affects neither the outcome of the case nor its evidence.
func (r *caseRun) failsToo(err error, check func(*caseRun) error) bool {
	return runner.NewResult("", err).Status == runner.Fail && r.runControl(check).Status == runner.Fail
}

func (r *caseRun) runControl(check func(*caseRun) error) (result runner.Result) {
	r.controls++
	r.WithChild(fmt.Sprint("control", r.controls), func(child *runner.Session) {
		run := r.suite.newRun(child, "replay", r.operation)
		result = runner.NewResult("", run.Conclude(run.explainStall(check(run))))
	})
	return result
}

// causeOfPlainRetry returns the reason why an immediate retry of the operation fails, or "" if it
// doesn't. Only the first call for each operation sends requests.
func (r *caseRun) causeOfPlainRetry() runner.Cause {
	shared := r.suite.probes[r.operation.ID]
	shared.checkPlainRetry.Do(func() {
		if result := r.runControl(cell{change, nothing}.test); result.Status == runner.Fail {
			shared.plainRetryCause = cmp.Or(result.Cause, runner.RetryRejected)
		}
	})
	return shared.plainRetryCause
}

// keepsKeysPerConnection reports whether a retry is replayed on the connection of its first
// attempt, but executed on a new one. The replayed key is the older of two, which rules out
// eviction.
func (r *caseRun) keepsKeysPerConnection() bool {
	client := r.Client.WithOwnConnections()
	defer client.Transport.CloseIdleConnections()
	var attempts [2]*firstAttempt
	for i := range attempts {
		p, err := r.prepare()
		if err != nil {
			return false
		}
		f := &firstAttempt{preparedRequest: p, key: newKey()}
		f.response = r.Send(p.request, rest.SendOptions{Keys: []string{f.key}, Via: client})
		if !f.response.OK() || exposeSecondRun(r, f) != nil {
			return false
		}
		f.after = f.readState()
		attempts[i] = f
	}

	older, newer := attempts[0], attempts[1]
	if !r.isExecutedAgain(newer, newConnections) {
		return false
	}
	for range 2 { // a server that replays only once would pass a single retry
		got := r.Send(older.request, rest.SendOptions{Keys: []string{older.key}, Via: client, SameConnection: true})
		if !got.OK() || older.hasNewPlan(got) {
			return false
		}
	}
	return older.readState().equal(older.after) && r.Err == nil
}

// isExecutedAgain retries an attempt on several new connections and reports whether any retry had
// an effect.
func (r *caseRun) isExecutedAgain(f *firstAttempt, connections int) bool {
	for range connections {
		got := r.Send(f.request, rest.WithKey(f.key))
		if f.hasNewPlan(got) {
			return true
		}
		if got.Err != nil {
			break
		}
	}
	return !f.readState().equal(f.after) && r.Err == nil
}

// hasNewPlan reports whether a retry started another scan plan. Plans don't change the catalog, so
// only a new ID reveals a second execution.
func (f *firstAttempt) hasNewPlan(retry rest.Response) bool {
	id := retry.Field("plan-id")
	return retry.OK() && id != "" && id != f.response.Field("plan-id")
}
