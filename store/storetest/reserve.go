package storetest

import (
	"github.com/onceberg/onceberg/store"
)

var reserveTests = []test{
	{"a new key is acquired", func(t *tester) {
		claim := newClaim()
		t.wantAbsent(claim.Key)
		t.acquire(claim)
		t.wantHeld(claim)
	}},
	{"one of 64 callers acquires the key", func(t *tester) {
		t.reserveConcurrently(newAttempts(newClaim(), 64), false)
	}},
	{"another claim changes nothing", func(t *tester) {
		claim := newClaim()
		t.acquire(claim)
		other := newAttempt(claim)
		other.Audit = "node b"
		t.checkReservation(claim, t.existingRecord(other))
		t.wantReserved(claim)
		t.wantLeaseLost(other)
		t.finalize(claim, successOutcome())
		t.checkFinal(claim, successOutcome(), t.existingRecord(other))
		t.wantFinal(claim, successOutcome())
	}},
	// The caller compares the bindings.
	{"another request gets the record", func(t *tester) {
		claim := newClaim()
		t.acquire(claim)
		t.checkReservation(claim, t.existingRecord(claimForOtherRequest(claim)))
		t.finalize(claim, successOutcome())
		t.checkFinal(claim, successOutcome(), t.existingRecord(claimForOtherRequest(claim)))
	}},
	// There must be no conflict and no deadlock.
	{"different keys can be reserved at the same time", func(t *tester) {
		stores := t.stores()
		runConcurrently(16, func(i int) {
			for range 20 {
				if err := t.reserveAndFinalize(stores[i%len(stores)], newClaim()); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}},
	{"a repeated call returns the same result", func(t *tester) {
		claim := newClaim()
		t.acquire(claim)
		t.acquire(claim)
		t.wantReserved(claim)
		t.release(claim)
		t.wantAbsent(claim.Key)
		t.acquire(claim)
		t.finalize(claim, successOutcome())
		t.checkFinal(claim, successOutcome(), t.existingRecord(claim))
	}},
	{"a probable retry gets the same result", func(t *tester) {
		claim := newClaim()
		claim.Retry = true
		t.acquire(claim)
		t.wantHeld(claim)
		t.acquire(claim)
		t.finalize(claim, successOutcome())
		t.wantFinal(claim, successOutcome())
		retry := newAttempt(t.claimWithExpiredLease())
		retry.Retry = true
		t.takeOver(retry)
		t.wantHeld(retry)
	}},
}

var leaseTests = []test{
	{"a running lease is not taken over, even if the retention is short", func(t *tester) {
		claim := newClaim()
		claim.Retain = short
		t.acquire(claim)
		t.wait(short)
		t.wantHeld(claim)
	}},
	{"an expired lease is taken over", func(t *tester) {
		lost := t.claimWithExpiredLease()
		next := newAttempt(lost)
		next.Audit = "node b"
		t.takeOver(next)
		t.wantReserved(next)
		t.takeOver(next) // a repeated call returns the same result
		t.wait(short)
		t.wantHeld(next)
		t.finalize(next, successOutcome())
		t.wantFinal(next, successOutcome())
	}},
	{"one of 64 callers takes over", func(t *tester) {
		t.reserveConcurrently(newAttempts(t.claimWithExpiredLease(), 64), true)
	}},
	// A reused key must be rejected even after a crash.
	{"another request does not take over", func(t *tester) {
		lost := t.claimWithExpiredLease()
		t.checkReservation(lost, t.existingRecord(claimForOtherRequest(lost)))
		otherPrincipal := newAttempt(lost)
		otherPrincipal.Binding.Principal[0]++
		t.checkReservation(lost, t.existingRecord(otherPrincipal))
		t.takeOver(newAttempt(lost))
	}},
	{"the key is free after lease and retention", func(t *tester) {
		claim := newClaim()
		claim.Lease = short
		claim.Retain = short
		t.acquire(claim)
		t.wait(short)
		t.wantAbsent(claim.Key)
		next := claimForOtherRequest(claim)
		t.acquire(next)
		t.wantHeld(next)
	}},
	{"LeaseExpired reports whether the lease has expired", func(t *tester) {
		claim := newClaim()
		want := func(expired bool) {
			t.Helper()
			for _, record := range []*store.Record{t.load(claim.Key), t.existingRecord(claimForOtherRequest(claim))} {
				if record.LeaseExpired != expired {
					t.Errorf("LeaseExpired is %t, want %t", record.LeaseExpired, expired)
				}
			}
		}
		claim.Lease = short
		t.acquire(claim)
		t.renew(claim, long)
		want(false)
		t.renew(claim, 0)
		t.wait(0)
		want(true)
		next := newAttempt(claim)
		next.Lease = long
		t.takeOver(next)
		want(false)
		t.renew(next, 0)
		t.wait(0)
		t.finalize(next, successOutcome())
		want(false)
	}},
	{"Renew extends a lease", func(t *tester) {
		claim := newClaim()
		claim.Lease = short
		t.acquire(claim)
		t.renew(claim, long)
		t.wait(short)
		t.wantHeld(claim)
		t.finalize(claim, successOutcome())
		t.wantFinal(claim, successOutcome())
	}},
	{"Renew extends an expired lease", func(t *tester) {
		claim := t.claimWithExpiredLease()
		t.renew(claim, long)
		t.wantHeld(claim)
	}},
	{"Renew extends a short retention", func(t *tester) {
		claim := newClaim()
		claim.Retain = short
		t.acquire(claim)
		t.renew(claim, 2*long)
		t.wait(short)
		t.wantHeld(claim)
		t.purge(0, 10)
		t.wantReserved(claim)
	}},
	{"Renew to zero ends the lease", func(t *tester) {
		claim := newClaim()
		t.acquire(claim)
		t.renew(claim, 0)
		t.wait(0) // the end of the lease may be rounded
		t.wantReserved(claim)
		next := newAttempt(claim)
		t.takeOver(next)
		t.wantLeaseLost(claim)
		t.wantReserved(next)
	}},
}

var tokenTests = []test{
	// The first attempt keeps running after a second has taken over its reservation.
	{"a lost token changes nothing", func(t *tester) {
		lost := t.claimWithExpiredLease()
		next := newAttempt(lost)
		t.takeOver(next)
		t.wantLeaseLost(lost)
		t.wantReserved(next)
		t.finalize(next, successOutcome())
		t.wantLeaseLost(lost)
		t.wantFinal(next, successOutcome())

		lost = t.claimWithExpiredLease()
		next = newAttempt(lost)
		t.takeOver(next)
		t.release(next)
		t.wantLeaseLost(lost)
		t.wantAbsent(lost.Key)
	}},
	{"the token of another key changes nothing", func(t *tester) {
		one, two := newClaim(), newClaim()
		t.acquire(one)
		t.acquire(two)
		mixed := one
		mixed.Token = two.Token
		t.wantLeaseLost(mixed)
		t.wantReserved(one)
		t.wantReserved(two)
	}},
	{"the token of an unknown key changes nothing", func(t *tester) {
		claim := newClaim()
		t.wantLeaseLost(claim)
		t.wantAbsent(claim.Key)
	}},
	{"Finalize can be repeated and keeps the first outcome", func(t *tester) {
		claim := newClaim()
		t.acquire(claim)
		t.finalize(claim, successOutcome())
		repeated := successOutcome()
		repeated.Payload = []byte(`{}`)
		t.finalize(claim, repeated)
		err := t.Store.Finalize(t.ctx, claim.Key, claim.Token, conflictOutcome(), claim.Retain)
		t.wantErr("Finalize with another status", err, store.ErrLeaseLost)
		t.wantFinal(claim, successOutcome())
	}},
	{"16 identical calls of Finalize succeed", func(t *tester) {
		claim := newClaim()
		t.acquire(claim)
		stores := t.stores()
		runConcurrently(16, func(i int) {
			if err := stores[i%len(stores)].Finalize(t.ctx, claim.Key, claim.Token, successOutcome(), claim.Retain); err != nil {
				t.Errorf("Finalize: %v", err)
			}
		})
		t.wantFinal(claim, successOutcome())
	}},
	{"an expired lease can be finalized or released if nobody took it over", func(t *tester) {
		claim := t.claimWithExpiredLease()
		t.finalize(claim, successOutcome())
		t.wantFinal(claim, successOutcome())
		claim = t.claimWithExpiredLease()
		t.release(claim)
		t.acquire(newAttempt(claim))
	}},
	{"Finalize refuses an impossible outcome", func(t *tester) {
		claim := newClaim()
		t.acquire(claim)
		for _, outcome := range []store.Outcome{
			{Status: 99, Kind: store.KindBody},
			{Status: 600, Kind: store.KindBody},
			{Status: 200},
			{Status: 200, Kind: "gzip"},
			{Status: 200, Kind: store.KindOmitted, Payload: []byte("{}")},
		} {
			t.wantErr("Finalize", t.Store.Finalize(t.ctx, claim.Key, claim.Token, outcome, claim.Retain), store.ErrCorrupt)
		}
		t.wantReserved(claim)
	}},
	{"a released key is new", func(t *tester) {
		claim := newClaim()
		t.acquire(claim)
		t.release(claim)
		t.wantAbsent(claim.Key)
		t.wantLeaseLost(claim)
		next := claimForOtherRequest(claim)
		t.acquire(next)
		t.wantReserved(next)
	}},
	{"a final record can be neither released nor renewed", func(t *tester) {
		claim := newClaim()
		t.acquire(claim)
		t.finalize(claim, successOutcome())
		t.wantErr("Release", t.Store.Release(t.ctx, claim.Key, claim.Token), store.ErrLeaseLost)
		t.wantErr("Renew", t.Store.Renew(t.ctx, claim.Key, claim.Token, long), store.ErrLeaseLost)
		t.wantFinal(claim, successOutcome())
	}},
}
