package storetest

import (
	"context"
	"errors"

	"github.com/onceberg/onceberg/store"
)

// mutationWithRow returns a mutation that adds a row named after claim's token, then returns
// outcome and decision.
func (t *tester) mutationWithRow(claim store.Claim, outcome store.Outcome, decision store.Decision) store.Mutation {
	return func(ctx context.Context) (store.Outcome, store.Decision, error) {
		if err := t.Counter.Add(ctx, string(claim.Token)); err != nil {
			return store.Outcome{}, store.Abort, err
		}
		return outcome, decision, nil
	}
}

// transact runs a mutation and returns the record that holds the key, or nil.
func (t *tester) transact(claim store.Claim, mutation store.Mutation) *store.Record {
	t.Helper()
	record, err := t.Store.(store.Transactional).Transact(t.ctx, claim, mutation)
	if err != nil {
		t.Fatalf("Transact: %v", err)
	}
	return record
}

// apply runs a mutation, and fails the test if another record holds its key.
func (t *tester) apply(claim store.Claim, mutation store.Mutation) {
	t.Helper()
	if record := t.transact(claim, mutation); record != nil {
		t.Fatalf("Transact() = %+v, want nil: no other record should hold the key", record)
	}
}

// wantRows checks the number of rows with the claim's token.
func (t *tester) wantRows(claim store.Claim, want int) {
	t.Helper()
	if n, err := t.Counter.Count(t.ctx, string(claim.Token)); n != want || err != nil {
		t.Fatalf("Count() = %d, %v; want %d rows in the backend", n, err, want)
	}
}

var transactTests = []test{
	{"Commit keeps the writes and the outcome", func(t *tester) {
		for _, body := range t.payloads() {
			claim := newClaim()
			claim.Retain = 2 * long
			outcome := successOutcome()
			outcome.Payload = body
			run := t.measure(func() { t.apply(claim, t.mutationWithRow(claim, outcome, store.Commit)) })
			t.wantRows(claim, 1)
			for _, record := range []*store.Record{t.load(claim.Key), t.existingRecord(newAttempt(claim))} {
				t.checkFinal(claim, outcome, record)
				t.checkTimes(times{created: run, finalized: run, expires: run.add(2 * long)}, record)
			}
		}
	}},
	{"Reject keeps only the outcome", func(t *tester) {
		claim := newClaim()
		t.apply(claim, t.mutationWithRow(claim, conflictOutcome(), store.Reject))
		t.wantRows(claim, 0)
		t.wantFinal(claim, conflictOutcome())
	}},
	{"Abort keeps nothing", func(t *tester) {
		claim := newClaim()
		t.apply(claim, t.mutationWithRow(claim, conflictOutcome(), store.Abort))
		t.wantRows(claim, 0)
		t.wantAbsent(claim.Key)
		next := newAttempt(claim)
		t.apply(next, t.mutationWithRow(next, successOutcome(), store.Commit))
		t.wantRows(next, 1)
		t.wantFinal(next, successOutcome())
	}},
	{"a mutation reads its own writes", func(t *tester) {
		claim := newClaim()
		add := t.mutationWithRow(claim, successOutcome(), store.Commit)
		t.apply(claim, func(ctx context.Context) (store.Outcome, store.Decision, error) {
			outcome, decision, err := add(ctx)
			if n, errCount := t.Counter.Count(ctx, string(claim.Token)); n != 1 || errCount != nil {
				t.Errorf("Count() inside the mutation = %d, %v; want 1", n, errCount)
			}
			return outcome, decision, err
		})
		t.wantRows(claim, 1)
	}},
	{"a mutation without writes is recorded", func(t *tester) {
		claim := newClaim()
		t.apply(claim, func(context.Context) (store.Outcome, store.Decision, error) {
			return successOutcome(), store.Commit, nil
		})
		t.wantFinal(claim, successOutcome())
	}},
	{"one of 16 identical requests is applied", func(t *tester) {
		for decision, outcome := range map[store.Decision]store.Outcome{store.Commit: successOutcome(), store.Reject: conflictOutcome()} {
			claims := newAttempts(newClaim(), 16)
			stores := t.stores()
			records := make([]*store.Record, len(claims))
			errs := make([]error, len(claims))
			runConcurrently(len(claims), func(i int) {
				s := stores[i%len(stores)].(store.Transactional)
				records[i], errs[i] = s.Transact(t.ctx, claims[i], t.mutationWithRow(claims[i], outcome, decision))
			})
			applied := -1
			for i := range claims {
				isAppliedTwice := records[i] == nil && applied >= 0
				if errs[i] != nil || isAppliedTwice {
					t.Fatalf("concurrent Transact() returned error %v (applied twice: %t), want no error and one request applied",
						errs[i], isAppliedTwice)
				}
				if records[i] == nil {
					applied = i
				}
			}
			if applied < 0 {
				t.Fatal("no request was applied, want exactly one")
			}
			for i := range claims {
				if i == applied && decision == store.Commit {
					t.wantRows(claims[i], 1)
					continue
				}
				t.wantRows(claims[i], 0)
				if i == applied {
					continue
				}
				// An Exclusive store returns the reservation while the first attempt runs.
				if records[i].Final() || records[i].Token != claims[applied].Token {
					t.checkFinal(claims[applied], outcome, records[i])
				}
			}
			t.wantFinal(claims[applied], outcome)
		}
	}},
	// This must work even if the database allows only one writer.
	{"requests with different keys are all applied", func(t *tester) {
		claims := make([]store.Claim, 80)
		for i := range claims {
			claims[i] = newClaim()
		}
		runConcurrently(16, func(i int) {
			for _, claim := range claims[i*5 : (i+1)*5] {
				mutation := t.mutationWithRow(claim, successOutcome(), store.Commit)
				record, err := t.Store.(store.Transactional).Transact(t.ctx, claim, mutation)
				if err != nil || record != nil {
					t.Errorf("Transact() = %v, %v; want nil, nil", record, err)
				}
			}
		})
		for _, claim := range claims {
			t.wantRows(claim, 1)
			t.wantFinal(claim, successOutcome())
		}
	}},
}

