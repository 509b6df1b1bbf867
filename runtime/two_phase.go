package runtime

import (
	"context"
	"errors"
	"log/slog"

	"github.com/onceberg/onceberg/store"
)

// tryTwoPhase reserves the key, runs the handler and stores the outcome. If a record holds the key,
// it only returns that record.
func (k *keyedRequest) tryTwoPhase() (holder *store.Record, err error) {
	reservation, err := k.tryReserve()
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

// tryReserve reserves the key in the store. It continues if the client disconnects, so that it
// knows whether the key was reserved.
func (k *keyedRequest) tryReserve() (store.Reservation, error) {
	k.claim.Token = store.NewToken()
	ctx, cancel := k.detachedContext(storeTimeout)
	defer cancel()
	reservation, err := k.g.store.Reserve(ctx, k.claim)
	if errors.Is(err, context.DeadlineExceeded) {
		k.releaseInBackground(0)
	}
	return reservation, err
}

// runWithReservation runs the handler while this request holds the key.
func (k *keyedRequest) runWithReservation(takenOver bool) error {
	lease := k.renewLeaseInBackground(k.claim.Lease)
	isKept := false
	defer func() {
		if !isKept {
			lease.stop()
		}
	}()
	ctx, cancel := k.executionContext()
	defer cancel()
	k.state.key = k.claim.Key

	res := result{onlyAttempt: true, reserved: k.claim.Audit}
	if takenOver {
		k.observe(EventTakenOver)
		if !k.wasLost {
			k.discardEvidence()
		}
	}
	if takenOver || k.keyPredatesGuard() {
		res.sent, res.onlyAttempt = k.runAfterLostAttempt(ctx)
		res.stored = res.sent
	} else {
		res.sent, res.stored = k.verify(ctx, k.runHandler(ctx, k.unlessAbandoned()))
	}
	if isKept = res.stored.succeeded && k.holdResponse(); isKept {
		return k.sendAndStoreLater(res, lease)
	}
	if k.storeResult(res, nil, lease.stop()) {
		return k.sendUnknownOutcome(res.sent)
	}
	return k.sendResponse(res.sent)
}

// verify checks an attempt right after its end. It returns the response to send, and the attempt to store
// for the retry.
func (k *keyedRequest) verify(ctx context.Context, a *attempt) (sent, stored *attempt) {
	k.mayRunFor = a.mayRunFor
	sent, stored, k.isUnobserved = k.recovery.verify(ctx, k, a)
	return sent, stored
}

// storeResult stores the result for retries, and reports whether another attempt may have been applied. If the outcome
// of res.stored is not known yet, outcome is nil.
func (k *keyedRequest) storeResult(res result, outcome *store.Outcome, hasLostLease bool) (isUnknown bool) {
	key, token := k.claim.Key, k.claim.Token
	var write func(context.Context) error
	kind := res.stored.classify(res.onlyAttempt)
	switch kind {
	case resultFinal:
		if outcome == nil {
			outcome = k.outcomeOf(res.stored)
		}
		write = func(ctx context.Context) error {
			return k.g.store.Finalize(ctx, key, token, *outcome, k.claim.Retain)
		}
	case resultNotApplied:
		write = func(ctx context.Context) error { return k.g.store.Release(ctx, key, token) }
	case resultUnknown:
		write = func(ctx context.Context) error { return k.endLease(ctx, res.reserved) }
	}
	err := store.ErrLeaseLost
	if !hasLostLease {
		ctx, cancel := k.detachedContext(storeTimeout)
		err = write(ctx)
		cancel()
	}
	if isUnknown = errors.Is(err, store.ErrLeaseLost); isUnknown {
		k.log().Warn("lease lost while the handler ran")
		k.observe(EventLeaseLost)
	} else if err != nil {
		k.observe(EventStoreError)
		k.retryWriteInBackground(write, outcome, err)
	}
	if isUnknown || !res.onlyAttempt && kind == resultUnknown {
		k.observe(EventUnknown)
		return true
	}
	if kind == resultUnknown && res.sent.err == nil { // the handler has written its own failure, which sendResponse does not log
		k.log().Warn("outcome unknown", slog.Int("status", res.sent.status))
	}
	k.observe([]Event{resultFinal: EventExecuted, resultNotApplied: EventReleased, resultUnknown: EventUnknown}[kind])
	k.shareOutcome(outcome)
	return false
}

// endLease lets a retry take the key over, as soon as the handler has probably ended.
func (k *keyedRequest) endLease(ctx context.Context, reserved string) error {
	claim := k.claim
	if k.isUnobserved && !k.wasUnobserved || k.hasFalseEvidence {
		claim.Audit = unobservedMark + claim.Audit
	}
	if claim.Audit != reserved { // only a new reservation can change the evidence
		if err := k.g.store.Renew(ctx, claim.Key, claim.Token, 0); err != nil {
			return err
		}
		claim.Token, claim.NoTakeover = store.NewToken(), false
		if reservation, err := k.g.store.Reserve(ctx, claim); err != nil || !reservation.Acquired {
			return err
		}
	}
	return k.g.store.Renew(ctx, claim.Key, claim.Token, k.mayRunFor)
}
