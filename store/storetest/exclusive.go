package storetest

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/onceberg/onceberg/store"
)

// forbiddenMutation is a mutation that must not run.
func (t *tester) forbiddenMutation(context.Context) (store.Outcome, store.Decision, error) {
	t.Error("the mutation ran although a record holds the key")
	return store.Outcome{}, store.Abort, nil
}

// raceTransactWithTakeover ends the lease of a running transaction, and then reserves its key while
// Transact acts on decision.
func (t *tester) raceTransactWithTakeover(decision store.Decision) {
	t.Helper()
	for r := newRace(); r.next(); {
		claim := newClaim()
		retry := newAttempt(claim)
		resume := t.pauseTransact(claim, t.mutationWithRow(claim, successOutcome(), decision))
		ctx, cancel := context.WithTimeout(t.ctx, 5*time.Second)
		err := t.Store.Renew(ctx, claim.Key, claim.Token, 0)
		cancel()
		if err != nil { // a store may protect the reservation, for example with a lock
			_, _ = resume()
			return
		}
		t.advance(0)

		var got store.Reservation
		var holder *store.Record
		var transactErr error
		r.run(func() { holder, transactErr = resume() }, func() { got, err = t.Store.Reserve(t.ctx, retry) })
		t.wantErr("Reserve", err, nil)
		if got.Acquired {
			t.wantRows(claim, 0)
			t.wantHeld(retry)
		}
		if got.Acquired && decision == store.Commit && holder == nil {
			t.wantErr("Transact, after a concurrent Reserve took its key", transactErr, store.ErrLeaseLost)
		}
		if decision == store.Commit {
			r.adjust(!got.Acquired)
		} else { // the result may not show which call won
			r.delay = r.round%(2*raceSteps) - raceSteps
		}
	}
}

// pauseTransact starts a transaction that waits just before its mutation. resume returns its result.
func (t *tester) pauseTransact(claim store.Claim, mutation store.Mutation) (resume func() (*store.Record, error)) {
	paused, resumed, done := make(chan struct{}), make(chan struct{}), make(chan struct{})
	pause := sync.OnceFunc(func() { close(paused) })
	var record *store.Record
	var err error
	go func() {
		defer close(done)
		defer pause()
		record, err = t.Store.(store.Exclusive).Transact(t.ctx, claim, func(ctx context.Context) (store.Outcome, store.Decision, error) {
			pause()
			<-resumed
			return mutation(ctx)
		})
	}()
	<-paused
	return func() (*store.Record, error) {
		close(resumed)
		<-done
		return record, err
	}
}

var exclusiveTests = []test{
	{"no other mutation runs during or after an attempt", func(t *tester) {
		claim := newClaim()
		stores := t.stores()
		wantHeld := func(final bool) {
			for _, s := range stores {
				for _, other := range []store.Claim{newAttempt(claim), claimForOtherRequest(claim)} {
					record, err := s.(store.Transactional).Transact(t.ctx, other, t.forbiddenMutation)
					isFirstAttempt := record != nil && record.Token == claim.Token
					if err != nil || !isFirstAttempt || record.Final() != final {
						t.Errorf("Transact() = %+v, %v; want the first attempt's record", record, err)
					}
				}
			}
		}
		t.apply(claim, func(ctx context.Context) (store.Outcome, store.Decision, error) {
			wantHeld(false)
			return t.mutationWithRow(claim, successOutcome(), store.Commit)(ctx)
		})
		wantHeld(true)
	}},
	{"a commit races with a takeover", func(t *tester) { t.raceTransactWithTakeover(store.Commit) }},
	{"a rollback races with a takeover", func(t *tester) { t.raceTransactWithTakeover(store.Abort) }},
	// A store may give up after conflicts, but must keep every write that it acknowledges.
	{"concurrent mutations lose no writes", func(t *tester) {
		shared := newClaim()
		add := t.mutationWithRow(shared, successOutcome(), store.Commit)
		s := t.Store.(store.Exclusive)
		var acknowledged atomic.Int64
		runConcurrently(16, func(i int) {
			var err error
			if i%2 == 0 {
				_, err = s.Transact(t.ctx, newClaim(), add)
			} else {
				err = s.RunInTransaction(t.ctx, func(ctx context.Context) error { return t.Counter.Add(ctx, string(shared.Token)) })
			}
			if err == nil {
				acknowledged.Add(1)
			}
		})
		t.wantRows(shared, int(acknowledged.Load()))
	}},
	{"a mutation without a key has a transaction", func(t *tester) {
		for rows, failure := range []error{errBackend, nil} {
			claim := newClaim()
			err := t.Store.(store.Exclusive).RunInTransaction(t.ctx, func(ctx context.Context) error {
				return errors.Join(t.Counter.Add(ctx, string(claim.Token)), failure)
			})
			if !errors.Is(err, failure) {
				t.Errorf("RunInTransaction() = %v, want %v", err, failure)
			}
			t.wantRows(claim, rows)
		}
	}},
}
