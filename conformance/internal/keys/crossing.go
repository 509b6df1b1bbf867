package keys

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// Reasons why an attempt kind or event doesn't apply to an operation, regardless of the server.
var (
	errNoSuchAttempt = runner.Skipf("does not apply to this operation")
	errNoRejection   = runner.Skipf("the suite cannot provoke a 4xx for this operation")
	errInvisible     = runner.Skipf("the operation has no effect that the suite can observe")
)

// mainKinds are the attempt kinds that are combined with each event.
var mainKinds = []*attemptKind{change, appending, noChange, rejection}

// cell is one entry in the test matrix: a kind of first attempt, and the event that precedes its
// retry.
type cell struct {
	kind  *attemptKind
	event *event
}

// test runs the cell as a case of its own.
func (c cell) test(r *caseRun) error {
	f, err := r.sendAttempt(c.kind)
	if err != nil {
		return err
	}
	return c.event.test(r, f)
}

// test triggers the event after the first attempt, and then checks the retry.
func (e *event) test(r *caseRun, f *firstAttempt) error {
	if err := e.happenTo(r, f); err != nil {
		return err
	}
	return e.checkRetry(r, f)
}

func (e *event) happenTo(r *caseRun, f *firstAttempt) error {
	if e.happen == nil {
		return nil
	}
	return e.happen(r, f)
}

// checkRetry sends the retry that follows the event. It must have no effect and get an equivalent
// response.
func (e *event) checkRetry(r *caseRun, f *firstAttempt) error {
	label := e.retry
	if e.wait != nil {
		age := time.Since(f.started).Round(time.Second)
		if e.testsExpiry {
			label += fmt.Sprintf(", sent after %v of the %s key lifetime,", age, formatDuration(r.Client.Config.KeyLifetime()))
		}
		f.retryOptions.Note = fmt.Sprint(rest.LateNote, age.Seconds())
	}
	if e.happen != nil || f.response.Refused() {
		now := f.readState()
		f.isOutdated = f.isOutdated || !now.equal(f.after)
		f.after = now
	}
	if e.happen != nil && f.state == nil {
		f.isOutdated = true // a scan plan can make progress by itself
	}

	got, err := r.sendRetry(f, label)
	if err == nil && e.checkBody != nil {
		err = e.checkBody(f.response, got)
	}
	return e.rate(r, f, err)
}

// rate adjusts a failed retry for key expiry: it is inconclusive if the key may have expired, and
// only a Should failure if the event tests expiry. Other outcomes are returned unchanged.
func (e *event) rate(r *caseRun, f *firstAttempt, err error) error {
	failure, isOutcome := errors.AsType[*runner.Outcome](err)
	if !isOutcome || failure.Status != runner.Fail {
		return err
	}
	if r.hasOutlived(f) {
		return errTooSlow
	}
	if e.testsExpiry {
		return failure.At(runner.Should)
	}
	return failure
}

// cellRun holds the state of one cell in a multi-cell case.
type cellRun struct {
	cell
	attempt *firstAttempt
	calls   []rest.Call
	err     error
}

// cross returns a case that tests each kind of first attempt with each event.
func cross(kinds []*attemptKind, events ...*event) func(*caseRun) error {
	return func(r *caseRun) error {
		if err := r.requireReplays(); err != nil {
			return err
		}
		var all []*cellRun
		for _, e := range events {
			runs, err := r.runEvent(e, kinds)
			if err != nil {
				return err
			}
			all = append(all, runs...)
		}
		for _, run := range all {
			r.skipRepeatedFailure(run)
		}
		return r.summarize(all)
	}
}

// requireReplays skips the case if the operation fails a plain retry in a way that would fail any
// other retry too.
func (r *caseRun) requireReplays() error {
	switch p := r.probeOperation(r.operation.ID); {
	case p.ignoresKey:
		return runner.Repeatsf("the server ignores the key; see the replay and undone cases")
	case p.isStuck:
		return runner.Repeatsf("keys stay in progress after their first attempt; see the replay case")
	case r.suite.hasUnsharedKeys.Load():
		return runner.Repeatsf("the server's nodes probably don't share their keys; see the replay case")
	}
	return nil
}

// only returns a case for some operations. It is skipped if its setup fails.
func only(test func(*caseRun) error, operationIDs ...string) func(*caseRun) error {
	return func(r *caseRun) error {
		if !slices.Contains(operationIDs, r.operation.ID) {
			return errNoSuchAttempt
		}
		if err := r.requireReplays(); err != nil {
			return err
		}
		return r.RunOrSkip(func(child *runner.Session) error {
			err := test(r.suite.newRun(child, r.caseID, r.operation))
			if errors.Is(err, errTooSlow) {
				return runner.SkipForOptions(errTooSlow.Error())
			}
			return err
		})
	}
}

