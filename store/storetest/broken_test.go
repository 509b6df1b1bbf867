package storetest_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/onceberg/onceberg/store"
)

// brokenStore is a reference store with one or more replaced methods.
type brokenStore struct {
	*reference

	reserve  func(ctx context.Context, r *reference, claim store.Claim) (store.Reservation, error)
	load     func(ctx context.Context, r *reference, key string) (*store.Record, error)
	finalize func(ctx context.Context, r *reference, key string, token store.Token, outcome store.Outcome, retain time.Duration) error
	release  func(ctx context.Context, r *reference, key string, token store.Token) error
	renew    func(ctx context.Context, r *reference, key string, token store.Token, lease time.Duration) error
	purge    func(ctx context.Context, r *reference, limit int) (int, error)
	transact func(ctx context.Context, r *reference, claim store.Claim, mutation store.Mutation) (*store.Record, error)
}

func (s *brokenStore) Reserve(ctx context.Context, claim store.Claim) (store.Reservation, error) {
	if s.reserve != nil {
		return s.reserve(ctx, s.reference, claim)
	}
	return s.reference.Reserve(ctx, claim)
}

func (s *brokenStore) Load(ctx context.Context, key string) (*store.Record, error) {
	if s.load != nil {
		return s.load(ctx, s.reference, key)
	}
	return s.reference.Load(ctx, key)
}

func (s *brokenStore) Finalize(ctx context.Context, key string, token store.Token, outcome store.Outcome, retain time.Duration) error {
	if s.finalize != nil {
		return s.finalize(ctx, s.reference, key, token, outcome, retain)
	}
	return s.reference.Finalize(ctx, key, token, outcome, retain)
}

func (s *brokenStore) Release(ctx context.Context, key string, token store.Token) error {
	if s.release != nil {
		return s.release(ctx, s.reference, key, token)
	}
	return s.reference.Release(ctx, key, token)
}

func (s *brokenStore) Renew(ctx context.Context, key string, token store.Token, lease time.Duration) error {
	if s.renew != nil {
		return s.renew(ctx, s.reference, key, token, lease)
	}
	return s.reference.Renew(ctx, key, token, lease)
}

func (s *brokenStore) PurgeExpired(ctx context.Context, limit int) (int, error) {
	if s.purge != nil {
		return s.purge(ctx, s.reference, limit)
	}
	return s.reference.PurgeExpired(ctx, limit)
}

func (s *brokenStore) Transact(ctx context.Context, claim store.Claim, mutation store.Mutation) (*store.Record, error) {
	if s.transact != nil {
		return s.transact(ctx, s.reference, claim, mutation)
	}
	return s.reference.Transact(ctx, claim, mutation)
}

// roundTrip is the time between a broken store's check and its write.
const roundTrip = time.Millisecond

// checkThenWrite checks the token, and later calls write with the token that then holds the key.
func checkThenWrite(ctx context.Context, r *reference, key string, token store.Token, write func(store.Token) error) error {
	if record, err := r.Load(ctx, key); err != nil || record.Token != token {
		return store.ErrLeaseLost
	}
	<-time.After(roundTrip)
	if record, err := r.Load(ctx, key); err == nil {
		token = record.Token
	}
	return write(token)
}

// lastKey is the key that was last reserved in the store whose PurgeExpired isn't atomic.
var lastKey atomic.Value

