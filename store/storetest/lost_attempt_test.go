package storetest_test

import (
	"context"
	"maps"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/storetest"
)

func init() { maps.Copy(brokenStores, storesThatHideLostAttempts) }

// storesThatHideLostAttempts maps the name of a test to a store that must fail it.
var storesThatHideLostAttempts = map[string]brokenStore{
	// With NoTakeover, a repeated call gets the caller's own reservation.
	"LostAttempt/NoTakeover_changes_nothing_without_a_lost_attempt": {
		reserve: func(ctx context.Context, r *reference, claim store.Claim) (store.Reservation, error) {
			if record, err := r.Load(ctx, claim.Key); err == nil && claim.NoTakeover {
				return store.Reservation{Existing: record}, nil
			}
			return r.Reserve(ctx, claim)
		},
	},
	// With NoTakeover, the store takes the key over and does not report it.
	"LostAttempt/NoTakeover_returns_the_lost_attempt_or_reports_the_takeover": {
		reserve: func(ctx context.Context, r *reference, claim store.Claim) (store.Reservation, error) {
			hides := claim.NoTakeover
			claim.NoTakeover = false
			got, err := r.Reserve(ctx, claim)
			got.TakenOver = got.TakenOver && !hides
			return got, err
		},
	},
	// The store masks long hexadecimal numbers, which look like secrets.
	"LostAttempt/evidence_is_returned_unchanged": {
		reserve: func(ctx context.Context, r *reference, claim store.Claim) (store.Reservation, error) {
			claim.Audit = strings.ReplaceAll(claim.Audit, "0123456789abcdef", "****")
			return r.Reserve(ctx, claim)
		},
	},
	// With NoTakeover, the store returns the lost attempt but keeps the writes of the mutation.
	"LostAttemptTransact/with_NoTakeover_Transact_returns_the_lost_attempt_or_replaces_it": {
		transact: func(ctx context.Context, r *reference, claim store.Claim, mutation store.Mutation) (*store.Record, error) {
			if record, err := r.Load(ctx, claim.Key); err == nil && record.LeaseExpired && claim.NoTakeover {
				_, _, err := mutation(ctx)
				return record, err
			}
			return r.Transact(ctx, claim, mutation)
		},
	},
}

// lenientStore ignores NoTakeover and truncates Audit to 64 bytes. That is safe, so it must pass.
type lenientStore struct{ *reference }

func lenient(claim store.Claim) store.Claim {
	claim.NoTakeover, claim.Audit = false, claim.Audit[:min(len(claim.Audit), 64)]
	return claim
}

func (s lenientStore) Reserve(ctx context.Context, claim store.Claim) (store.Reservation, error) {
	return s.reference.Reserve(ctx, lenient(claim))
}

func (s lenientStore) Transact(ctx context.Context, claim store.Claim, mutation store.Mutation) (*store.Record, error) {
	return s.reference.Transact(ctx, lenient(claim), mutation)
}

func TestLenientStore(t *testing.T) {
	t.Parallel()
	open := func(tb testing.TB) storetest.Instance {
		instance := openReference(tb)
		instance.Store = lenientStore{instance.Store.(*reference)}
		return instance
	}
	storetest.Run(t, open)
	storetest.RunTransactional(t, open)
}
