package storetest

import (
	"sync/atomic"
	"time"

	"github.com/onceberg/onceberg/store"
)

var expiryTests = []test{
	{"an expired final record is absent", func(t *tester) {
		old := t.claimWithExpiredRecord()
		t.wantAbsent(old.Key)
		next := claimForOtherRequest(old)
		t.acquire(next)
		t.wantLeaseLost(old)
		t.wantHeld(next)
		t.finalize(next, conflictOutcome())
		t.wantFinal(next, conflictOutcome())
	}},
	{"one of 16 callers acquires an expired key", func(t *tester) {
		t.reserveConcurrently(newAttempts(t.claimWithExpiredRecord(), 16), false)
	}},
	{"the retention of the outcome replaces that of the reservation", func(t *tester) {
		shorter := newClaim()
		t.acquire(shorter)
		shorter.Retain = short
		t.finalize(shorter, successOutcome())
		t.wait(short)
		t.wantAbsent(shorter.Key)
		if t.Advance == nil {
			return // the rest would take hours
		}
		longer := newClaim()
		t.acquire(longer)
		longer.Retain = 3 * long
		t.finalize(longer, successOutcome())
		t.wait(2 * long)
		t.wantFinal(longer, successOutcome())
	}},
}

// addExpiredRecords adds n finalized records and waits for them to expire.
func (t *tester) addExpiredRecords(n int) {
	t.Helper()
	var next atomic.Int64
	runConcurrently(8, func(int) {
		for next.Add(1) <= int64(n) {
			claim := newClaim()
			claim.Retain = short
			if err := t.reserveAndFinalize(t.Store, claim); err != nil {
				t.Error(err)
				return
			}
		}
	})
	if t.Failed() {
		t.FailNow()
	}
	t.wait(short)
}

var purgeTests = []test{
	{"PurgeExpired respects its limit", func(t *tester) {
		t.purge(0, 3)
		t.addExpiredRecords(7)
		t.purge(3, 3)
		t.purge(3, 3)
		t.purge(1, 3)
		t.purge(0, 3)
	}},
	{"records that have not expired stay", func(t *tester) {
		final := newClaim()
		running := newClaim()
		t.acquire(final)
		t.finalize(final, successOutcome())
		running.Retain = short
		t.acquire(running)
		lapsed := t.claimWithExpiredLease()
		t.addExpiredRecords(3)
		t.purge(3, 10)
		t.wantFinal(final, successOutcome())
		t.wantReserved(running)
		t.takeOver(newAttempt(lapsed))
	}},
	{"a reservation is deleted after lease and retention", func(t *tester) {
		claim := newClaim()
		claim.Lease = short
		claim.Retain = short
		t.acquire(claim)
		t.wait(short)
		t.purge(1, 10)
		t.wantLeaseLost(claim)
		again := newClaim()
		again.Key = claim.Key
		t.acquire(again)
		t.purge(0, 10)
	}},
	{"several callers purge while keys are written", func(t *tester) {
		const records, limit = 500, 25
		var inFlight, final []store.Claim
		for range 10 {
			running := newClaim()
			done := newClaim()
			running.Lease = short
			t.acquire(running)
			t.acquire(done)
			t.finalize(done, successOutcome())
			inFlight = append(inFlight, running)
			final = append(final, done)
		}
		t.addExpiredRecords(records)
		stores := t.stores()
		var purged atomic.Int64
		runConcurrently(6, func(i int) {
			for range 50 {
				if i < 3 { // a writer
					if err := t.reserveAndFinalize(t.Store, newClaim()); err != nil {
						t.Error(err)
					}
					continue
				}
				n, err := stores[i%len(stores)].PurgeExpired(t.ctx, limit)
				if err != nil || n > limit {
					t.Errorf("PurgeExpired(%d) = %d, %v; want at most the limit and no error", limit, n, err)
				}
				purged.Add(int64(n))
			}
		})
		t.purge(records-int(purged.Load()), records)
		for i := range inFlight {
			t.wantReserved(inFlight[i])
			t.wantFinal(final[i], successOutcome())
		}
	}},
}

// fillStore reserves keys until the store is full. It spreads them over ten principals, because a
// store may have a per-principal limit.
func (t *tester) fillStore() []store.Claim {
	t.Helper()
	claims := make([]store.Claim, t.Capacity)
	for i := range claims {
		claims[i] = newClaim()
		claims[i].Binding.Principal[0] = byte(i % 10)
		t.acquire(claims[i])
	}
	t.wantFull(newClaim())
	return claims
}

func (t *tester) wantFull(claim store.Claim) {
	t.Helper()
	_, err := t.Store.Reserve(t.ctx, claim)
	t.wantErr("Reserve", err, store.ErrFull)
	t.wantAbsent(claim.Key)
}

// advance moves the clock forward if possible. Unlike wait, it needs no room for another record.
func (t *tester) advance(d time.Duration) {
	if t.Advance != nil {
		t.Advance(d + t.ClockPrecision)
	}
}

var capacityTests = []test{
	{"a full store refuses new keys and keeps its reservations", func(t *tester) {
		claims := t.fillStore()
		for _, claim := range claims {
			t.wantReserved(claim)
		}
		t.release(claims[0])
		t.acquire(newClaim())
		t.wantFull(newClaim())
	}},
	{"a full store still serves its keys", func(t *tester) {
		claims := t.fillStore()
		t.wantHeld(claims[0])
		t.renew(claims[0], long)
		t.finalize(claims[0], successOutcome())
		t.wantFinal(claims[0], successOutcome())
		t.renew(claims[1], 0)
		t.advance(0)
		t.waitFor("a takeover", func() bool { return t.reserve(newAttempt(claims[1])).TakenOver })
	}},
	{"expired records make space", func(t *tester) {
		claims := t.fillStore()
		claims[0].Retain = short
		t.finalize(claims[0], successOutcome())
		t.advance(short)
		t.waitFor("an expired record to make space", func() bool {
			_, err := t.Store.Reserve(t.ctx, newClaim())
			return err == nil
		})
		t.wantFull(newClaim())
		t.wantAbsent(claims[0].Key)
	}},
}
