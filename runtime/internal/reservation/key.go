// Package reservation owns the life of an idempotency key. Apart from store.Transactional, only [Key] changes a record.
//
//	absent   -- Reserve -->         held
//	held     -- Finalize -->        final    retries get the outcome
//	held     -- Release -->         absent   no change was made
//	held     -- Expire, a crash --> expired  the outcome is unknown
//	expired  -- Reserve -->         held     the lost attempt may have been applied
//	final    -- retention ends -->  absent
//
// A Key renews its lease while the handler runs, repeats a failed write in the background, and shares its outcome
// with the concurrent duplicates in this process.
package reservation

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/onceberg/onceberg/store"
)

// StoreTimeout limits calls of the store that do not depend on the client's connection.
const StoreTimeout = 5 * time.Second

// Keys has the store and the settings that all keys of a guard share. It is safe for concurrent use.
type Keys struct {
	Store store.Store
	// Lease is the time that each renewal adds, and Lifetime is how long a failed Finalize is repeated.
	Lease, Lifetime time.Duration
	Background      Background

	calls inFlightCalls
}

// Background owns the work that outlives a request.
type Background interface {
	// Context ends when that work must stop.
	Context() context.Context
	// Go runs work in a goroutine.
	Go(work func())
}

// Log makes the logger of a request. Most requests log nothing, so a Key does not keep a logger.
type Log interface{ Logger() *slog.Logger }

// Load returns the record of a key, or nil if the store has no record.
func (keys *Keys) Load(ctx context.Context, key string) (*store.Record, error) {
	record, err := keys.Store.Load(ctx, key)
	if errors.Is(err, store.ErrNotFound) {
		return nil, nil
	}
	return record, err
}

// Key is the idempotency key of one request. Its calls of the store continue if their context ends, because the
// client will retry and expect the outcome.
type Key struct {
	// Claim describes the next reservation. Reserve sets its token. In transactional mode, the guard
	// sets the token and passes the claim to the store's Transact.
	Claim store.Claim

	keys *Keys
	log  Log
	id   callID
	call *inFlightCall // set while duplicates wait for this request

	stopRenewal func() (isLost bool) // nil before StartRenewal
	isKept      bool
}

// New returns a key that is not reserved yet.
func (keys *Keys) New(claim store.Claim, log Log) Key {
	return Key{Claim: claim, keys: keys, log: log, id: callID{claim.Key, claim.Binding}}
}

// Reserve reserves the key, or returns the record that holds it. If kept still has a reservation, Reserve continues
// that one. kept may be nil.
func (k *Key) Reserve(ctx context.Context, kept *Kept) (store.Reservation, error) {
	k.Claim.Token, k.isKept = kept.take()
	if !k.isKept {
		k.Claim.Token = store.NewToken()
	}
	ctx, cancel := detach(ctx)
	defer cancel()
	return k.keys.Store.Reserve(ctx, k.Claim)
}

// AllowTakeover lets the next reservation replace that of a lost attempt of the same request.
func (k *Key) AllowTakeover(lost *store.Record) {
	k.Claim.Binding = lost.Binding // the record may have another version of the hash, and stores compare only hashes
	k.Claim.NoTakeover = false
}

// Finalize stores the outcome for all retries.
//
// Like Release and Expire, it returns store.ErrLeaseLost if another attempt has taken the key over. After any other
// error, it repeats the write in the background.
func (k *Key) Finalize(ctx context.Context, outcome *store.Outcome) error {
	return k.end(ctx, ending{outcome: outcome})
}

// Release deletes the reservation of an attempt that has changed nothing. The retry then runs like a first request.
func (k *Key) Release(ctx context.Context) error {
	return k.end(ctx, ending{isRelease: true})
}

// Expire lets a retry take the key over after a delay. That retry learns that an attempt is lost, and finds
// audit in store.Record.Audit.
func (k *Key) Expire(ctx context.Context, audit string, delay time.Duration) error {
	return k.end(ctx, ending{audit: audit, delay: delay})
}

// ending has the arguments of Finalize, Release or Expire, so that their write can be repeated.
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
	if claim.Audit != audit { // only a new reservation can change that text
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

// ReserveAndFinalize stores an outcome for a key that a rollback has freed. It calls outcome only if the key is
// still free, and it does not repeat a failed write.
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

// HoldFor reserves a key that a rollback has freed, and releases it after the duration d.
func (k *Key) HoldFor(ctx context.Context, d time.Duration) {
	k.Claim.Lease += d
	k.Claim.NoTakeover = true
	if reserved, err := k.Reserve(ctx, nil); err != nil || reserved.Acquired {
		k.ReleaseInBackground(d)
	}
}

// detach returns the context for a call of the store.
func detach(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), StoreTimeout)
}
