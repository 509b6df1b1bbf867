package runtime

import (
	"errors"
	"log/slog"
	"net/http"
	"time"

	"github.com/onceberg/onceberg/internal/keytime"
	"github.com/onceberg/onceberg/internal/wait"
	"github.com/onceberg/onceberg/runtime/internal/binding"
	"github.com/onceberg/onceberg/runtime/internal/outcome"
	"github.com/onceberg/onceberg/runtime/internal/recovery"
	"github.com/onceberg/onceberg/runtime/internal/reservation"
	"github.com/onceberg/onceberg/store"
)

// This file has the steps of a request with an idempotency key that both modes share:
//
//	serveKeyed            authorize the request, read the key, hash the request
//	runOrAwaitDuplicate   wait if a concurrent duplicate is running in this process
//	runOrAwaitOtherNode   replay a stored outcome, or wait while another node holds the key
//
// The last step reserves the key and runs the handler through two_phase.go or transactional.go. Package reservation
// describes the states of a key.

// keyedRequest is a request with an idempotency key.
type keyedRequest struct {
	*exchange
	key reservation.Key
	// binding identifies this request. To take the key over, its claim gets the binding of the lost attempt instead.
	binding store.Binding
	history recovery.History

	waited bool
	// sawOtherAttempt is true if the store has returned the reservation of another attempt. otherLeaseEnd is the end of its lease.
	sawOtherAttempt bool
	otherLeaseEnd   time.Time

	// These fields belong to two-phase mode.
	preImageTime time.Duration // how long Recovery.TakePreImage has taken
	handlerStart time.Time
	mayRunFor    time.Duration // see attempt.mayRunFor

	// transactionEvent is the event of an ended transaction, until settleTransaction reports it.
	transactionEvent Event
}

// serveKeyed authorizes a request with an idempotency key and applies it once.
func (k *keyedRequest) serveKeyed() error {
	g := k.g
	r := k.r
	state := k.state
	if !g.work.Start() {
		return unavailableError("shutting-down", "The server is shutting down", nil)
	}
	defer k.progress.finally(g.work.End)
	authorized, err := g.authorize(r, state)
	if err != nil {
		return g.overrideRejection(r, state.op, withReason("not-authorized", err))
	}
	k.setRequest(authorized)

	anyVersion := g.cfg.AnyUUIDVersion || g.cfg.isReadOnly(state.op) || k.traits.AcceptsAnyUUID
	key, err := recordKey(k.r, state.op, state.sentKeys, anyVersion)
	if err != nil {
		k.observe(EventInvalidKey)
		return withReason("invalid-key", err)
	}
	if done, err := k.checkLargeRequest(); done {
		return err
	}
	if k.binding, err = k.newBinding(); err != nil {
		return g.overrideRejection(r, state.op, withReason("unreadable-request", err))
	}
	claim := store.Claim{Key: key, Binding: k.binding, Lease: g.cfg.Lease, Retain: g.cfg.Lifetime + g.cfg.Grace, NoTakeover: true}
	k.key = g.keys.New(claim, requestLog{g.cfg.Logger, state})
	k.key.Claim.Retry = k.keyAge() > retryAge
	k.history.Key = key

	// The key of DuckDB's commit is the proxy's, which can send a repetition without it.
	if k.traits.IsCheckedCommit && recovery.ClientOf(k.r.Header).DeletesAfterAnyError {
		defer k.progress.finally(k.startKeyedCommit())
	}
	return k.runOrAwaitDuplicate()
}

// If a key is older than retryAge, the request is probably a retry, and the store looks for a record
// first. This affects only the speed. The age comes from the time in the key.
const retryAge = 1500 * time.Millisecond

// runOrAwaitDuplicate runs the request, unless an equal request with the same key is running in this
// process. In that case it waits, and replays the outcome of the other request.
func (k *keyedRequest) runOrAwaitDuplicate() error {
	for {
		running, isFirst := k.key.Join()
		if isFirst {
			defer k.progress.finally(func() { k.key.Share(nil) })
			break
		}
		if k.progress.keptKey().IsWaiting() { // the duplicate itself waits for the key of this request
			break
		}
		if !k.waitFor(k.waitTimeLeft(), running.Done()) {
			return k.inProgressError()
		}
		if stored := running.Outcome(); stored != nil {
			return k.replay(stored)
		}
	}

	if done, err := k.checkStaleKey(); done {
		return err
	}
	if k.g.transactional == nil && k.state.rule() != nil && !k.keyPredatesGuard() {
		start := time.Now()
		k.recovery().TakePreImage(&k.history, k.mayPrecedeAuthentication())
		k.preImageTime = time.Since(start)
	}
	return k.runOrAwaitOtherNode()
}

