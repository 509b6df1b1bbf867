package keys

import (
	"fmt"
	"net/http"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
	"github.com/onceberg/onceberg/internal/wait"
)

// testClockBehind sends keys whose timestamps are older than the lifetime. The server may reject
// such a first attempt, but once it has applied one, it must honor the key like any other.
func testClockBehind(r *caseRun) error {
	if err := requireLifetime(r); err != nil {
		return err
	}
	if r.selectOperation("updateTable", "createTable", "createNamespace") == "" {
		return errNoHonoringOperation
	}
	// The control has a correct clock. It is sent first and retried last, so a server that forgets
	// keys for any other reason forgets this one too.
	control := &cellRun{}
	r.step(control, func() (err error) {
		control.attempt, err = r.prepareAndSend()
		return err
	})
	if control.err != nil {
		return control.err
	}

	var runs []*cellRun
	lifetime := r.Client.Config.KeyLifetime()
	// Servers may add a grace period.
	for _, margin := range []time.Duration{time.Minute, 24 * time.Hour} {
		run := &cellRun{}
		r.step(run, func() (err error) {
			run.attempt, err = r.sendWithOldKey(lifetime + margin)
			return err
		})
		runs = append(runs, run)
	}
	// A background job may delete old keys.
	for _, pause := range []time.Duration{0, min(skewPause, lifetime/4)} {
		if err := wait.For(r.Ctx, pause); err != nil {
			return err
		}
		for _, run := range runs {
			if run.err != nil {
				continue
			}
			if pause > 0 {
				run.attempt.retryOptions.Note = fmt.Sprint(rest.LateNote, pause.Seconds())
			}
			r.step(run, func() error { return r.checkSlowClientRetry(run.attempt) })
		}
	}

	worst := runs[0]
	if runner.IsWorse(runner.Should, runs[1].err, worst.err) {
		worst = runs[1]
	}
	if runner.NewResult("", worst.err).Status == runner.Fail {
		r.step(control, func() error { return undone.test(r, control.attempt) })
		if control.err != nil {
			return runner.Repeatsf("the retry also fails with a correct clock; see the replay and undone cases")
		}
	}
	r.Calls = worst.calls
	return worst.err
}

// sendWithOldKey sends a first attempt from a client whose clock is behind, and undoes its effect.
// If the server rejects the attempt without applying it, the error is a pass.
func (r *caseRun) sendWithOldKey(lag time.Duration) (*firstAttempt, error) {
	clock := time.Now().Add(-lag)
	if lag < 0 || clock.Unix() < 0 {
		return nil, runner.Skipf("no UUIDv7 is older than the advertised lifetime")
	}
	p, err := r.prepare()
	if err != nil {
		return nil, err
	}
	p.addsFiles = r.commitsToTables()
	before := p.readState()
	f := &firstAttempt{preparedRequest: p, key: newKeyAt(clock), started: time.Now()}
	f.response = r.Send(p.request, rest.SendOptions{
		Keys: []string{f.key}, Note: "the client's clock is behind by " + formatDuration(lag), ClockOffset: -lag,
	})
	if f.response.OK() {
		err = exposeSecondRun(r, f)
		f.after = f.readState()
		return f, err
	}

	after := p.readState()
	switch {
	case f.response.Err != nil:
		return nil, f.response.Err
	case after.equal(before):
		return nil, runner.Passf("the server rejects keys that are older than the lifetime (%d)", f.response.Status)
	case f.response.Refused():
		return nil, r.rejectionHarm(f.response).Failf("a request with a key older than the lifetime got %v, but was applied. %s", f.response, describeChange(before, after)).
			Wantf("a success, or no change to the catalog")
	}
	return nil, fmt.Errorf("a request with a key older than the lifetime got %v", f.response)
}

// checkSlowClientRetry fails if the retry of an applied request gets a 4xx or has an effect. A 5xx
// is safe, because it tells the client that the outcome is unknown.
func (r *caseRun) checkSlowClientRetry(f *firstAttempt) error {
	label := fmt.Sprintf("the retry of an applied %s from a client whose clock is behind by more than the key lifetime", r.operation.ID)
	got, err := r.sendRetry(f, label)
	result := runner.NewResult("", err)
	if got.Status >= http.StatusInternalServerError && result.Cause != runner.SecondEffect {
		return runner.Passf("%s got %d", label, got.Status)
	}
	return (&event{testsExpiry: true}).rate(r, f, err)
}
