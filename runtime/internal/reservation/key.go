// Package reservation manages the lifecycle of an idempotency key. Apart from store.Transactional,
// only [Key] and [Mark] modify a record.
//
//	absent   -- Reserve -->         held
//	held     -- Finalize -->        final    retries get the outcome
//	held     -- Release -->         absent   no change was made
//	held     -- Expire, a crash --> expired  the outcome is unknown
//	expired  -- Reserve -->         held     the lost attempt may have been applied
//	final    -- retention ends -->  absent
//
// A Key renews its lease while the handler runs, retries failed writes in the background, and
// shares its outcome with concurrent duplicates in this process.
package reservation

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/onceberg/onceberg/store"
)

// StoreTimeout limits store calls that are detached from the client's connection.
const StoreTimeout = 5 * time.Second

// Keys holds the store and settings shared by all of a guard's keys. It is safe for concurrent use.
type Keys struct {
	Store store.Store
	// Lifetime is how long a failed Finalize is retried.
	Lifetime   time.Duration
	Background Background

	calls inFlightCalls
}

// Background runs work that outlives a request.
type Background interface {
	// Context is canceled when that work must stop.
	Context() context.Context
	// Go runs work in a goroutine.
	Go(work func())
}

// Log creates a request's logger on demand, since most requests log nothing.
type Log interface{ Logger() *slog.Logger }

// Load returns the record for key, or nil if there is none.
func (keys *Keys) Load(ctx context.Context, key string) (*store.Record, error) {
	record, err := keys.Store.Load(ctx, key)
	if errors.Is(err, store.ErrNotFound) {
		return nil, nil
	}
	return record, err
}

// Key is the idempotency key of one request. Its store calls ignore context cancellation, because
// the client will retry and expect the outcome.
type Key struct {
	// Claim describes the next reservation. Reserve sets its token. In transactional mode, the
	// guard sets the token and passes the claim to the store's Transact.
	Claim store.Claim

	keys *Keys
	log  Log
	id   callID
	call *inFlightCall // set while duplicates wait for this request

	stopRenewal func() (isLost bool) // nil before StartRenewal
	isKept      bool
}

// New returns a Key that is not yet reserved.
func (keys *Keys) New(claim store.Claim, log Log) Key {
	return Key{Claim: claim, keys: keys, log: log, id: callID{claim.Key, claim.Binding}}
}

// Reserve reserves the key or returns the record that holds it. If kept, which may be nil, still
// holds a reservation, Reserve resumes that one.
func (k *Key) Reserve(ctx context.Context, kept *Kept) (store.Reservation, error) {
	k.Claim.Token, k.isKept = kept.take()
	if !k.isKept {
		k.Claim.Token = store.NewToken()
	}
	ctx, cancel := detach(ctx)
	defer cancel()
	return k.keys.Store.Reserve(ctx, k.Claim)
}

// AllowTakeover lets the next reservation replace that of a lost attempt at the same request.
func (k *Key) AllowTakeover(lost *store.Record) {
	// The record may use a different hash version, and stores only compare the hashes.
	k.Claim.Binding = lost.Binding
	k.Claim.NoTakeover = false
}

// Finalize stores the outcome for all retries.
//
// Like Release and Expire, it returns store.ErrLeaseLost if another attempt has taken over the key.
// After any other error, it retries the write in the background.
func (k *Key) Finalize(ctx context.Context, outcome *store.Outcome) error {
	return k.end(ctx, ending{outcome: outcome})
}

// Release deletes the reservation of an attempt that changed nothing, so that a retry runs like a
// first request.
func (k *Key) Release(ctx context.Context) error {
	return k.end(ctx, ending{isRelease: true})
}

// Expire lets a retry take over the key after delay. The retry learns that an attempt was lost, and
// finds audit in store.Record.Audit.
func (k *Key) Expire(ctx context.Context, audit string, delay time.Duration) error {
	return k.end(ctx, ending{audit: audit, delay: delay})
}

// ending holds the arguments of Finalize, Release or Expire so that the write can be retried.
type ending struct {
	outcome   *store.Outcome
	isRelease bool
	audit     string
	delay     time.Duration
}

func (k *Key) end(ctx context.Context, e ending) error {
	if isLost := k.StopRenewal(); isLost {
		return store.ErrLeaseLost
	}
	ctx, cancel := detach(ctx)
	defer cancel()
	err := k.write(ctx, e)
	if err != nil && !errors.Is(err, store.ErrLeaseLost) {
		k.retryWriteInBackground(e, err)
	}
	return err
}

func (k *Key) write(ctx context.Context, e ending) error {
	switch {
	case e.outcome != nil:
		return k.keys.Store.Finalize(ctx, k.Claim.Key, k.Claim.Token, *e.outcome, k.Claim.Retain)
	case e.isRelease:
		return k.keys.Store.Release(ctx, k.Claim.Key, k.Claim.Token)
	}
	return k.endLease(ctx, e.audit, e.delay)
}

func (k *Key) endLease(ctx context.Context, audit string, delay time.Duration) error {
	records := k.keys.Store
	claim := k.Claim
	if claim.Audit != audit { // only a new reservation can change the audit text
		if err := records.Renew(ctx, claim.Key, claim.Token, 0); err != nil {
			return err
		}
		claim.Audit = audit
		claim.Token = store.NewToken()
		claim.NoTakeover = false
		if reserved, err := records.Reserve(ctx, claim); err != nil || !reserved.Acquired {
			return err
		}
	}
	return records.Renew(ctx, claim.Key, claim.Token, delay)
}

// ReserveAndFinalize stores an outcome for a key that was freed by a rollback. It calls outcome
// only if the key is still free, and doesn't retry a failed write.
func (k *Key) ReserveAndFinalize(ctx context.Context, outcome func() *store.Outcome) error {
	ctx, cancel := detach(ctx)
	defer cancel()
	k.Claim.Token = store.NewToken()
	k.Claim.NoTakeover = false
	reserved, err := k.keys.Store.Reserve(ctx, k.Claim)
	if err != nil || !reserved.Acquired {
		return err
	}
	return k.write(ctx, ending{outcome: outcome()})
}

// HoldFor reserves a key that was freed by a rollback, and releases it after d.
func (k *Key) HoldFor(ctx context.Context, d time.Duration) {
	k.Claim.Lease += d
	k.Claim.NoTakeover = true
	if reserved, err := k.Reserve(ctx, nil); err != nil || reserved.Acquired {
		k.ReleaseInBackground(d)
	}
}

// detach returns a context for a store call that ignores cancellation of ctx.
func detach(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), StoreTimeout)
}