var existingTests = []test{
	{"a final record holds its key", func(t *tester) {
		for first, outcome := range map[store.Decision]store.Outcome{store.Commit: successOutcome(), store.Reject: conflictOutcome()} {
			claim := newClaim()
			t.apply(claim, t.mutationWithRow(claim, outcome, first))
			for _, decision := range []store.Decision{store.Commit, store.Reject} {
				// The caller compares the bindings.
				for _, next := range []store.Claim{newAttempt(claim), claimForOtherRequest(claim)} {
					t.checkFinal(claim, outcome, t.transact(next, t.mutationWithRow(next, conflictOutcome(), decision)))
					t.wantRows(next, 0)
				}
			}
			t.wantFinal(claim, outcome)
		}
	}},
	{"a reservation with a running lease holds its key", func(t *tester) {
		for _, decision := range []store.Decision{store.Commit, store.Reject} {
			holder := newClaim()
			t.acquire(holder)
			next := newAttempt(holder)
			t.checkReservation(holder, t.transact(next, t.mutationWithRow(next, conflictOutcome(), decision)))
			t.wantRows(next, 0)
			t.finalize(holder, successOutcome())
			t.wantFinal(holder, successOutcome())
		}
	}},
	{"an expired record does not hold its key", func(t *tester) {
		for _, decision := range []store.Decision{store.Commit, store.Reject} {
			next := claimForOtherRequest(t.claimWithExpiredRecord())
			t.apply(next, t.mutationWithRow(next, conflictOutcome(), decision))
			t.wantFinal(next, conflictOutcome())
		}
	}},
	// The lost attempt ran on a node in two-phase mode. A successful retry settles the outcome.
	{"Commit replaces a reservation with an expired lease", func(t *tester) {
		lost := t.claimWithExpiredLease()
		retry := newAttempt(lost)
		t.apply(retry, t.mutationWithRow(retry, successOutcome(), store.Commit))
		t.wantRows(retry, 1)
		t.wantLeaseLost(lost)
		t.wantFinal(retry, successOutcome())
	}},
	// The lost attempt may have succeeded and caused the rejection, for this retry and the next.
	{"Reject and Abort keep a reservation with an expired lease", func(t *tester) {
		lost := t.claimWithExpiredLease()
		for range 2 {
			retry := newAttempt(lost)
			record := t.transact(retry, t.mutationWithRow(retry, conflictOutcome(), store.Reject))
			t.checkReservation(lost, record)
			if !record.LeaseExpired {
				t.Error("Transact() returned a record with LeaseExpired = false, want true")
			}
			t.wantRows(retry, 0)
			t.apply(retry, t.mutationWithRow(retry, conflictOutcome(), store.Abort))
			t.wantRows(retry, 0)
			t.wantReserved(lost)
		}
		t.takeOver(newAttempt(lost))
	}},
	{"a reservation with an expired lease holds its key against other requests", func(t *tester) {
		lost := t.claimWithExpiredLease()
		for _, decision := range []store.Decision{store.Commit, store.Reject} {
			other := claimForOtherRequest(lost)
			t.checkReservation(lost, t.transact(other, t.mutationWithRow(other, conflictOutcome(), decision)))
			t.wantRows(other, 0)
		}
		t.takeOver(newAttempt(lost))
	}},
	{"a probable retry runs only without a record", func(t *tester) {
		final := newClaim()
		final.Retry = true
		t.apply(final, t.mutationWithRow(final, successOutcome(), store.Commit))
		t.wantRows(final, 1)
		t.checkFinal(final, successOutcome(), t.transact(newAttempt(final), t.forbiddenMutation))

		reserved := newClaim()
		reserved.Retry = true
		t.acquire(reserved)
		t.checkReservation(reserved, t.transact(newAttempt(reserved), t.forbiddenMutation))

		retry := newAttempt(t.claimWithExpiredLease())
		retry.Retry = true
		t.apply(retry, t.mutationWithRow(retry, successOutcome(), store.Commit))
		t.wantRows(retry, 1)
		t.wantFinal(retry, successOutcome())
	}},
}

