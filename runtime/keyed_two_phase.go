package runtime

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/onceberg/onceberg/runtime/internal/reservation"
	"github.com/onceberg/onceberg/store"
)

// This file implements two-phase mode, whose steps are:
//
//	reserve   tryTwoPhase
//	run       runFirstAttempt or runAfterLostAttempt
//	settle    settleFirstAttempt or settleRerun, once all middleware has returned
//	finalize  endReservation, which releases or expires the key if the response isn't final
//
// Before these steps, keyed_request.go waits for duplicates and takes the pre-image. Between "run"
// and "settle", the response passes back through the middleware while outer_settle.go keeps the
// attempt pending.
//
// If the process crashes along the way, nothing renews the lease. Retries wait until it expires and
// then reach runAfterLostAttempt. A handler's panic becomes a 500, and unless recovery finds the
// handler's change, endReservation expires the key immediately.

// tryTwoPhase reserves the key and runs the handler. If the key already has a record, it returns
// the record instead.
func (k *keyedRequest) tryTwoPhase() (holder *store.Record, err error) {
	// A store may ignore NoTakeover, and replace a lost attempt's pre-image.
	if k.key.Claim.NoTakeover && k.history.HasPreImage() {
		ctx, cancel := k.detachedContext(reservation.StoreTimeout)
		lost, err := k.g.keys.Load(ctx, k.key.Claim.Key)
		cancel()
		if errors.Is(err, context.DeadlineExceeded) { // Reserve reports any other failure
			return nil, k.handleStoreError(err)
		}
		if lost != nil && lost.LeaseExpired {
			return lost, nil
		}
	}
	k.key.Claim.Audit = k.history.Audit()
	reserved, err := k.key.Reserve(k.r.Context(), k.progress.keptKey())
	if errors.Is(err, context.DeadlineExceeded) { // the store may have reserved the key
		k.key.ReleaseInBackground(0)
	}
	switch {
	case err != nil:
		return nil, k.handleStoreError(err)
	case reserved.Acquired:
		return nil, k.runWithReservation(reserved.TakenOver)
	case reserved.Existing == nil:
		return nil, k.handleStoreError(errors.New("the idempotency store returned neither a reservation nor a record"))
	}
	return reserved.Existing, nil
}

// runWithReservation runs the handler while this request holds the key. takenOver is true if the
// store replaced a lost attempt's reservation, and History.WasLost is true if this request saw that
// reservation beforehand.
func (k *keyedRequest) runWithReservation(takenOver bool) error {
	k.key.StartRenewal(k.key.Claim.Lease)
	defer k.progress.finally(func() { k.key.StopRenewal() })
	ctx, cancel := k.executionContext()
	defer cancel()
	k.state.setKey(k.key.Claim.Key)

	// Stores don't report a takeover from a lost transaction, which was rolled back.
	if takenOver || k.history.WasLost {
		k.logTakeover()
	}
	if takenOver {
		k.observe(EventTakenOver)
		if !k.history.WasLost { // the store ignored Claim.NoTakeover
			k.history.DiscardPreImage()
		}
	}
	k.history.PredatesGuard = k.keyPredatesGuard()
	if takenOver || k.history.PredatesGuard {
		return k.runAfterLostAttempt(ctx)
	}
	return k.runFirstAttempt(ctx)
}

func (k *keyedRequest) runFirstAttempt(ctx context.Context) error {
	handler := k.handlerUnlessAbandoned()
	if k.sender.IsRecheckPostponed() {
		k.keyForNextPass = k.key.Keep(k.r.Context())
		return waitedTooLongError() // only the middleware sees this response
	}
	k.handlerStart = time.Now()
	a := k.runHandler(ctx, handler)
	return k.settleAndSend(ctx, a, asFirstAttempt) // continues in settleFirstAttempt
}

// runAfterLostAttempt reruns the handler if that is safe. Otherwise it sends the success that
// recovery found, or an error that leaves the outcome open.
func (k *keyedRequest) runAfterLostAttempt(ctx context.Context) error {
	if found := k.resolveLostAttempt(ctx); found != nil {
		const onlyAttempt = false // the lost attempt may have been applied
		forClient := k.endReservation(ctx, found, found, onlyAttempt)
		return k.sendResponse(forClient)
	}
	k.handlerStart = time.Now()
	a := k.runHandler(ctx, k.handler)
	return k.settleAndSend(ctx, a, asRerun) // continues in settleRerun
}

// settleFirstAttempt has recovery check a failure, ends the reservation, and returns the response
// to send.
func (k *keyedRequest) settleFirstAttempt(ctx context.Context, a *attempt) *attempt {
	forClient, forRetry := k.verify(ctx, a)
	return k.endReservation(ctx, forClient, forRetry, true)
}

// settleRerun is settleFirstAttempt for an attempt that follows a lost one.
func (k *keyedRequest) settleRerun(ctx context.Context, a *attempt) *attempt {
	forClient, onlyAttempt := k.checkRerun(ctx, a)
	return k.endReservation(ctx, forClient, forClient, onlyAttempt)
}

// endReservation finalizes, releases or expires the key, depending on forRetry. It returns
// forClient, unless that is a failure and another attempt may have been applied. The two are
// usually the same attempt. onlyAttempt is true if no earlier attempt can have been applied.
func (k *keyedRequest) endReservation(ctx context.Context, forClient, forRetry *attempt, onlyAttempt bool) *attempt {
	k.key.StopRenewal()

	var final *store.Outcome
	var event Event
	var err error
	result := forRetry.classify(onlyAttempt)
	switch result {
	case resultFinal:
		event = EventExecuted
		final = k.outcomeOf(forRetry)
		err = k.key.Finalize(k.r.Context(), final)
	case resultNotApplied:
		event = EventReleased
		err = k.key.Release(k.r.Context())
	case resultUnknown:
		event = EventUnknown
		err = k.key.Expire(k.r.Context(), k.history.AuditForRetry(), k.mayRunFor)
	}

	isLeaseLost := errors.Is(err, store.ErrLeaseLost)
	if isLeaseLost {
		k.log().Warn("lease lost while the handler was running")
		k.observe(EventLeaseLost)
	} else if err != nil { // the write is retried in the background
		k.observe(EventStoreError)
	}

	isFailedRerun := !onlyAttempt && result == resultUnknown
	if isLeaseLost || isFailedRerun {
		return k.withUnknownOutcome(ctx, forClient)
	}
	// sendResponse doesn't log a failure that the handler wrote itself.
	if result == resultUnknown && forClient.err == nil {
		k.log().Warn("outcome unknown", slog.Int("status", forClient.status), slog.Any("cause", forClient.failure()))
	}
	k.observe(event)
	k.key.Share(final)
	return forClient
}