// brokenStores maps the name of a test to a store that must fail it.
var brokenStores = map[string]brokenStore{
	// Every caller acquires the key.
	"Reserve/one_of_64_callers_acquires_the_key": {
		reserve: func(ctx context.Context, r *reference, claim store.Claim) (store.Reservation, error) {
			_, err := r.Reserve(ctx, claim)
			return store.Reservation{Acquired: err == nil}, err
		},
	},
	// A repeated call returns the caller's own reservation as Existing.
	"Reserve/a_repeated_call_returns_the_same_result": {
		reserve: func(ctx context.Context, r *reference, claim store.Claim) (store.Reservation, error) {
			if record, err := r.Load(ctx, claim.Key); err == nil && record.Token == claim.Token {
				return store.Reservation{Existing: record}, nil
			}
			return r.Reserve(ctx, claim)
		},
	},
	// A takeover is not reported.
	"Lease/an_expired_lease_is_taken_over": {
		reserve: func(ctx context.Context, r *reference, claim store.Claim) (store.Reservation, error) {
			got, err := r.Reserve(ctx, claim)
			got.TakenOver = false
			return got, err
		},
	},
	// Finalize accepts every token.
	"Token/a_lost_token_changes_nothing": {
		finalize: func(ctx context.Context, r *reference, key string, token store.Token, outcome store.Outcome, retain time.Duration) error {
			if record, err := r.Load(ctx, key); err == nil {
				token = record.Token
			}
			return r.Finalize(ctx, key, token, outcome, retain)
		},
	},
	// The next four check a record and write it in separate steps.
	"Atomic/Finalize_races_with_a_takeover": {
		finalize: func(ctx context.Context, r *reference, key string, token store.Token, outcome store.Outcome, retain time.Duration) error {
			return checkThenWrite(ctx, r, key, token, func(token store.Token) error { return r.Finalize(ctx, key, token, outcome, retain) })
		},
	},
	"Atomic/Release_races_with_a_takeover": {
		release: func(ctx context.Context, r *reference, key string, token store.Token) error {
			return checkThenWrite(ctx, r, key, token, func(token store.Token) error { return r.Release(ctx, key, token) })
		},
	},
	"Atomic/Renew_races_with_a_takeover": {
		renew: func(ctx context.Context, r *reference, key string, token store.Token, lease time.Duration) error {
			return checkThenWrite(ctx, r, key, token, func(token store.Token) error { return r.Renew(ctx, key, token, lease) })
		},
	},
	"Atomic/PurgeExpired_races_with_a_new_reservation": {
		reserve: func(ctx context.Context, r *reference, claim store.Claim) (store.Reservation, error) {
			lastKey.Store(claim.Key)
			return r.Reserve(ctx, claim)
		},
		purge: func(ctx context.Context, r *reference, limit int) (int, error) {
			key := lastKey.Load().(string)
			if _, err := r.Load(ctx, key); err == nil {
				return 0, nil
			}
			<-time.After(roundTrip)
			if record, err := r.Load(ctx, key); err == nil {
				return 1, r.Release(ctx, key, record.Token)
			}
			return r.PurgeExpired(ctx, limit)
		},
	},
	// The error for an absent record is wrong.
	"Expiry/an_expired_final_record_is_absent": {
		load: func(ctx context.Context, r *reference, key string) (*store.Record, error) {
			record, err := r.Load(ctx, key)
			if errors.Is(err, store.ErrNotFound) {
				err = store.ErrLeaseLost
			}
			return record, err
		},
	},
	// PurgeExpired deletes more than the limit.
	"Purge/PurgeExpired_respects_its_limit": {
		purge: func(ctx context.Context, r *reference, limit int) (int, error) { return r.PurgeExpired(ctx, 10*limit) },
	},
	// Names of headers are changed to the canonical spelling.
	"Content/headers": {
		finalize: func(ctx context.Context, r *reference, key string, token store.Token, outcome store.Outcome, retain time.Duration) error {
			canonical := http.Header{}
			for name, values := range outcome.Header {
				for _, value := range values {
					canonical.Add(name, value)
				}
			}
			outcome.Header = canonical
			return r.Finalize(ctx, key, token, outcome, retain)
		},
	},
	// The context is ignored.
	"Close/a_context_that_is_done_changes_nothing": {
		reserve: func(ctx context.Context, r *reference, claim store.Claim) (store.Reservation, error) {
			return r.Reserve(context.WithoutCancel(ctx), claim)
		},
	},
	// A rejection is committed.
	"Transact/Reject_keeps_only_the_outcome": {
		transact: func(ctx context.Context, r *reference, claim store.Claim, mutation store.Mutation) (*store.Record, error) {
			return r.Transact(ctx, claim, func(ctx context.Context) (store.Outcome, store.Decision, error) {
				outcome, decision, err := mutation(ctx)
				if decision == store.Reject {
					decision = store.Commit
				}
				return outcome, decision, err
			})
		},
	},
	// The mutation runs outside of the transaction.
	"Existing/a_final_record_holds_its_key": {
		transact: func(ctx context.Context, r *reference, claim store.Claim, mutation store.Mutation) (*store.Record, error) {
			outcome, decision, err := mutation(ctx)
			if err != nil {
				return nil, err
			}
			return r.Transact(ctx, claim, func(context.Context) (store.Outcome, store.Decision, error) { return outcome, decision, nil })
		},
	},
	// A rejection replaces the reservation of a lost attempt.
	"Existing/Reject_and_Abort_keep_a_reservation_with_an_expired_lease": {
		transact: func(ctx context.Context, r *reference, claim store.Claim, mutation store.Mutation) (*store.Record, error) {
			record, err := r.Transact(ctx, claim, mutation)
			if err != nil || record == nil || !record.LeaseExpired {
				return record, err
			}
			if _, err := r.Reserve(ctx, claim); err != nil {
				return nil, err
			}
			return nil, r.Finalize(ctx, claim.Key, claim.Token, store.Outcome{Status: http.StatusConflict, Kind: store.KindBody}, claim.Retain)
		},
	},
	// The mutation of a probable retry runs before the store looks for a record.
	"Existing/a_probable_retry_runs_only_without_a_record": {
		transact: func(ctx context.Context, r *reference, claim store.Claim, mutation store.Mutation) (*store.Record, error) {
			claim.Retry = false
			return r.Transact(ctx, claim, mutation)
		},
	},
	// The error of the mutation is wrapped.
	"Failure/an_error_of_the_mutation_is_returned_unchanged": {
		transact: func(ctx context.Context, r *reference, claim store.Claim, mutation store.Mutation) (*store.Record, error) {
			record, err := r.Transact(ctx, claim, mutation)
			if err != nil {
				err = fmt.Errorf("transact: %w", err)
			}
			return record, err
		},
	},
}