// runOrAwaitOtherNode reserves the key and runs the handler. While another node holds the key, it
// waits and tries again.
func (k *keyedRequest) runOrAwaitOtherNode() error {
	for delay := minPollDelay; ; delay = min(2*delay, maxPollDelay) {
		holder, err := k.try()
		if holder == nil {
			return err
		}
		if done, err := k.respondFromRecord(holder); done {
			return err
		}

		k.key.Claim.Retry = true
		k.sawOtherAttempt = true
		if holder.LeaseExpired && !k.history.WasLost {
			k.key.AllowTakeover(holder)
			k.history.WasLost = true
			if k.g.transactional == nil {
				k.history.Adopt(holder, k.key.Claim.Lease)
			}
			continue
		}

		left := k.waitTimeLeft()
		if left <= 0 {
			return k.inProgressError()
		}
		if !k.waitFor(min(wait.Jitter(delay), left), nil) {
			return k.inProgressError()
		}
	}
}

// try reserves the key and runs the handler. If a record holds the key, it only returns that record.
func (k *keyedRequest) try() (holder *store.Record, err error) {
	if !k.awaitPermit() {
		return nil, unavailableError("client-disconnected", "The request was not executed", nil)
	}
	defer k.caller.ReleasePermit()
	if k.g.transactional != nil {
		return k.tryTransactional()
	}
	return k.tryTwoPhase()
}

const (
	minPollDelay = 25 * time.Millisecond
	maxPollDelay = 250 * time.Millisecond
)

// respondFromRecord sends the response that a record determines: the stored response, or the error
// for a reused key. It returns false if the record has no outcome, because an attempt is running or
// was lost.
func (k *keyedRequest) respondFromRecord(record *store.Record) (done bool, err error) {
	same, err := k.isSameRequest(record)
	if err != nil {
		return true, k.notReplayableError("a newer release has written it", err)
	}
	if !same && k.mayDifferOnlyByPosition(record) {
		return true, k.g.overrideRejection(k.r, k.state.op, k.keyReusedError())
	}
	if !same || !binding.HasSameTenant(record.Binding.Operation, k.entryRequest()) {
		return true, k.keyReusedError()
	}
	if !record.Final() {
		k.otherLeaseEnd = record.LeaseExpiresAt
		return false, nil
	}
	k.key.Share(record.Outcome)
	return true, k.replay(record.Outcome)
}

// mayDifferOnlyByPosition reports whether a record with another principal may still be that of this caller.
// While a server moves from Middleware to Protect, only some of its nodes know the principal.
func (k *keyedRequest) mayDifferOnlyByPosition(record *store.Record) bool {
	if record.Binding.Request != k.key.Claim.Binding.Request {
		return false
	}
	if k.state.position.IsBeforeAuthentication() {
		return true // this node does not know the principal
	}
	if !record.Final() {
		return true // a reservation does not show where the other guard runs
	}
	return outcome.NoteOf(record.Outcome).Principal != ""
}

func (k *keyedRequest) keyReusedError() error {
	k.observe(EventMismatch)
	return withReason("key-reused", Errorf(http.StatusUnprocessableEntity, TypeKeyReused,
		"%s was used before with another request, or by another principal", k.state.op.KeyHeader))
}

// inProgressError returns the error for a request while an earlier attempt is running. For commits
// it is a 503, after which Iceberg's clients send the request again. After a 409 they would delete
// the files of the commit.
func (k *keyedRequest) inProgressError() error {
	k.observe(EventInProgress)
	client := recovery.ClientOf(k.r.Header)
	status := k.inProgressStatus(client)
	e := Errorf(status, TypeInProgress, "The first request with this %s is still in progress", k.state.op.KeyHeader)

	// The client should return before the end of the key's lifetime. The age of the key
	// depends on the client's clock, so it may be wrong.
	remaining := k.g.cfg.Lifetime - max(k.keyAge(), 0) - time.Second
	pause := k.g.cfg.WaitTimeout
	if client.HasFewRetries {
		// The retries must outlast a slow handler, or the lease of a node that has crashed.
		pause = max(pause, min(k.keyAge(), k.key.Claim.Lease/2))
	}
	e.RetryAfter = max(min(pause, remaining).Truncate(time.Second), time.Second)
	return withReason("in-progress", e)
}

