package runtime

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/onceberg/onceberg/store"
)

// tryTwoPhase reserves the key and runs the handler. twoPhaseRun stores the outcome, with an outer layer
// only after the middlewares have returned. If a record holds the key, tryTwoPhase only returns that record.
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
	run := &twoPhaseRun{k: k, reserved: k.claim.Audit, stopLease: k.renewLeaseInBackground(k.claim.Lease)}
	defer k.progress.finally(func() { run.stopLease() })
	ctx, cancel := k.executionContext()
	defer cancel()
	k.state.setKey(k.claim.Key)

	if takenOver || k.wasLost() { // a store reports no takeover from a transaction, which was rolled back
		k.logTakeover()
	}
	if takenOver {
		k.observe(EventTakenOver)
		if !k.wasLost() {
			k.discardEvidence()
		}
	}
	if takenOver || k.keyPredatesGuard() {
		return k.runAfterLostAttempt(ctx, run)
	}
	return k.runFirstAttempt(ctx, run)
}

func (k *keyedRequest) runFirstAttempt(ctx context.Context, run *twoPhaseRun) error {
	handler := k.unlessAbandoned()
	if k.postponement.state == recheckPostponed { // the next pass takes the reservation over
		return waitedTooLongError() // only the middlewares get this response
	}
	k.handlerStart = time.Now()
	a := k.runHandler(ctx, handler)
	return k.sendJudged(ctx, a, run.storeFirstAttempt)
}

// runAfterLostAttempt runs the handler again if that is safe. Otherwise it sends the outcome that the recovery has found.
func (k *keyedRequest) runAfterLostAttempt(ctx context.Context, run *twoPhaseRun) error {
	if found := k.judgeLostAttempt(ctx); found != nil {
		sent := run.storeResult(ctx, found, found, false)
		return k.sendResponse(sent)
	}
	k.handlerStart = time.Now()
	a := k.runHandler(ctx, k.handler)
	return k.sendJudged(ctx, a, run.storeRerun)
}

// verify checks an attempt right after its end. It returns the response to send, and the attempt to store
// for the retry.
func (k *keyedRequest) verify(ctx context.Context, a *attempt) (sent, stored *attempt) {
	k.mayRunFor = a.mayRunFor
	sent, stored, k.isUnobserved = k.recovery.verify(ctx, k, a)
	return sent, stored
}

// twoPhaseRun is a reservation whose outcome is not stored yet.
type twoPhaseRun struct {
	k         *keyedRequest
	reserved  string // the evidence that the reservation has
	stopLease func() (isLost bool)
}

// storeFirstAttempt is the judge of the first attempt with a key.
func (run *twoPhaseRun) storeFirstAttempt(ctx context.Context, a *attempt) *attempt {
	sent, stored := run.k.verify(ctx, a)
	return run.storeResult(ctx, sent, stored, true)
}

// storeRerun is the judge of an attempt that follows a lost one.
func (run *twoPhaseRun) storeRerun(ctx context.Context, a *attempt) *attempt {
	sent, onlyAttempt := run.k.judgeRerun(ctx, a)
	return run.storeResult(ctx, sent, sent, onlyAttempt)
}

// storeResult stores the attempt stored for retries, and returns the response for this request. That is sent, unless
// it is a failure and another attempt may have been applied. sent and stored are usually the same attempt.
// onlyAttempt is true if no earlier attempt can have been applied.
func (run *twoPhaseRun) storeResult(ctx context.Context, sent, stored *attempt, onlyAttempt bool) *attempt {
	k := run.k
	hasLostLease := run.stopLease()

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
		write = func(ctx context.Context) error { return k.endLease(ctx, run.reserved) }
	}

	err := store.ErrLeaseLost
	if !hasLostLease {
		detached, cancel := k.detachedContext(storeTimeout)
		err = write(detached)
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
		return k.withUnknownOutcome(ctx, sent)
	}
	if kind == resultUnknown && sent.err == nil { // the handler has written its own failure, which sendResponse does not log
		k.log().Warn("outcome unknown", slog.Int("status", sent.status), slog.Any("cause", sent.failure()))
	}
	k.observe([]Event{resultFinal: EventExecuted, resultNotApplied: EventReleased, resultUnknown: EventUnknown}[kind])
	k.shareOutcome(outcome)
	return sent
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
