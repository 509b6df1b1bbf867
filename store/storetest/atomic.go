package storetest

import (
	"runtime"
	"sync/atomic"
	"time"

	"github.com/onceberg/onceberg/store"
)

// This file tests that each call checks and writes a record in one step. Otherwise a paused node
// could overwrite or delete the record of the attempt that replaced it.

var atomicTests = []test{
	{"Finalize races with a takeover", func(t *tester) {
		t.raceWithTakeover(func(lost store.Claim) error {
			return t.Store.Finalize(t.ctx, lost.Key, lost.Token, successOutcome(), lost.Retain)
		})
	}},
	{"Release races with a takeover", func(t *tester) {
		t.raceWithTakeover(func(lost store.Claim) error { return t.Store.Release(t.ctx, lost.Key, lost.Token) })
	}},
	{"Renew races with a takeover", func(t *tester) {
		t.raceWithTakeover(func(lost store.Claim) error { return t.Store.Renew(t.ctx, lost.Key, lost.Token, long) })
	}},
	{"Renew races with Finalize", func(t *tester) {
		for r := newRace(); r.next(); {
			claim := newClaim()
			t.acquire(claim)
			var renewErr, err error
			r.run(
				func() { renewErr = t.Store.Renew(t.ctx, claim.Key, claim.Token, long) },
				func() { err = t.Store.Finalize(t.ctx, claim.Key, claim.Token, successOutcome(), claim.Retain) },
			)
			t.wantErr("Finalize", err, nil)
			t.wantFinal(claim, successOutcome())
			r.adjust(renewErr == nil)
		}
	}},
	{"PurgeExpired races with a new reservation", func(t *tester) {
		for r := newRace(); r.next(); {
			again := newAttempt(t.claimWithExpiredRecord())
			var purged int
			var purgeErr, err error
			r.run(
				func() { purged, purgeErr = t.Store.PurgeExpired(t.ctx, 10) },
				func() { _, err = t.Store.Reserve(t.ctx, again) },
			)
			t.wantErr("PurgeExpired", purgeErr, nil)
			t.wantErr("Reserve", err, nil)
			t.wantHeld(again)
			r.adjust(purged > 0)
		}
	}},
}

// raceWithTakeover makes a lost attempt's late call while a retry reserves its key. Either the call
// or the takeover must succeed, but not both.
func (t *tester) raceWithTakeover(call func(lost store.Claim) error) {
	t.Helper()
	stores := t.stores()
	for r := newRace(); r.next(); {
		lost := t.claimWithExpiredLease()
		retry := newAttempt(lost)
		var got store.Reservation
		var callErr, err error
		r.run(
			func() { callErr = call(lost) },
			func() { got, err = stores[len(stores)-1].Reserve(t.ctx, retry) },
		)
		t.wantErr("Reserve", err, nil)
		if got.TakenOver {
			t.wantErr("the call, after a concurrent Reserve took over its key", callErr, store.ErrLeaseLost)
		} else {
			t.wantErr("the call, although nobody took over its key", callErr, nil)
		}
		if got.Acquired {
			t.wantHeld(retry)
		}
		r.adjust(callErr == nil)
	}
}

// race runs two calls concurrently for many rounds. One call may always be faster, so each round
// delays the previous winner a little more, until their writes collide.
type race struct {
	start    time.Time
	round    int
	delay    int           // of the first call, or if negative of the second, in steps
	shortest time.Duration // the least time that both calls together have taken
}

// raceSteps is the number of steps in race.shortest, and the largest delay.
const raceSteps = 12

func newRace() *race { return &race{start: time.Now(), shortest: waitLimit} }

// next reports whether to run another round. A fast store gets more, because its writes are harder
// to hit, and one whose clock is slow to expire a lease gets fewer.
func (r *race) next() bool {
	r.round++
	if r.round <= 48 {
		return time.Since(r.start) < 20*time.Second
	}
	return r.round <= 2000 && time.Since(r.start) < 200*time.Millisecond
}

func (r *race) run(first, second func()) {
	calls := []func(){first, second}
	delay := r.shortest * time.Duration(r.delay) / raceSteps
	delays := []time.Duration{delay, -delay}
	var took [2]time.Duration
	var ready atomic.Int32
	runConcurrently(2, func(i int) {
		// Waking a goroutine can take longer than a call, so both spin instead.
		for ready.Add(1); ready.Load() < 2; {
			runtime.Gosched()
		}
		for start := time.Now(); time.Since(start) < delays[i]; {
			runtime.Gosched()
		}
		start := time.Now()
		calls[i]()
		took[i] = time.Since(start)
	})
	r.shortest = min(r.shortest, took[0]+took[1])
}

func (r *race) adjust(firstWon bool) {
	if firstWon {
		r.delay = min(r.delay+1, raceSteps)
	} else {
		r.delay = max(r.delay-1, -raceSteps)
	}
}
