package runtime

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/onceberg/onceberg/internal/wait"
	"github.com/onceberg/onceberg/store"
)

// storeTimeout limits calls of the store that do not depend on the client's connection.
const storeTimeout = 5 * time.Second

// renewLeaseInBackground keeps the key reserved. initial is the lease that the reservation begins with. stop ends
// the renewal and reports whether another attempt has taken over the key. It may be called more than once.
func (k *keyedRequest) renewLeaseInBackground(initial time.Duration) (stop func() (lost bool)) {
	key := k.claim.Key
	token := k.claim.Token
	period := k.g.cfg.Lease / 4
	stopRenewals := make(chan func() (lost bool), 1)
	first := time.AfterFunc(initial-3*period, func() { // most handlers end before it
		ctx, cancel := context.WithCancel(k.g.backgroundContext)
		result := make(chan bool, 1)
		stopRenewals <- func() bool {
			cancel()
			return <-result
		}
		result <- k.renewUntilDone(ctx, key, token, period)
	})
	return sync.OnceValue(func() bool { return !first.Stop() && (<-stopRenewals)() })
}

// renewUntilDone renews a lease once in each period, until ctx ends or another attempt has taken over the key.
func (k *keyedRequest) renewUntilDone(ctx context.Context, key string, token store.Token, period time.Duration) (lost bool) {
	for err := ctx.Err(); err == nil && !lost; err = wait.For(ctx, period) {
		renewal, cancel := context.WithTimeout(ctx, min(storeTimeout, period))
		failure := k.g.store.Renew(renewal, key, token, k.g.cfg.Lease)
		cancel()
		lost = errors.Is(failure, store.ErrLeaseLost)
		if failure != nil && ctx.Err() == nil {
			k.log().Warn("lease not renewed", slog.Any("cause", failure))
		}
	}
	return lost
}

// retryWriteInBackground repeats a failed call of the store in the background, after the handler
// has run. If the handler has an outcome, no other request may use the key until the outcome is
// stored. So concurrent duplicates keep waiting, and the lease is renewed.
func (k *keyedRequest) retryWriteInBackground(write func(context.Context) error, outcome *store.Outcome, cause error) {
	limit := k.claim.Lease
	finish := func(*store.Outcome) {}
	if outcome != nil {
		limit = k.g.cfg.Lifetime
	}
	if call := k.call; outcome != nil && call != nil {
		k.call = nil
		finish = func(outcome *store.Outcome) { k.g.calls.finish(k.callID, call, outcome) }
	}
	log := k.log()
	log.Error("outcome not stored yet; trying again", slog.Any("cause", cause))
	k.g.retryInBackground(0, limit, func(ctx context.Context) bool {
		err := write(ctx)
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
			_ = k.g.store.Renew(ctx, k.claim.Key, k.claim.Token, k.claim.Lease) // the next write shows whether it is lost
		}
		return false
	}, func() { finish(nil) })
}

// releaseInBackground releases the key after a delay, if the claim holds it. That is unknown after Reserve
// has failed. No handler has changed data under this claim. If the reservation was taken over from a
// lost attempt, releaseInBackground ends its lease instead: the next request then takes it over,
// too, and knows that the lost attempt may have been applied.
func (k *keyedRequest) releaseInBackground(delay time.Duration) {
	claim := k.claim
	k.g.retryInBackground(delay, claim.Lease, func(ctx context.Context) bool {
		reservation, err := k.g.store.Reserve(ctx, claim)
		switch {
		case err != nil:
			return false
		case !reservation.Acquired:
			return true
		case reservation.TakenOver:
			err = k.g.store.Renew(ctx, claim.Key, claim.Token, 0)
		default:
			err = k.g.store.Release(ctx, claim.Key, claim.Token)
		}
		return err == nil || errors.Is(err, store.ErrLeaseLost)
	}, func() {})
}

// retryInBackground waits for delay, and calls try until it returns true, with growing pauses. It calls giveUp
// after the limit, or when Close stops the background work.
func (g *Guard) retryInBackground(delay, limit time.Duration, try func(context.Context) bool, giveUp func()) {
	g.running.Add(1) // within a running request, so Close has not returned
	g.inFlight.Add(1)
	go func() {
		defer g.endWork()
		ctx, cancel := context.WithTimeout(g.backgroundContext, limit)
		defer cancel()
		_ = wait.For(ctx, delay) // the loop notices an error, too
		for pause := 50 * time.Millisecond; wait.For(ctx, jitter(pause)) == nil; pause = min(2*pause, 2*time.Second) {
			call, cancel := context.WithTimeout(ctx, storeTimeout)
			done := try(call)
			cancel()
			if done {
				return
			}
		}
		giveUp()
	}()
}
