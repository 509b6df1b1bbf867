package runtime

import (
	"context"
	"errors"
	"log/slog"
	"net/http"

	"github.com/onceberg/onceberg/internal/database/rollback"
	"github.com/onceberg/onceberg/runtime/internal/admission"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
	"github.com/onceberg/onceberg/store"
)

// This file implements transactional mode. The store's Transact first commits a reservation for the
// key, then runs the handler and finalizes the key in the handler's own transaction. A crash or
// panic therefore leaves neither a change nor an outcome. The store hands the key to the retry,
// which runs as a first request.

// tryTransactional reserves the key, runs the handler, and commits its changes together with the
// outcome. If the key already has a record, it returns the record instead.
func (k *keyedRequest) tryTransactional() (holder *store.Record, err error) {
	ctx, cancel := k.executionContext()
	defer cancel()
	k.state.setKey(k.key.Claim.Key)
	k.state.setTakenOver(k.history.WasLost)
	// Only a two-phase reservation sets WasLost. The store replaces a lost transaction's
	// reservation by itself.
	if k.history.WasLost {
		if v := k.decideRerun(ctx, verdict.Evidence{}); v.Action != verdict.Run {
			k.observe(EventUnknown)
			return nil, verdictError(v, nil)
		}
	}
	k.key.Claim.Token = store.NewToken()
	if k.g.exclusive == nil {
		// Such a store may run the handler even though the key has a record, and silently replaces
		// a lost attempt's reservation. The guard therefore reads the record itself, and the store
		// needn't read it again.
		k.key.Claim.Retry = false
		k.key.Claim.NoTakeover = false
		if holder, err = k.g.keys.Load(ctx, k.key.Claim.Key); err != nil {
			return nil, k.handleStoreError(err)
		}
		if holder != nil && !(k.history.WasLost && holder.LeaseExpired) {
			return holder, nil
		}
	}
	return k.transact(ctx)
}

// transact runs the handler in the transaction that stores its outcome. It returns the same values
// as tryTransactional.
func (k *keyedRequest) transact(ctx context.Context) (holder *store.Record, err error) {
	var a *attempt
	var outcome *store.Outcome
	claim := k.key.Claim
	if _, hasDeadline := ctx.Deadline(); !hasDeadline && k.g.exclusive != nil {
		// A store without heartbeats holds the key until the deadline, so without a deadline it
		// needs a lease. The lease is long because a renewal conflicts with the transaction under
		// REPEATABLE READ.
		claim.Lease = max(claim.Lease, k.g.cfg.ExecutionTimeout)
		k.key.StartRenewal(claim.Lease)
		defer k.key.StopRenewal()
	}
	holder, err = k.g.transactional.Transact(ctx, claim, func(txCtx context.Context) (store.Outcome, store.Decision, error) {
		if a == nil && k.followsLostAttempt(txCtx) {
			k.logTakeover()
		}
		if !k.g.cfg.isReadOnly(k.state.op) {
			handler := k.handler
			if a == nil {
				handler = k.handlerUnlessAbandoned()
			}
			k.logUnsentError(a)
			a = k.failIfAbandoned(ctx, k.runTransactionalHandler(txCtx, handler))
		} else if a == nil {
			a = k.runHandler(ctx, k.handler)
		}
		if !a.isFinal() {
			return store.Outcome{}, store.Abort, k.rollbackError(txCtx, a)
		}
		outcome = k.outcomeOf(a)
		if a.succeeded {
			return *outcome, store.Commit, nil
		}
		return *outcome, store.Reject, nil
	})
	switch {
	case a != nil:
		return nil, k.respondAfterTransaction(ctx, a, outcome, holder, storeFailure(err))
	case err != nil || holder == nil:
		return nil, k.handleStoreError(err)
	}
	return holder, nil
}

// followsLostAttempt reports whether the store took over the key for the transaction in ctx.
func (k *keyedRequest) followsLostAttempt(ctx context.Context) bool {
	return k.history.WasLost || rollback.IsAfterLostAttempt(ctx)
}