// runEvent sends all first attempts before any retry, so that the event's wait is needed only once.
func (r *caseRun) runEvent(e *event, kinds []*attemptKind) ([]*cellRun, error) {
	if e.require != nil {
		if err := e.require(r); err != nil {
			return nil, err
		}
	}
	var runs, pending []*cellRun
	for _, kind := range kinds {
		if e.appliesTo != nil && !e.appliesTo(r.operation.ID, kind) {
			continue
		}
		run := &cellRun{cell: cell{kind, e}}
		r.step(run, func() (err error) {
			run.attempt, err = r.sendAttempt(kind)
			if err != nil {
				return err
			}
			return e.happenTo(r, run.attempt)
		})
		runs = append(runs, run)
		if run.err == nil {
			pending = append(pending, run)
		}
	}

	if e.wait != nil && len(pending) > 0 {
		if err := e.wait(r, pending[0].attempt.started); err != nil {
			return nil, err
		}
	}
	for _, run := range pending {
		r.step(run, func() error { return e.checkRetry(r, run.attempt) })
	}
	return runs, nil
}

// step runs one part of a cell, keeping its requests and error separate from those of other cells.
func (r *caseRun) step(run *cellRun, part func() error) {
	r.Calls = run.calls
	err := r.explainStall(part())
	run.err = cmp.Or(r.Err, err)
	run.calls = r.Calls
	r.Err = nil

	isUnanswered := slices.ContainsFunc(run.calls, func(c rest.Call) bool { return c.Response.Err != nil })
	result := runner.NewResult("", run.err)
	switch {
	case result.Status != runner.Inconclusive, isUnanswered, isTransient(run.err):
	case errors.Is(run.err, errTooSlow):
		run.err = runner.SkipForOptions(errTooSlow.Error())
	default:
		// The operation works, but the server rejects this attempt or event, which is the catalog
		// suite's concern.
		run.err = runner.Skipf("%s", runner.MaskNamespaces(run.err.Error()))
	}
}

// basicCells lists the simplest cells, each with the case that reports its failure and the kinds
// that can fail for the same reason.
var basicCells = []struct {
	cell
	caseID   string
	explains []*attemptKind
}{
	{cell{change, nothing}, "replay", []*attemptKind{change, appending, noChange, sameValue, noUpdates}},
	{cell{change, undone}, "undone", []*attemptKind{change}},
	{cell{appending, nothing}, "forms", []*attemptKind{appending}},
	{cell{noChange, undone}, "no-change", []*attemptKind{noChange}},
	{cell{rejection, undone}, "refusal", []*attemptKind{rejection, otherRejection}},
}

// skipRepeatedFailure skips a failed cell if a basic cell fails at least as badly, since the event
// is then not the cause. For example, a server that never stores rejections fails only the
// "refusal" case, and not every event's case.
func (r *caseRun) skipRepeatedFailure(run *cellRun) {
	if runner.NewResult("", run.err).Status != runner.Fail {
		return
	}
	for _, basic := range basicCells {
		if basic.caseID == r.caseID || !slices.Contains(basic.explains, run.kind) {
			continue
		}
		var control cellRun
		r.step(&control, func() error { return basic.test(r) })
		hasFailed := runner.NewResult("", control.err).Status == runner.Fail
		if hasFailed && !runner.IsWorse(runner.Must, run.err, control.err) {
			run.err = runner.Repeatsf("a simpler retry also fails; see the %s case", basic.caseID)
			return
		}
	}
}

// summarize returns the outcome of the worst cell. The failing kinds become its symptoms, so that a
// baseline detects when another one starts to fail.
func (r *caseRun) summarize(runs []*cellRun) error {
	runs = slices.DeleteFunc(runs, func(run *cellRun) bool {
		return errors.Is(run.err, errNoSuchAttempt) || errors.Is(run.err, errNoRejection)
	})
	if len(runs) == 0 {
		return errNoSuchAttempt
	}
	worst := runs[0]
	var failed, titles, remarks []string
	for _, run := range runs {
		switch result := runner.NewResult("", run.err); {
		case result.Status == runner.Fail && !slices.Contains(failed, run.kind.id):
			failed = append(failed, run.kind.id)
			titles = append(titles, run.kind.title)
		case result.Status == runner.Skipped:
			remarks = append(remarks, fmt.Sprintf("not tested with %s (%s)", run.kind.title, result.Finding))
		case result.Status == runner.Pass && result.Finding != "":
			remarks = append(remarks, result.Finding)
		}
		if runner.IsWorse(runner.Must, run.err, worst.err) {
			worst = run
		}
	}

	r.Calls = worst.calls
	result := runner.NewResult("", worst.err)
	if result.Status == runner.Fail {
		var prefix string
		if worst.kind != change { // the ordinary request needs no introduction
			prefix = fmt.Sprintf("for %s, ", worst.kind.title)
		}
		return result.Harm.Failf("%s%v%s", prefix, worst.err, alsoFails(titles, worst.kind.title)).
			At(result.Level).Because(result.Cause).With(failed...).WithSymptomsOf(result)
	}
	if result.Status == runner.Pass && len(remarks) > 0 {
		return runner.Passf("%s", strings.Join(remarks, "; "))
	}
	return worst.err
}

// alsoFails returns a sentence that lists the failed variants other than the one that a finding
// describes, or "" if there are none.
func alsoFails(titles []string, described string) string {
	others := slices.DeleteFunc(slices.Clone(titles), func(title string) bool { return title == described })
	if len(others) == 0 {
		return ""
	}
	return ". The case also fails for " + strings.Join(others, ", ")
}
