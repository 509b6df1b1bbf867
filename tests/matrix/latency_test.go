package matrix

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/internal/wait"
)

// This file covers the "distance" and "quiet" parts, where authentication and storage are remote.

// latency is how long a healthy server's remote calls take. The zero value is instantaneous.
type latency struct {
	authentication, load time.Duration
	// isQuiet means that the middleware writes no response once the client has disconnected.
	isQuiet bool
}

var (
	far      = latency{authentication: 300 * time.Millisecond, load: 1500 * time.Millisecond}
	farQuiet = latency{authentication: far.authentication, load: far.load, isQuiet: true}
	// farthest has the slowest authentication that still counts as normal.
	farthest = latency{authentication: 500 * time.Millisecond, load: far.load}
)

// roundTrip simulates a remote call. If ctx is done first, it returns the server's reply and false.
func (d latency) roundTrip(ctx context.Context, duration time.Duration) (_ reply, completed bool) {
	if duration == 0 || wait.For(ctx, duration) == nil {
		return reply{}, true
	}
	yieldToTimers()
	if d.isQuiet {
		return reply{}, false
	}
	return serviceFailure, false
}

// forRead returns a read's latency. Lists are fast because they read only the database, not files.
func (d latency) forRead(in call) time.Duration {
	if in.name == "" {
		return min(d.load, 20*time.Millisecond)
	}
	return d.load
}

// longestConflict is the time allowed for resolving an ordinary conflict. It covers the client's
// two commits and its load, plus one load each for the guard and the proxy.
func (d latency) longestConflict() time.Duration {
	return time.Second + 6*d.authentication + 3*d.load
}

// withLatency returns copies of the entry points with latency d, appending suffix to their backend
// names.
func withLatency(d latency, suffix string, near ...[]*entry) (all []*entry) {
	for _, e := range slices.Concat(near...) {
		moved := *e
		moved.backends = slices.Clone(e.backends)
		for i := range moved.backends {
			moved.backends[i].name += suffix
			moved.backends[i].latency = d
		}
		all = append(all, &moved)
	}
	return all
}

// disconnectInLogin closes the connection to the server while it waits for the auth service.
var disconnectInLogin = &fault{name: "disconnect-in-login", inGateway: func(x exchange) {
	x.giveUpAfter(func() { sleep(far.authentication / 3) })
	x.runEvent()
}}

// disconnectScenarios returns the scenarios in which the client disconnects during authentication
// or in the handler.
func disconnectScenarios(e *entry) []scenario {
	inHandler := where(transactionFaults, func(f *fault) bool { return strings.HasPrefix(f.name, "disconnect-") })
	return e.combine(operations, append(inHandler, disconnectInLogin), plainEvents)
}

// isRecommended reports whether a row follows the manual: the server uses Protect or Mount, and any
// transaction middleware runs behind the guard.
func (r row) isRecommended() bool { return !r.entry.isInside && r.backend.tx.side != beforeGuard }

// TestLatencyAloneHasNoEffect checks that latency alone has no effect that an application can
// observe.
func TestLatencyAloneHasNoEffect(t *testing.T) {
	remote := withLatency(farthest, "-farthest", entries, mountEntries, transactionEntries)
	for _, s := range setups {
		for i, r := range where(family{entries: remote}.rows(s), row.isRecommended) {
			if selectedShare() < 1 && i%11 != 0 {
				continue
			}
			t.Run(r.String(), func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, r.checkWithoutFault)
			})
		}
	}
}

func (r row) checkWithoutFault(t *testing.T) {
	ours := r.entry.deploy(t, r.setup, r.backend)
	control := r.entry.deployControl(t, r.setup, r.backend)
	large := *operations[0]
	large.name += "-20kB"
	large.body = func(base *object) string { return operations[0].body(base) + strings.Repeat(" ", 20_000) }
	// The large commit goes first, because the guard probes only callers that it hasn't seen.
	for _, s := range r.entry.combine(append([]*operation{&large}, operations...), []*fault{noFault}, []*event{noEvent}) {
		if s.engine == engines[1] || s.engine == pyIceberg { // without faults, these behave like the other two
			continue
		}
		got := ours.run(s)
		want := control.run(s)
		if !got.isCleanSuccess() || got.last.status != want.last.status {
			t.Errorf("%v: got status %d and harm %v, want a clean success with the control's status %d", s, got.last.status, got.harm, want.last.status)
		}
		if got.counts[handlerRuns] != 1 || got.logins != 1 {
			t.Errorf("%v: authentication ran %d times and the handler %d times, want once each", s, got.logins, got.counts[handlerRuns])
		}
		if len(got.warnings) > 0 {
			t.Errorf("%v: the guard logged warnings %q, want none", s, got.warnings)
		}
	}
}