func (k *keyedRequest) inProgressStatus(client recovery.Client) int {
	switch k.g.cfg.InProgressStatus {
	case InProgress503:
		return http.StatusServiceUnavailable
	case InProgressAuto:
		if k.state.op.StateUnknown || client.TakesConflictAsFinal {
			return http.StatusServiceUnavailable
		}
	}
	return http.StatusConflict
}

// handleStoreError handles an error of the store before the handler has run. By default it returns
// an error response. With StoreErrorBypass it runs the handler without a record.
func (k *keyedRequest) handleStoreError(err error) error {
	switch {
	case errors.Is(err, store.ErrCorrupt):
		return k.notReplayableError("it cannot be read", err)
	case k.r.Context().Err() != nil:
		return unavailableError("client-disconnected", "The request was not executed", nil)
	case errors.Is(err, store.ErrFull):
		k.observe(EventStoreError)
		return unavailableError("store-full", "The store of idempotency records is full; this attempt was not executed", err)
	}
	k.observe(EventStoreError)
	if k.g.cfg.OnStoreError != StoreErrorBypass || k.sawOtherAttempt {
		return unavailableError("store-unavailable",
			"The store of idempotency records does not respond; this attempt was not executed", err)
	}
	k.log().Warn("store does not respond; the request runs without idempotency", slog.Any("cause", err))
	k.observe(EventBypassed)
	k.key.Share(nil)
	k.state.setKey("")
	return k.runWithoutKey()
}

// checkStaleKey refuses the request if the key is too old to have a record and Config.StaleKey is
// StaleKeyReject. done means that the request has ended, also if the handler ran without a record
// because the store failed.
func (k *keyedRequest) checkStaleKey() (done bool, err error) {
	if k.g.cfg.StaleKey != StaleKeyReject || k.isKeyFresh() {
		return false, nil
	}
	record, err := k.g.keys.Load(k.r.Context(), k.key.Claim.Key)
	if err != nil {
		return true, k.handleStoreError(err)
	}
	if record != nil {
		return false, nil
	}
	k.observe(EventStaleKey)
	return true, withReason("stale-key", Errorf(http.StatusBadRequest, "", "%s is older than %s, and its record is deleted; use a new key",
		k.state.op.KeyHeader, FormatDuration(k.key.Claim.Retain)))
}

// keyAge returns the time since the key was created. If the key contains no time, it returns zero.
func (k *keyedRequest) keyAge() time.Duration {
	if createdAt, ok := keytime.Of(k.key.Claim.Key); ok {
		return k.g.cfg.Now().Sub(createdAt)
	}
	return 0
}

// isKeyFresh reports whether an earlier attempt with the key would still have its record.
func (k *keyedRequest) isKeyFresh() bool { return k.keyAge() <= k.key.Claim.Retain }

// keyPredatesGuard reports whether an earlier process may have run the request and lost its
// record; see Config.Volatile.
func (k *keyedRequest) keyPredatesGuard() bool {
	if !k.g.cfg.Volatile {
		return false
	}
	createdAt, hasTime := keytime.Of(k.key.Claim.Key)
	return hasTime && k.isKeyFresh() && createdAt.Before(k.g.createdAt)
}

// waitTimeLeft returns how long the request may still wait for a concurrent duplicate.
func (k *keyedRequest) waitTimeLeft() time.Duration {
	return k.g.cfg.WaitTimeout - time.Since(k.startedAt)
}

// waitFor waits until done is closed, or for the duration d if done is nil. It returns false if the
// request cannot wait so long: done is still open after d, the client disconnects, the guard
// is closed, or too many requests wait.
func (k *keyedRequest) waitFor(d time.Duration, done <-chan struct{}) bool {
	if !k.waited {
		k.waited = true
		k.observe(EventWaited)
	}
	waiters := k.g.waiting.Add(1)
	defer k.g.waiting.Add(-1)
	if int(waiters) > k.g.cfg.MaxWaiters {
		return false
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-done:
		return true
	case <-timer.C:
		return done == nil
	case <-k.r.Context().Done():
	case <-k.g.work.closing:
	}
	return false
}
