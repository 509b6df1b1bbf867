package storetest

import (
	"context"
	"errors"
	"time"

	"github.com/onceberg/onceberg/store"
)

// forbiddenMutation is a mutation that must not run.
func (t *tester) forbiddenMutation(context.Context) (store.Outcome, store.Decision, error) {
	t.Error("the mutation ran although a record holds the key")
	return store.Outcome{}, store.Abort, nil
}

// tryTakeover ends the lease of a running transaction and reserves its key for retry. A store may
// prevent that, for example with a lock, so it ignores errors.
func (t *tester) tryTakeover(running, retry store.Claim) bool {
	ctx, cancel := context.WithTimeout(t.ctx, 5*time.Second)
	defer cancel()
	_ = t.Store.Renew(ctx, running.Key, running.Token, 0)
	t.advance(0)
	got, err := t.Store.Reserve(ctx, retry)
	return got.Acquired && err == nil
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
	{"an attempt that loses its key is rolled back", func(t *tester) {
		claim := newClaim()
		retry := newAttempt(claim)
		var isLost bool
		record, err := t.Store.(store.Exclusive).Transact(t.ctx, claim, func(ctx context.Context) (store.Outcome, store.Decision, error) {
			isLost = t.tryTakeover(claim, retry)
			return t.mutationWithRow(claim, successOutcome(), store.Commit)(ctx)
		})
		if !isLost {
			return
		}
		if record == nil {
			t.wantErr("Transact", err, store.ErrLeaseLost)
		}
		t.wantRows(claim, 0)
		t.wantHeld(retry)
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