var errBackend = errors.New("an error of the backend")

// wantNoEffect checks that a failed transaction had no effect and doesn't block the next one.
func (t *tester) wantNoEffect(claim store.Claim) {
	t.Helper()
	t.wantRows(claim, 0)
	t.wantAbsent(claim.Key)
	retry := newAttempt(claim)
	t.apply(retry, t.mutationWithRow(retry, successOutcome(), store.Commit))
	t.wantRows(retry, 1)
	t.wantFinal(retry, successOutcome())
}

var failureTests = []test{
	{"an error of the mutation is returned unchanged", func(t *tester) {
		for _, decision := range []store.Decision{store.Abort, store.Commit, store.Reject} {
			claim := newClaim()
			add := t.mutationWithRow(claim, successOutcome(), decision)
			record, err := t.Store.(store.Transactional).Transact(t.ctx, claim,
				func(ctx context.Context) (store.Outcome, store.Decision, error) {
					outcome, decision, err := add(ctx)
					if err != nil {
						t.Errorf("Add: %v", err)
					}
					return outcome, decision, errBackend
				})
			if err != errBackend || record != nil { //nolint:errorlint // must not be wrapped
				t.Fatalf("Transact() = %+v, %v; want nil, %v", record, err, errBackend)
			}
			t.wantNoEffect(claim)
		}
	}},
	{"a panic of the mutation rolls back", func(t *tester) {
		claim := newClaim()
		add := t.mutationWithRow(claim, successOutcome(), store.Commit)
		func() {
			defer func() {
				if r := recover(); r != errBackend { //nolint:errorlint // the value of the panic
					t.Errorf("Transact() panicked with %v, want %v", r, errBackend)
				}
			}()
			_, err := t.Store.(store.Transactional).Transact(t.ctx, claim,
				func(ctx context.Context) (store.Outcome, store.Decision, error) {
					if _, _, err := add(ctx); err != nil {
						t.Errorf("Add: %v", err)
					}
					panic(errBackend)
				})
			t.Errorf("Transact() returned %v, want a panic", err)
		}()
		t.wantNoEffect(claim)
	}},
	// This simulates a crash before the commit.
	{"a cancelled context rolls back", func(t *tester) {
		for _, decision := range []store.Decision{store.Commit, store.Reject} {
			for _, before := range []bool{true, false} {
				claim := newClaim()
				ctx, cancel := context.WithCancel(t.ctx)
				if before {
					cancel()
				}
				add := t.mutationWithRow(claim, successOutcome(), decision)
				record, err := t.Store.(store.Transactional).Transact(ctx, claim,
					func(ctx context.Context) (store.Outcome, store.Decision, error) {
						defer cancel()
						return add(ctx)
					})
				t.wantErr("Transact", err, context.Canceled)
				if record != nil {
					t.Fatalf("Transact() returned record %+v along with an error, want nil", record)
				}
				t.wantNoEffect(claim)
			}
		}
	}},
	{"a closed store does not run the mutation", func(t *tester) {
		if err := t.Store.Close(); err != nil {
			t.Fatalf("Close: %v", err)
		}
		_, err := t.Store.(store.Transactional).Transact(t.ctx, newClaim(),
			func(context.Context) (store.Outcome, store.Decision, error) {
				t.Error("Transact() ran the mutation on a closed store")
				return store.Outcome{}, store.Abort, nil
			})
		t.wantErr("Transact", err, store.ErrClosed)
	}},
}
