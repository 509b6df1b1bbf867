package runtime

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/onceberg/onceberg/internal/database/rollback"
	"github.com/onceberg/onceberg/internal/wait"
	"github.com/onceberg/onceberg/internal/wire/keytime"
	"github.com/onceberg/onceberg/internal/wire/secretname"
	"github.com/onceberg/onceberg/runtime/internal/binding"
	"github.com/onceberg/onceberg/runtime/internal/identity"
	"github.com/onceberg/onceberg/runtime/internal/outcome"
	"github.com/onceberg/onceberg/runtime/internal/recovery"
	"github.com/onceberg/onceberg/runtime/internal/reservation"
	"github.com/onceberg/onceberg/store"
)

// This file implements the steps of a keyed request that both modes share:
//
//	serveKeyed            authorize the request, parse the key, hash the request
//	runOrAwaitDuplicate   wait if a concurrent duplicate is running in this process
//	runOrAwaitOtherNode   replay a stored outcome, or wait while another node holds the key
//
// The last step reserves the key and runs the handler, in keyed_two_phase.go or
// keyed_transactional.go. Package reservation describes the states of a key.

// keyedRequest is a request with an idempotency key.
type keyedRequest struct {
	*exchange
	key reservation.Key
	// binding identifies this request. During a takeover, the claim in key uses the lost attempt's
	// binding instead.
	binding store.Binding
	history recovery.History
	// preset holds the response headers that middleware set ahead of the guard, if the response may
	// be sealed. The writer no longer has them once the outer layer finishes the request.
	preset http.Header
	// commitDigest is stored with the outcome of a commit that can be confirmed to a rejected retry.
	commitDigest string

	isBehindOtherVersion bool // another package's Middleware is serving the request

	waited bool
	// sawOtherAttempt is true if the store returned another attempt's reservation, whose lease ends
	// at otherLeaseEnd.
	sawOtherAttempt bool
	otherLeaseEnd   time.Time

	// These fields are used only in two-phase mode.
	preImageTime time.Duration // how long Recovery.TakePreImage took
	handlerStart time.Time
	mayRunFor    time.Duration // see attempt.mayRunFor

	// transactionEvent holds the finished transaction's event until settleTransaction reports it.
	transactionEvent Event
}

// serveKeyed authorizes a keyed request and applies it once.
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
		return k.reject(withReason("not-authorized", err))
	}
	k.setRequest(authorized)
	if err := k.checkSetup(); err != nil {
		return err
	}

	anyVersion := g.cfg.AnyUUIDVersion || g.cfg.isReadOnly(state.op) || k.traits.AcceptsAnyUUID
	key, err := recordKey(k.r, state.op, state.sentKeys, anyVersion)
	if err != nil {
		k.observe(EventInvalidKey)
		return withReason("invalid-key", err)
	}
	if done, err := k.checkLargeRequest(); done {
		return err
	}
	if k.binding, err = k.newBinding(key); err != nil {
		return g.overrideRejection(r, state, withReason("unreadable-request", err))
	}
	claim := store.Claim{Key: key, Binding: k.binding, Lease: k.lease(), Retain: k.lifetime() + g.cfg.Grace, NoTakeover: true}
	k.key = g.keys.New(claim, requestLog{g.cfg.Logger, state})
	k.key.Claim.Retry = k.keyAge() > retryAge
	k.history.Key = key
	k.history.Lease = claim.Lease
	if !state.isAlwaysReadable && len(k.w.Header()) > 0 {
		k.preset = k.w.Header().Clone()
	}
	if g.cfg.ReadMetadata != nil {
		state.written = new(atomic.Pointer[recovery.MetadataFile])
	}
	k.noteCaller()

	// DuckDB's commits get their key from the proxy, and may be resent without it.
	if k.traits.IsCheckedCommit && recovery.ClientOf(k.r.Header).AcceptsBareSuccess {
		defer k.progress.finally(k.startKeyedCommit())
	}
	return k.runOrAwaitDuplicate()
}