// respondAfterTransaction responds to a request whose handler has run. holder and err are the
// results of Transact.
func (k *keyedRequest) respondAfterTransaction(
	ctx context.Context, a *attempt, outcome *store.Outcome, holder *store.Record, err error,
) error {
	endedNormally := err == nil && holder == nil
	if endedNormally && a.looksLikeFailure() && !a.isFinal() {
		// The client may clean up after this response, so check that no other attempt was applied.
		holder, err = k.g.keys.Load(k.r.Context(), k.key.Claim.Key)
	}
	k.holdKeyWhileHandlerMayRun(a)
	switch {
	case err != nil:
		k.logUnsentError(a)
		return k.handleTransactionError(err)
	case holder != nil:
		k.logUnsentError(a)
		if done, err := k.respondFromRecord(holder); done {
			return err
		}
		if holder.LeaseExpired && !a.succeeded {
			return k.sendResponse(k.withUnknownOutcome(ctx, a))
		}
		return k.inProgressError()
	}
	return k.sendOwnResponse(ctx, a, outcome)
}

// sendOwnResponse responds to a request whose transaction committed or rolled back as its attempt
// requested.
func (k *keyedRequest) sendOwnResponse(ctx context.Context, a *attempt, outcome *store.Outcome) error {
	event := EventExecuted
	if !a.isFinal() {
		event = EventReleased
		outcome = nil
	}
	// Inside the transaction, no subrequest could test whether this 404 was a rejection of the
	// caller.
	isUnchecked404 := a.origin == admission.FromAuthentication && a.status == http.StatusNotFound && !a.hasNoRoute.Load()
	if isUnchecked404 && !k.admission(ctx).IsRefusalOfCaller(a.forAdmission(), false) {
		event = EventExecuted
		a.markForeign(admission.PerhapsFromMiddleware)
		k.storeRejection(a)
	}
	k.key.Share(outcome)
	k.transactionEvent = event
	return k.settleAndSend(ctx, a, asTransaction) // continues in settleTransaction
}

// settleTransaction returns the response to send after the transaction has ended. isFromHandler is
// false if middleware replaced the handler's response with result.
func (k *keyedRequest) settleTransaction(result *attempt, isFromHandler bool) *attempt {
	sent := k.correctCommit(result, isFromHandler && k.isKeyFresh())
	isCorrected := sent != result
	// This transaction rolled back, but an earlier attempt may have been applied.
	if isCorrected && !sent.succeeded {
		k.observe(EventUnknown)
		return sent
	}
	if !isCorrected && !isFromHandler && result.isFinal() {
		k.storeRejection(result)
	}
	k.observe(k.transactionEvent)
	return sent
}

// storeRejection stores a 4xx that turned out to be final after the rollback. If that fails, a
// retry runs the handler again.
func (k *keyedRequest) storeRejection(a *attempt) {
	err := k.key.ReserveAndFinalize(k.r.Context(), func() *store.Outcome { return k.outcomeOf(a) })
	if err != nil {
		k.log().Warn("storing a rejection after the rollback failed, so a retry will run the handler again", slog.Any("cause", err))
	}
}

// holdKeyWhileHandlerMayRun reserves the key again if timeout middleware responded in the handler's
// place, so that a retry doesn't overlap the handler. Transact has already released the key, and
// can't wait for the handler because the transaction would keep its locks. The key is later
// released rather than left to expire, which would make the retry look for a change that was rolled
// back.
func (k *keyedRequest) holdKeyWhileHandlerMayRun(a *attempt) {
	if a.mayRunFor > 0 {
		k.key.HoldFor(k.r.Context(), a.mayRunFor)
	}
}

// handleTransactionError reports the events of a failed transaction and returns its error response.
func (k *keyedRequest) handleTransactionError(err error) error {
	if errors.Is(err, store.ErrLeaseLost) {
		k.observe(EventLeaseLost)
	} else {
		k.observe(EventStoreError)
	}
	if errors.Is(err, store.ErrCorrupt) && !errors.Is(err, store.ErrUnknownOutcome) {
		return k.notReplayableError("it cannot be read", err)
	}
	return transactionError(err)
}
