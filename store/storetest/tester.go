package storetest

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/uuid"

	"github.com/onceberg/onceberg/store"
)

const (
	// long is a lease or retention that does not expire during a test.
	long = time.Hour
	// short is a lease or retention that expires during a test.
	short = 50 * time.Millisecond
	// waitLimit is the longest that a test waits for a condition.
	waitLimit = time.Minute
)

// tester provides the steps that tests are built from. A step fails the test immediately if the
// store returns an unexpected result.
type tester struct {
	Instance
	*testing.T

	ctx context.Context
}

// newClaim returns a claim on a new key, with a long lease and retention.
func newClaim() store.Claim {
	key := uuid.Must(uuid.NewV7()).String()
	return store.Claim{
		Key:   key,
		Token: store.NewToken(),
		Binding: store.Binding{
			Operation: "updateTable ns.orders",
			Principal: sha256.Sum256([]byte("alice")),
			Request:   sha256.Sum256([]byte("a request with key " + key)),
		},
		Lease:  long,
		Retain: long,
		Audit:  "node a",
	}
}

// newAttempt returns a claim for another attempt at the same request.
func newAttempt(claim store.Claim) store.Claim {
	claim.Token = store.NewToken()
	return claim
}

// newAttempts returns claims for n attempts at the same request.
func newAttempts(claim store.Claim, n int) []store.Claim {
	claims := make([]store.Claim, n)
	for i := range claims {
		claims[i] = newAttempt(claim)
	}
	return claims
}

// claimForOtherRequest returns a claim for a different request with the same key.
func claimForOtherRequest(claim store.Claim) store.Claim {
	other := newClaim()
	other.Key = claim.Key
	return other
}

func successOutcome() store.Outcome {
	return store.Outcome{
		Status:  http.StatusOK,
		Header:  http.Header{"Content-Type": {"application/json"}, "ETag": {`"5"`}},
		Kind:    store.KindBody,
		Payload: []byte(`{"metadata-location":"s3://warehouse/ns/orders/00001.metadata.json"}`),
	}
}

func conflictOutcome() store.Outcome {
	return store.Outcome{
		Status:  http.StatusConflict,
		Header:  http.Header{"Content-Type": {"application/json"}},
		Kind:    store.KindBody,
		Payload: []byte(`{"error":{"message":"stale","type":"CommitFailedException","code":409}}`),
	}
}

func (t *tester) reserve(claim store.Claim) store.Reservation {
	t.Helper()
	got, err := t.Store.Reserve(t.ctx, claim)
	if err != nil {
		t.Fatalf("Reserve: %v", err)
	}
	hasOneResult := got.Acquired == (got.Existing == nil)
	isFalseTakeover := got.TakenOver && !got.Acquired
	if !hasOneResult || isFalseTakeover {
		t.Fatalf("Reserve() = %+v, want exactly one of Acquired and Existing, and TakenOver only with Acquired", got)
	}
	return got
}

// acquire reserves a free key.
func (t *tester) acquire(claim store.Claim) {
	t.Helper()
	if got := t.reserve(claim); !got.Acquired || got.TakenOver {
		t.Fatalf("Reserve() = %+v, want a new reservation", got)
	}
}

// takeOver reserves a key that an earlier attempt holds with an expired lease.
func (t *tester) takeOver(claim store.Claim) {
	t.Helper()
	if got := t.reserve(claim); !got.TakenOver {
		t.Fatalf("Reserve() = %+v, want a takeover", got)
	}
}

// existingRecord calls Reserve, which must not acquire the key, and returns the record that holds
// the key.
func (t *tester) existingRecord(claim store.Claim) *store.Record {
	t.Helper()
	got := t.reserve(claim)
	if got.Acquired {
		t.Fatalf("Reserve() acquired a held key (TakenOver: %t), want the existing record", got.TakenOver)
	}
	return got.Existing
}

func (t *tester) finalize(claim store.Claim, outcome store.Outcome) {
	t.Helper()
	if err := t.Store.Finalize(t.ctx, claim.Key, claim.Token, outcome, claim.Retain); err != nil {
		t.Fatalf("Finalize: %v", err)
	}
}

