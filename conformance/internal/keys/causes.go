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
	runner.ReleasedKey, runner.InvalidLifetime, runner.KeyedRead, runner.PartialEffect,
	runner.ExpiredToken, runner.ErrorFormat, runner.PartialTransaction,
}

// assignCause gives a failure its final cause and returns err. A basic bug fails many cases, so it
// takes precedence over fallback, which is the bug that the case was designed to find.
func (r *caseRun) assignCause(err error, fallback runner.Cause) error {
	result := runner.NewResult("", err)
	if result.Status != runner.Fail {
		return err
	}
	cause := cmp.Or(result.Cause, fallback)
	if r.operation != nil && !slices.Contains(independentCauses, cause) {
		cause = r.suite.RootCause(r.diagnose(result.Cause, fallback))
	}
	return because(err, cause)
}

// diagnose chooses between the cause that a case observed, which may be "", the case's scenario, and
// a bug that even a plain retry shows.
func (r *caseRun) diagnose(observed, scenario runner.Cause) runner.Cause {
	p := r.probeOperation(r.operation.ID)
	switch {
	case p.ignoresKey, r.scanIgnoresKey():
		return runner.SecondEffect
	case observed == "" && NeedsRecord(scenario):
		return cmp.Or(r.causeOfPlainRetry(), scenario)
	case observed != runner.SecondEffect:
		return cmp.Or(observed, scenario)
	case r.caseID == "replay", r.caseID == "undone":
		// These cases have no scenario to blame. For the ordinary request, they repeat the probe.
		if p.isReplayed && r.form == nil {
			r.suite.losesRecords.Store(true)
		}
		return observed
	case r.causeOfPlainRetry() == observed:
		return observed
	}
	return scenario
}

// NeedsRecord reports whether a missing record could explain a failure with this cause.
func NeedsRecord(cause runner.Cause) bool {
	return cause != runner.UncheckedFormat && cause != runner.LateAuthentication && !slices.Contains(independentCauses, cause)
}

// RootCause returns the cause to report for a failure. If the server finds its records only by
// chance, any case with a retry can fail, whatever its scenario. Call it again after the run, since
// the evidence may have come after the failure.
func (s *Suite) RootCause(cause runner.Cause) runner.Cause {
	switch {
	case !NeedsRecord(cause):
		return cause
	case s.hasUnsharedKeys.Load():
		return runner.UnsharedKeys
	case s.losesRecords.Load():
		return runner.LostRecords
	}
	return cause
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

// explainSecondRun finds out why a retry was executed. It returns UnsharedKeys if the same key is
// replayed on the connection of its first attempt and executed on a new one, LostRecords if only
// some keys are replayed, and "" if it sees no replay.
func (r *caseRun) explainSecondRun() runner.Cause {
	client := r.Client.WithOwnConnections()
	defer client.Transport.CloseIdleConnections()
	var attempts [2]*firstAttempt
	for i := range attempts {
		p, err := r.prepare()
		if err != nil {
			return ""
		}
		f := &firstAttempt{preparedRequest: p, key: newKey()}
		f.response = r.Send(p.request, rest.SendOptions{Keys: []string{f.key}, Via: client})
		if !f.response.OK() || exposeSecondRun(r, f) != nil {
			return ""
		}
		f.after = f.readState()
		attempts[i] = f
	}

	// Retrying the older key last rules out eviction.
	older, newer := attempts[0], attempts[1]
	ownConnection := rest.SendOptions{Via: client, SameConnection: true}
	switch {
	case r.repeatRetry(newer, rest.SendOptions{}, newConnections) == replayed:
		return runner.LostRecords
	case r.repeatRetry(older, ownConnection, newConnections) != replayed:
		return ""
	case r.repeatRetry(older, rest.SendOptions{}, newConnections) == executed:
		return runner.UnsharedKeys
	}
	return runner.LostRecords
}

// treatment is what a server does with a series of retries.
type treatment int

const (
	undetermined treatment = iota // no retry had an effect, but some failed
	replayed                      // all succeeded without an effect
	executed                      // at least one had an effect
)

// repeatRetry retries an attempt n times, each on a new connection unless the options say otherwise.
func (r *caseRun) repeatRetry(f *firstAttempt, o rest.SendOptions, n int) treatment {
	o.Keys = []string{f.key}
	result := replayed
	for range n {
		got := r.Send(f.request, o)
		if f.hasNewPlan(got) {
			return executed
		}
		if !got.OK() {
			result = undetermined
		}
		if got.Err != nil {
			break
		}
	}
	isChanged := !f.readState().equal(f.after)
	switch {
	case r.Err != nil:
		return undetermined
	case isChanged:
		return executed
	}
	return result
}

// hasNewPlan reports whether a retry started another scan plan. Plans don't change the catalog, so
// only a new ID reveals a second execution.
func (f *firstAttempt) hasNewPlan(retry rest.Response) bool {
	id := retry.Field("plan-id")
	return retry.OK() && id != "" && id != f.response.Field("plan-id")
}
