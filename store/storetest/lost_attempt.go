package storetest

import (
	"strings"

	"github.com/onceberg/onceberg/store"
)

// This file tests the parts of the contract that tell the guard about a lost attempt:
// Claim.NoTakeover and Claim.Audit.

// These have the same format and length as the evidence that the guard stores in Audit.
const (
	shortEvidence = `unobserved start=1772366400000 before="" file=""`
	longEvidence  = `unobserved start=1772366400000 before="0123456789abcdef01234567" file="89abcdef0123456789abcdef"`
)

var lostAttemptTests = []test{
	{"NoTakeover changes nothing without a lost attempt", func(t *tester) {
		for _, claim := range []store.Claim{newClaim(), claimForOtherRequest(t.claimWithExpiredRecord())} {
			claim.NoTakeover = true
			t.acquire(claim)
			t.acquire(claim) // a repeated call returns the same result
			t.wantHeld(claim)
			t.finalize(claim, successOutcome())
			t.wantFinal(claim, successOutcome())
		}
	}},
	{"NoTakeover returns the lost attempt or reports the takeover", func(t *tester) {
		lost := t.claimWithExpiredLease()
		before := t.load(lost.Key)
		retry := newAttempt(lost)
		retry.Audit = "node b"
		retry.NoTakeover = true
		switch got := t.reserve(retry); {
		case !got.Acquired:
			t.checkLostAttempt(lost, before, got.Existing)
			t.checkLostAttempt(lost, before, t.load(lost.Key))
			retry.NoTakeover = false
			t.takeOver(retry)
		case !got.TakenOver:
			t.Fatal("Reserve() acquired a lost attempt's key with TakenOver = false, want true")
		}
		t.wantHeld(retry)
		t.wantLeaseLost(lost)
	}},
	{"evidence is returned unchanged", func(t *tester) {
		if got := t.auditOfLostAttempt(shortEvidence); got != shortEvidence {
			t.Errorf("Audit is %q, want %q", got, shortEvidence)
		}
		// The guard infers nothing from a truncated tail, so a store with a short column is still
		// safe.
		switch got := t.auditOfLostAttempt(longEvidence); {
		case !strings.HasPrefix(longEvidence, got):
			t.Errorf("Audit is %q, want %q or a prefix of it", got, longEvidence)
		case got != longEvidence:
			t.Logf("the store keeps only %d of the %d bytes of Audit, so more retries get \"state unknown\"", len(got), len(longEvidence))
		}
	}},
}

var lostAttemptTransactTests = []test{
	{"with NoTakeover Transact returns the lost attempt or replaces it", func(t *tester) {
		lost := t.claimWithExpiredLease()
		before := t.load(lost.Key)
		retry := newAttempt(lost)
		retry.NoTakeover = true
		commit := t.mutationWithRow(retry, successOutcome(), store.Commit)
		if record := t.transact(retry, commit); record != nil {
			t.checkLostAttempt(lost, before, record)
			t.wantRows(retry, 0)
			t.checkLostAttempt(lost, before, t.load(lost.Key))
			retry.NoTakeover = false
			t.apply(retry, commit)
		}
		t.wantRows(retry, 1)
		t.wantFinal(retry, successOutcome())
	}},
}

// checkLostAttempt checks that record is lost's expired reservation, with the same timestamps as
// before. The guard compares these to tell whether the attempt's node crashed.
func (t *tester) checkLostAttempt(lost store.Claim, before, record *store.Record) {
	t.Helper()
	t.checkReservation(lost, record)
	if !record.LeaseExpired {
		t.Fatal("LeaseExpired = false for a lost attempt's reservation, want true")
	}
	if !record.CreatedAt.Equal(before.CreatedAt) || !record.LeaseExpiresAt.Equal(before.LeaseExpiresAt) {
		t.Fatalf("got record %+v, want the CreatedAt and LeaseExpiresAt of %+v", record, before)
	}
}

// auditOfLostAttempt stores audit the way the guard does after an unknown outcome, by taking over
// the key and ending the lease. It returns the Audit that the next retry would see.
func (t *tester) auditOfLostAttempt(audit string) string {
	t.Helper()
	claim := newAttempt(t.claimWithExpiredLease())
	claim.Audit = audit
	t.takeOver(claim)
	t.renew(claim, 0)
	t.wait(0)
	loaded := t.load(claim.Key).Audit
	retry := newAttempt(claim)
	retry.NoTakeover = true
	if record := t.reserve(retry).Existing; record != nil && record.Audit != loaded {
		t.Fatalf("Reserve() returned Audit %q, want %q as returned by Load()", record.Audit, loaded)
	}
	return loaded
}