func (t *tester) release(claim store.Claim) {
	t.Helper()
	if err := t.Store.Release(t.ctx, claim.Key, claim.Token); err != nil {
		t.Fatalf("Release: %v", err)
	}
}

func (t *tester) renew(claim store.Claim, lease time.Duration) {
	t.Helper()
	if err := t.Store.Renew(t.ctx, claim.Key, claim.Token, lease); err != nil {
		t.Fatalf("Renew: %v", err)
	}
}

// purge calls PurgeExpired, which must delete want records.
func (t *tester) purge(want, limit int) {
	t.Helper()
	if n, err := t.Store.PurgeExpired(t.ctx, limit); n != want || err != nil {
		t.Fatalf("PurgeExpired(%d) = %d, %v; want %d", limit, n, err, want)
	}
}

func (t *tester) load(key string) *store.Record {
	t.Helper()
	record, err := t.Store.Load(t.ctx, key)
	if err != nil {
		t.Fatalf("Load: %v", err)
	}
	return record
}

func (t *tester) wantAbsent(key string) {
	t.Helper()
	if record, err := t.Store.Load(t.ctx, key); !errors.Is(err, store.ErrNotFound) {
		t.Fatalf("Load() = %+v, %v; want %v", record, err, store.ErrNotFound)
	}
}

// wantReserved checks that Load returns claim's reservation.
func (t *tester) wantReserved(claim store.Claim) {
	t.Helper()
	t.checkReservation(claim, t.load(claim.Key))
}

// wantHeld checks that both Load and Reserve return claim's reservation.
func (t *tester) wantHeld(claim store.Claim) {
	t.Helper()
	t.wantReserved(claim)
	t.checkReservation(claim, t.existingRecord(newAttempt(claim)))
}

// wantFinal checks that both Load and Reserve return claim's record with the given outcome.
func (t *tester) wantFinal(claim store.Claim, outcome store.Outcome) {
	t.Helper()
	t.checkFinal(claim, outcome, t.load(claim.Key))
	t.checkFinal(claim, outcome, t.existingRecord(newAttempt(claim)))
}

func (t *tester) checkReservation(claim store.Claim, record *store.Record) {
	t.Helper()
	if record == nil || record.Final() {
		t.Fatalf("got record %+v, want a reservation", record)
	}
	t.checkClaim(claim, record)
}

func (t *tester) checkFinal(claim store.Claim, outcome store.Outcome, record *store.Record) {
	t.Helper()
	if record == nil || !record.Final() {
		t.Fatalf("got record %+v, want a final record", record)
	}
	t.checkClaim(claim, record)
	// A diff of large payloads would take minutes.
	if !bytes.Equal(outcome.Payload, record.Outcome.Payload) {
		t.Fatalf("got a %d-byte payload that differs from the %d-byte payload that was stored",
			len(record.Outcome.Payload), len(outcome.Payload))
	}
	got := *record.Outcome
	got.Payload, outcome.Payload = nil, nil
	if len(got.Header) == 0 && len(outcome.Header) == 0 {
		got.Header, outcome.Header = nil, nil // a store need not distinguish nil and empty
	}
	if diff := cmp.Diff(outcome, got); diff != "" {
		t.Fatalf("outcome (-want +got):\n%s", diff)
	}
}

func (t *tester) checkClaim(claim store.Claim, record *store.Record) {
	t.Helper()
	want := store.Claim{Key: claim.Key, Token: claim.Token, Binding: claim.Binding, Audit: claim.Audit}
	got := store.Claim{Key: record.Key, Token: record.Token, Binding: record.Binding, Audit: record.Audit}
	if got != want {
		t.Fatalf("record (-want +got):\n%s", cmp.Diff(want, got))
	}
}

func (t *tester) wantErr(call string, err, target error) {
	t.Helper()
	if !errors.Is(err, target) {
		t.Fatalf("%s: got error %v, want %v", call, err, target)
	}
}