// noteCaller adds the caller's credentials to the reservation if nothing else identifies the caller.
func (k *keyedRequest) noteCaller() {
	if k.state.op.isNonIceberg() && Principal(k.r.Context()) == "" && !k.g.cfg.SingleUser {
		k.history.NoteCaller(k.keyedCredentials(k.comparedCredentials()))
	}
}

// checkSetup refuses a request whose retry the guard couldn't handle safely from its position in the
// server.
func (k *keyedRequest) checkSetup() error {
	ctx := k.r.Context()
	// The key needs its own transaction, which would lack the outer one's settings, such as a role for
	// row-level security, and wait for its locks.
	if k.isBehindOtherVersion && isInTransaction(ctx) && !rollback.IsUnused(ctx) {
		return otherVersionError()
	}
	if Principal(ctx) != "" {
		return nil
	}
	credentials := k.caller.Credentials() // also caches them for the record, because the handler may remove them
	if !k.state.op.RequiresAuth || len(identity.WithoutTrackers(credentials)) == 0 {
		return nil
	}
	// Nothing shows that these credentials were verified, and a replay would skip a later check. They
	// may just have expired, if authentication leaves the rejection to the handler, so this is a 401.
	rejection := Errorf(http.StatusUnauthorized, "", "The credentials were not accepted")
	return k.g.overrideRejection(k.r, k.state, withReason("no-principal", rejection))
}

// lease returns how long the key stays reserved if this node crashes. The default equals DuckDB's
// timeout, so its data commits get half. Their snapshot shows whether they were applied, whereas for
// other requests, a node of release 0.25 would mistake a shorter lease for a failure without a change.
func (k *keyedRequest) lease() time.Duration {
	isUrgent := k.g.transactional == nil && recovery.ClientOf(k.r.Header).TimesOutEarly
	if isUrgent && k.recovery().IsDataCommit() {
		return k.g.cfg.Lease / 2
	}
	return k.g.cfg.Lease
}

// lifetime returns how long the client may retry with its key.
func (k *keyedRequest) lifetime() time.Duration {
	if k.state.op.isNonIceberg() {
		return k.g.nonIcebergLifetime
	}
	return k.g.cfg.Lifetime
}

// retryAge is the key age, by its timestamp, beyond which a request is probably a retry, so that
// the store looks for a record first. It affects only performance.
const retryAge = 1500 * time.Millisecond

// runOrAwaitDuplicate runs the request unless an identical one with the same key is running in this
// process, in which case it waits and replays that request's outcome.
func (k *keyedRequest) runOrAwaitDuplicate() error {
	for {
		running, isFirst := k.key.Join()
		if isFirst {
			defer k.progress.finally(func() { k.key.Share(nil) })
			break
		}
		// Don't wait for a duplicate that is itself waiting for this request's key.
		if k.progress.keptKey().IsWaiting() {
			break
		}
		if !k.waitFor(k.waitTimeLeft(), running.Done()) {
			return k.inProgressError()
		}
		if stored := running.Outcome(); stored != nil {
			k.state.noteRecord(&store.Record{Outcome: stored}, nil)
			return k.replay(stored)
		}
	}

	if done, err := k.checkNewKey(); done {
		return err
	}
	if k.g.transactional == nil && k.state.rule() != nil && !k.keyPredatesGuard() {
		start := time.Now()
		k.recovery().TakePreImage(&k.history, k.mayPrecedeAuthentication())
		k.preImageTime = time.Since(start)
	}
	return k.runOrAwaitOtherNode()
}

