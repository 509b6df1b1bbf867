package runtime

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/onceberg/onceberg/store"
)

// tryTwoPhase reserves the key, runs the handler and stores the outcome. If a record holds the key,
// it only returns that record.
func (k *keyedRequest) tryTwoPhase() (holder *store.Record, err error) {
	reservation, err := k.reserve()
	if errors.Is(err, context.DeadlineExceeded) {
		k.releaseInBackground(0)
	}
	switch {
	case err != nil:
		return nil, k.handleStoreError(err)
	case reservation.Acquired:
		return nil, k.runWithReservation(reservation.TakenOver)
	case reservation.Existing == nil:
		return nil, k.handleStoreError(errors.New("the store returned neither a reservation nor a record"))
	}
	return reservation.Existing, nil
}

// reserve reserves the key in the store. It continues if the client disconnects, so that it
// knows whether the key was reserved.
func (k *keyedRequest) reserve() (store.Reservation, error) {
	k.chooseToken()
	ctx, cancel := k.detachedContext(storeTimeout)
	defer cancel()
	return k.g.store.Reserve(ctx, k.claim)
}

// runWithReservation runs the handler while this request holds the key.
func (k *keyedRequest) runWithReservation(takenOver bool) error {
	stopLease, reserved := k.renewLeaseInBackground(k.claim.Lease), k.claim.Audit
	defer k.finally(func() { stopLease() })
	ctx, cancel := k.executionContext()
	defer cancel()
	k.state.key = k.claim.Key
	conclude := func(ctx context.Context, sent, stored *attempt, onlyAttempt bool) *attempt {
		if k.storeResult(sent, stored, onlyAttempt, reserved, stopLease()) {
			return k.withUnknownOutcome(ctx, sent)
		}
		return sent
	}

	if takenOver {
		k.observe(EventTakenOver)
		if !k.wasLost {
			k.discardEvidence()
		}
	}
	if !takenOver && !k.keyPredatesGuard() {
		handler := k.unlessAbandoned()
		if k.kept != nil {
			return waitedTooLongError() // only the middlewares get this response
		}
		k.handlerStart = time.Now()
		return k.sendJudged(ctx, k.runHandler(ctx, handler), func(ctx context.Context, a *attempt) *attempt {
			sent, stored := k.verify(ctx, a)
			return conclude(ctx, sent, stored, true)
		})
	}
	if a := k.judgeLostAttempt(ctx); a != nil {
		return k.sendResponse(conclude(ctx, a, a, false))
	}
	k.handlerStart = time.Now()
	return k.sendJudged(ctx, k.runHandler(ctx, k.handler), func(ctx context.Context, a *attempt) *attempt {
		a, onlyAttempt := k.judgeRerun(ctx, a)
		return conclude(ctx, a, a, onlyAttempt)
	})
}

// verify checks an attempt right after its end. It returns the response to send, and the attempt to store
// for the retry.
func (k *keyedRequest) verify(ctx context.Context, a *attempt) (sent, stored *attempt) {
	k.mayRunFor = a.mayRunFor
	sent, stored, k.isUnobserved = k.recovery.verify(ctx, k, a)
	return sent, stored
}

// storeResult stores the result for retries, and reports whether another attempt may have been applied.
// sent and stored are usually the same attempt. onlyAttempt is true if no earlier attempt can have been applied.
// reserved is the evidence that the reservation has.
func (k *keyedRequest) storeResult(sent, stored *attempt, onlyAttempt bool, reserved string, hasLostLease bool) (isUnknown bool) {
	var outcome *store.Outcome
	key := k.claim.Key
	token := k.claim.Token
	var write func(context.Context) error
	kind := stored.classify(onlyAttempt)
	switch kind {
	case resultFinal:
		outcome = k.outcomeOf(stored)
		write = func(ctx context.Context) error {
			return k.g.store.Finalize(ctx, key, token, *outcome, k.claim.Retain)
		}
	case resultNotApplied:
		write = func(ctx context.Context) error { return k.g.store.Release(ctx, key, token) }
	case resultUnknown:
		write = func(ctx context.Context) error { return k.endLease(ctx, reserved) }
	}

	err := store.ErrLeaseLost
	if !hasLostLease {
		ctx, cancel := k.detachedContext(storeTimeout)
		err = write(ctx)
		cancel()
	}
	isLeaseLost := errors.Is(err, store.ErrLeaseLost)
	if isLeaseLost {
		k.log().Warn("lease lost while the handler ran")
		k.observe(EventLeaseLost)
	} else if err != nil {
		k.observe(EventStoreError)
		k.retryWriteInBackground(write, outcome, err)
	}

	isFailedRerun := !onlyAttempt && kind == resultUnknown
	if isLeaseLost || isFailedRerun {
		k.observe(EventUnknown)
		return true
	}
	if kind == resultUnknown && sent.err == nil { // the handler has written its own failure, which sendResponse does not log
		k.log().Warn("outcome unknown", slog.Int("status", sent.status), slog.Any("cause", sent.failure()))
	}
	k.observe([]Event{resultFinal: EventExecuted, resultNotApplied: EventReleased, resultUnknown: EventUnknown}[kind])
	k.shareOutcome(outcome)
	return false
}

// endLease lets a retry take the key over, as soon as the handler has probably ended.
func (k *keyedRequest) endLease(ctx context.Context, reserved string) error {
	claim := k.claim
	isFirstUnobserved := k.isUnobserved && !k.wasUnobserved
	if isFirstUnobserved || k.hasFalseEvidence {
		claim.Audit = unobservedMark + claim.Audit
	}
	if claim.Audit != reserved { // only a new reservation can change the evidence
		if err := k.g.store.Renew(ctx, claim.Key, claim.Token, 0); err != nil {
			return err
		}
		claim.Token = store.NewToken()
		claim.NoTakeover = false
		if reservation, err := k.g.store.Reserve(ctx, claim); err != nil || !reservation.Acquired {
			return err
		}
	}
	return k.g.store.Renew(ctx, claim.Key, claim.Token, k.mayRunFor)
}