// wantLeaseLost checks that all calls with the claim's token return ErrLeaseLost.
func (t *tester) wantLeaseLost(claim store.Claim) {
	t.Helper()
	for _, outcome := range []store.Outcome{conflictOutcome(), successOutcome()} {
		err := t.Store.Finalize(t.ctx, claim.Key, claim.Token, outcome, claim.Retain)
		t.wantErr("Finalize", err, store.ErrLeaseLost)
	}
	t.wantErr("Release", t.Store.Release(t.ctx, claim.Key, claim.Token), store.ErrLeaseLost)
	t.wantErr("Renew", t.Store.Renew(t.ctx, claim.Key, claim.Token, long), store.ErrLeaseLost)
	t.wantErr("Renew to zero", t.Store.Renew(t.ctx, claim.Key, claim.Token, 0), store.ErrLeaseLost)
}

// wait returns once the store's clock has advanced by d. If the clock can't be moved, it reserves a
// key with a lease of d and polls until that can be taken over.
func (t *tester) wait(d time.Duration) {
	t.Helper()
	d += t.ClockPrecision
	if t.Advance != nil {
		t.Advance(d)
		return
	}
	timer := newClaim()
	timer.Lease = d
	t.acquire(timer)
	t.waitFor("the store's clock to move", func() bool {
		next := newAttempt(timer)
		if !t.reserve(next).TakenOver {
			return false
		}
		t.release(next)
		return true
	})
}

// claimWithExpiredLease returns the claim of a reservation whose lease has expired.
func (t *tester) claimWithExpiredLease() store.Claim {
	t.Helper()
	claim := newClaim()
	claim.Lease = short
	t.acquire(claim)
	t.wait(short)
	claim.Lease = long
	return claim
}

// claimWithExpiredRecord returns the claim of a finalized record that has expired.
func (t *tester) claimWithExpiredRecord() store.Claim {
	t.Helper()
	claim := newClaim()
	claim.Retain = short
	t.acquire(claim)
	t.finalize(claim, successOutcome())
	t.wait(short)
	claim.Retain = long
	return claim
}

func (t *tester) waitFor(what string, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(waitLimit); !condition(); {
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting for %s", what)
		}
		<-time.After(5 * time.Millisecond)
	}
}

// stores returns the store and, if possible, a second store on the same data.
func (t *tester) stores() []store.Store {
	t.Helper()
	if t.Reopen == nil {
		return []store.Store{t.Store}
	}
	return []store.Store{t.Store, t.Reopen(t)}
}

// runConcurrently runs n calls of f concurrently and waits for them all. f must not call methods
// that stop the test, such as Fatal.
func runConcurrently(n int, f func(i int)) {
	start := make(chan struct{})
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() {
			<-start
			f(i)
		})
	}
	close(start)
	all.Wait()
}

// reserveAndFinalize reserves and finalizes a new key. It is safe to call from any goroutine.
func (t *tester) reserveAndFinalize(s store.Store, claim store.Claim) error {
	got, err := s.Reserve(t.ctx, claim)
	if err != nil {
		return err
	}
	if !got.Acquired || got.TakenOver {
		t.Errorf("Reserve() of a new key = %+v, want it acquired without a takeover", got)
	}
	return s.Finalize(t.ctx, claim.Key, claim.Token, successOutcome(), claim.Retain)
}

// reserveConcurrently submits all claims at once. Exactly one must acquire the key, and the others
// must get its reservation.
func (t *tester) reserveConcurrently(claims []store.Claim, wantTakenOver bool) {
	t.Helper()
	stores := t.stores()
	results := make([]store.Reservation, len(claims))
	errs := make([]error, len(claims))
	runConcurrently(len(claims), func(i int) {
		results[i], errs[i] = stores[i%len(stores)].Reserve(t.ctx, claims[i])
	})
	winner := -1
	for i, result := range results {
		switch {
		case errs[i] != nil:
			t.Fatalf("Reserve: %v", errs[i])
		case result.Acquired && winner >= 0:
			t.Fatal("two callers acquired the same key")
		case result.Acquired && result.TakenOver != wantTakenOver:
			t.Fatalf("TakenOver is %t, want %t", result.TakenOver, wantTakenOver)
		case result.Acquired:
			winner = i
		}
	}
	if winner < 0 {
		t.Fatal("no caller acquired the key")
	}
	for i, result := range results {
		if i != winner {
			t.checkReservation(claims[winner], result.Existing)
		}
	}
	t.wantReserved(claims[winner])
}
