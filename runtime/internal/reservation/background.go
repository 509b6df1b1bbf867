package reservation

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/onceberg/onceberg/internal/wait"
	"github.com/onceberg/onceberg/store"
)

// retryWriteInBackground retries a store write that failed after the handler ran. If there is an
// outcome, no other request may use the key until it is stored, so concurrent duplicates keep
// waiting and the lease keeps being renewed.
func (k *Key) retryWriteInBackground(e ending, cause error) {
	outcome := e.outcome
	limit := k.Claim.Lease
	finish := func(*store.Outcome) {}
	if outcome != nil {
		limit = k.keys.Lifetime
	}
	if call := k.call; outcome != nil && call != nil {
		k.call = nil
		finish = func(outcome *store.Outcome) { k.keys.calls.finish(k.id, call, outcome) }
	}
	log := k.log.Logger()
	log.Error("outcome not stored yet; retrying", slog.Any("cause", cause))
	k.keys.retryInBackground(0, limit, func(ctx context.Context) bool {
		err := k.write(ctx, e)
		switch {
		case err == nil:
			log.Info("outcome stored")
			finish(outcome)
			return true
		case errors.Is(err, store.ErrLeaseLost), errors.Is(err, store.ErrCorrupt), errors.Is(err, store.ErrClosed):
			log.Error("outcome could not be stored", slog.Any("cause", err))
			finish(nil)
			return true
		}
		if outcome != nil {
			// The next write reports whether the lease was lost.
			_ = k.keys.Store.Renew(ctx, k.Claim.Key, k.Claim.Token, k.Claim.Lease)
		}
		return false
	}, func() { finish(nil) })
}

// ReleaseInBackground releases the key after delay if the claim holds it, which is unknown after a
// failed Reserve. No handler may have changed data under this claim. If the reservation was taken
// over from a lost attempt, its lease is ended instead, so that the next request also takes it over
// and knows that the lost attempt may have been applied.
func (k *Key) ReleaseInBackground(delay time.Duration) {
	claim := k.Claim
	k.keys.retryInBackground(delay, claim.Lease, func(ctx context.Context) bool {
		reservation, err := k.keys.Store.Reserve(ctx, claim)
		switch {
		case err != nil:
			return false
		case !reservation.Acquired:
			return true
		case reservation.TakenOver:
			err = k.keys.Store.Renew(ctx, claim.Key, claim.Token, 0)
		default:
			err = k.keys.Store.Release(ctx, claim.Key, claim.Token)
		}
		return err == nil || errors.Is(err, store.ErrLeaseLost)
	}, func() {})
}

// retryInBackground waits for delay, then calls try with exponential backoff until it returns true.
// It calls giveUp once limit has passed or background work is stopped.
func (keys *Keys) retryInBackground(delay, limit time.Duration, try func(context.Context) bool, giveUp func()) {
	keys.Background.Go(func() {
		ctx, cancel := context.WithTimeout(keys.Background.Context(), limit)
		defer cancel()
		_ = wait.For(ctx, delay) // the loop checks ctx too
		for pause := 50 * time.Millisecond; wait.For(ctx, wait.Jitter(pause)) == nil; pause = min(2*pause, 2*time.Second) {
			call, cancel := context.WithTimeout(ctx, StoreTimeout)
			done := try(call)
			cancel()
			if done {
				return
			}
		}
		giveUp()
	})
}