// runOrAwaitOtherNode reserves the key and runs the handler, polling while another node holds the
// key.
func (k *keyedRequest) runOrAwaitOtherNode() error {
	for delay := minPollDelay; ; delay = min(2*delay, maxPollDelay) {
		holder, err := k.try()
		if holder == nil {
			return err
		}
		k.progress.setRunning(false)
		if done, err := k.respondFromRecord(holder); done {
			return err
		}

		k.key.Claim.Retry = true
		k.sawOtherAttempt = true
		if holder.LeaseExpired && !k.history.WasLost {
			k.key.AllowTakeover(holder)
			k.history.WasLost = true
			if k.g.transactional == nil {
				k.history.Adopt(holder)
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

// try reserves the key and runs the handler. If the key already has a record, it returns the record
// instead.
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

// respondFromRecord responds based on an existing record, with either the stored response or the
// error for a reused key. It returns false if the record has no outcome because its attempt is
// still running or was lost.
func (k *keyedRequest) respondFromRecord(record *store.Record) (done bool, err error) {
	opened := *record
	record = &opened
	if record.Outcome, err = outcome.Open(record.Outcome, k.secret()); err != nil {
		return true, k.unreadableRecordError(err)
	}
	k.state.noteRecord(record, nil)
	same, err := k.isSameRequest(record)
	if err != nil {
		return true, k.unreadableRecordError(err)
	}
	if !same && k.mayDifferOnlyByPosition(record) {
		return true, k.g.overrideRejection(k.r, k.state, k.keyReusedError())
	}
	if !same || !k.secret().HasSameTenant(record.Binding, k.entryRequest()) {
		// This may still be the first caller. A guard without an entry point binds the key to the headers
		// that middleware has set, and a commit's retry may reach another node under another address.
		mayBeOtherNode := k.state.op.declaresHost() && !k.state.op.isNonIceberg()
		if same && (mayBeOtherNode || k.secret().HasSameTenant(record.Binding, k.r)) {
			return true, k.g.overrideRejection(k.r, k.state, k.keyReusedError())
		}
		return true, k.keyReusedError()
	}
	if !record.Final() {
		k.otherLeaseEnd = record.LeaseExpiresAt
		return false, nil
	}
	k.key.Share(record.Outcome)
	return true, k.replay(record.Outcome)
}

// mayDifferOnlyByPosition reports whether a principal mismatch could be spurious, because the same
// caller can appear with and without one. Its token may have expired on a server that rejects it
// only behind the guard, or only some nodes may know the principal during a rolling migration from
// Middleware to Protect.
func (k *keyedRequest) mayDifferOnlyByPosition(record *store.Record) bool {
	if record.Binding.Request != k.key.Claim.Binding.Request || !binding.HasSamePath(record.Binding, k.r, k.state.op.ID) {
		return false
	}
	hasUnverifiedToken := Principal(k.r.Context()) == "" && len(k.caller.Credentials()) > 0
	if k.state.position.IsBeforeAuthentication() || hasUnverifiedToken {
		return true
	}
	if !record.Final() {
		return true // a reservation doesn't reveal where the other guard runs
	}
	return outcome.NoteOf(record.Outcome).Principal != ""
}

func (k *keyedRequest) keyReusedError() error {
	k.observe(EventMismatch)
	return withReason("key-reused", Errorf(http.StatusUnprocessableEntity, TypeKeyReused,
		"%s was already used for a different request or by a different principal", k.state.op.KeyHeader))
}

// inProgressError returns the error to send while an earlier attempt is still running. By default,
// Iceberg's API gets 503, because its clients take a 409 for "already exists" or "commit failed".
func (k *keyedRequest) inProgressError() error {
	k.observe(EventInProgress)
	e := Errorf(k.inProgressStatus(), TypeInProgress, "The first request with this %s is still in progress", k.state.op.KeyHeader)

	// The retry should arrive before the key's lifetime ends. The key's age depends on the client's
	// clock, so it may be wrong.
	remaining := k.lifetime() - max(k.keyAge(), 0) - time.Second
	pause := k.g.cfg.WaitTimeout
	if !k.state.op.isNonIceberg() && !recovery.ClientOf(k.r.Header).TimesOutEarly {
		// The retries must outlast a slow handler or a crashed node's lease.
		pause = max(pause, min(k.keyAge(), k.key.Claim.Lease/2))
	}
	e.RetryAfter = max(min(pause, remaining).Truncate(time.Second), time.Second)
	return withReason("in-progress", e)
}

func (k *keyedRequest) inProgressStatus() int {
	switch k.g.cfg.InProgressStatus {
	case InProgress503:
		return http.StatusServiceUnavailable
	case InProgressAuto:
		if k.state.op.StateUnknown || !k.state.op.isNonIceberg() {
			return http.StatusServiceUnavailable
		}
	}
	return http.StatusConflict
}

// handleStoreError handles a store error that occurs before the handler runs. By default it returns
// an error response. With StoreErrorBypass, it runs the handler without a record.
func (k *keyedRequest) handleStoreError(err error) error {
	switch {
	case errors.Is(err, store.ErrCorrupt):
		return k.notReplayableError("it cannot be read", err)
	case k.r.Context().Err() != nil:
		return unavailableError("client-disconnected", "The request was not executed", nil)
	case errors.Is(err, store.ErrFull):
		k.observe(EventStoreError)
		return unavailableError("store-full", "The idempotency store is full; this attempt was not executed", err)
	}
	k.observe(EventStoreError)
	if k.g.cfg.OnStoreError != StoreErrorBypass || k.sawOtherAttempt {
		return unavailableError("store-unavailable",
			"The idempotency store is unavailable; this attempt was not executed", err)
	}
	k.log().Warn("idempotency store unavailable; running the request without idempotency", slog.Any("cause", err))
	k.observe(EventBypassed)
	k.key.Share(nil)
	k.state.setKey("")
	return k.runWithoutKey()
}

// checkNewKey rejects a key that is guessable, or too old under StaleKeyReject. A key with a record
// passes, because its request may have been applied, perhaps by an earlier release. done is true if
// the request has ended, which includes running the handler without a record because the store failed.
func (k *keyedRequest) checkNewKey() (done bool, err error) {
	isStale := k.g.cfg.StaleKey == StaleKeyReject && !k.isKeyFresh()
	if !isStale && !k.isGuessable() {
		return false, nil
	}
	record, err := k.g.keys.Load(k.r.Context(), k.key.Claim.Key)
	if err != nil {
		return true, k.handleStoreError(err)
	}
	if record != nil {
		return false, nil
	}
	if !isStale {
		k.observe(EventInvalidKey)
		return true, withReason("short-key", Errorf(http.StatusBadRequest, "",
			"%s must be a random value of at least %d characters, such as a UUID", k.state.op.KeyHeader, secretname.MinTokenLength))
	}
	k.observe(EventStaleKey)
	message := fmt.Sprintf("%s is older than %s, and its record has expired; check whether the request was applied before sending it with a new key",
		k.state.op.KeyHeader, FormatDuration(k.key.Claim.Retain))

	// A 400 would make the client delete the files of a commit that an earlier attempt applied.
	isIcebergCommit := k.state.op.StateUnknown && !k.state.op.isNonIceberg()
	if isIcebergCommit {
		return true, stateUnknownError("stale-key", message, nil)
	}
	return true, withReason("stale-key", Errorf(http.StatusBadRequest, "", "%s", message))
}

// isGuessable reports whether a stranger could repeat the request by chance, because only a short key
// identifies its sender. A token alone doesn't, because guests may all send the same placeholder.
func (k *keyedRequest) isGuessable() bool {
	if utf8.RuneCountInString(strings.Trim(k.state.sentKeys[0], `"`)) >= secretname.MinTokenLength || k.g.cfg.SingleUser {
		return false
	}
	request := k.proofRequest("")
	return !request.IsSignedIn() && !request.HasProof(k.proofCredentials())
}

// keyAge returns the time since the key was created, or zero if the key has no timestamp.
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

// waitTimeLeft returns how much longer the request may wait for a concurrent duplicate.
func (k *keyedRequest) waitTimeLeft() time.Duration {
	return k.g.cfg.WaitTimeout - time.Since(k.startedAt)
}

// waitFor waits until done is closed or, if done is nil, until d has elapsed. It returns false if
// it gives up: done is still open after d, the client disconnects, the guard is closing, or too
// many requests are waiting.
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
