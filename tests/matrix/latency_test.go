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

// This file has the cells in which the server's authentication and its storage are remote services.

// latency has the times that a server needs without any fault. The zero value is a server that needs no time.
type latency struct {
	authentication, load time.Duration
	// isQuiet is true if the middlewares write no response after the client has left.
	isQuiet bool
}

var (
	far      = latency{authentication: 300 * time.Millisecond, load: 1500 * time.Millisecond}
	farQuiet = latency{authentication: far.authentication, load: far.load, isQuiet: true}
	// farthest has the slowest authentication that is still ordinary.
	farthest = latency{authentication: 500 * time.Millisecond, load: far.load}
)

// roundTrip waits for a remote service. If the request ends first, it returns the server's reply and false.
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

// forRead returns the time of a read. A list needs only the database, and no file.
func (d latency) forRead(in call) time.Duration {
	if in.name == "" {
		return min(d.load, 20*time.Millisecond)
	}
	return d.load
}

// longestConflict is the time within which an ordinary conflict must be resolved. Beside the client's two
// commits and its load, it allows one load each for the guard and the proxy.
func (d latency) longestConflict() time.Duration {
	return time.Second + 6*d.authentication + 3*d.load
}

// withLatency returns copies of entry points. The names of their backends end with suffix.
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

// disconnectInLogin closes the connection to the server while the authentication waits for its service.
var disconnectInLogin = &fault{name: "disconnect-in-login", inGateway: func(x exchange) {
	x.giveUpAfter(func() { sleep(far.authentication / 3) })
	x.runEvent()
}}

// disconnectScenarios have a client that leaves during the authentication or during the handler.
func disconnectScenarios(e *entry) []scenario {
	inHandler := where(transactionFaults, func(f *fault) bool { return strings.HasPrefix(f.name, "disconnect-") })
	return e.combine(operations, append(inHandler, disconnectInLogin), plainEvents)
}

// isRecommended reports whether the manual recommends a row: the server has Protect or Mount, and a
// transaction middleware is behind the guard.
func (r row) isRecommended() bool { return !r.entry.isInside && r.backend.tx.side != beforeGuard }

// TestSlowIsNotBroken checks that distance alone changes nothing that an application can see.
func TestSlowIsNotBroken(t *testing.T) {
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
	// The large commit comes first, because the guard tests only a caller whom it has not seen.
	for _, s := range r.entry.combine(append([]*operation{&large}, operations...), []*fault{noFault}, []*event{noEvent}) {
		if s.engine == engines[1] || s.engine == pyIceberg { // without a fault, they act like the other two
			continue
		}
		got := ours.run(s)
		want := control.run(s)
		if !got.isCleanSuccess() || got.last.status != want.last.status {
			t.Errorf("%v: status %d and harm %v; the control has the status %d", s, got.last.status, got.harm, want.last.status)
		}
		if got.counts[handlerRuns] != 1 || got.logins != 1 {
			t.Errorf("%v: the mutation has passed the authentication %d times, and the handler %d times", s, got.logins, got.counts[handlerRuns])
		}
		if len(got.warnings) > 0 {
			t.Errorf("%v: the guard warns: %q", s, got.warnings)
		}
	}
}
