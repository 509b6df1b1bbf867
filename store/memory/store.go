// Package memory keeps idempotency records in the memory of the process. It is for
// tests and for small servers with a single node: other nodes do not see the records,
// and a restart deletes them. Package store/sqlstore keeps records in a database.
//
// A Store holds at most Options.MaxEntries records. It also refuses new keys while the stored
// payloads have Options.MaxBytes or more. A principal can use half of each limit, so that the other
// principals can still add keys. A refused key gets store.ErrFull, with a text that names the
// limit.
//
// A full store deletes expired records, but never a live record, because its client may
// still retry. So MaxEntries must be at least the number of keyed mutations per second
// times the retention in seconds.
package memory

import (
	"bytes"
	"container/heap"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/onceberg/onceberg/store"
)

// Store keeps records in memory. It implements store.Store.
type Store struct {
	options Options

	mu         sync.Mutex
	closed     bool
	entries    map[string]*entry
	principals map[store.Hash]usage
	bytes      int64 // the size of all payloads
	byExpiry   expiryHeap
}

var _ store.Store = (*Store)(nil)

// entry is a record with internal data.
type entry struct {
	store.Record
	retain    time.Duration // of the claim
	takenOver bool          // the reservation was taken over from an earlier attempt
	heapIndex int           // the position in Store.byExpiry
}

func (e *entry) expired(now time.Time) bool { return !now.Before(e.ExpiresAt) }

// leaseExpired reports whether e is a reservation whose lease has expired.
func (e *entry) leaseExpired(now time.Time) bool { return !e.Final() && !now.Before(e.LeaseExpiresAt) }

// copyAt returns a copy of the record with its state at the time now. Headers and payload are
// shared, because they never change.
func (e *entry) copyAt(now time.Time) *store.Record {
	r := e.Record
	r.LeaseExpired = e.leaseExpired(now)
	if r.Final() {
		outcome := *r.Outcome
		r.Outcome = &outcome
	}
	return &r
}

// New returns an empty store. Negative limits are an error.
func New(options Options) (*Store, error) {
	options, err := options.withDefaults()
	if err != nil {
		return nil, err
	}
	return &Store{options: options, entries: map[string]*entry{}, principals: map[store.Hash]usage{}}, nil
}

// lock locks mu and returns the time. It returns an error, without the lock, if the
// context is done or the store is closed.
func (s *Store) lock(ctx context.Context) (now time.Time, err error) {
	if err := ctx.Err(); err != nil {
		return now, fmt.Errorf("memory: %w", err)
	}
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		return now, fmt.Errorf("memory: %w", store.ErrClosed)
	}
	return s.options.Clock(), nil
}

// Len returns the number of records. It includes reservations and expired records that
// were not deleted yet, and never exceeds MaxEntries.
func (s *Store) Len() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.entries)
}

// Close deletes all records. Later calls return store.ErrClosed.
func (s *Store) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	s.byExpiry = nil
	clear(s.entries)
	clear(s.principals)
	return nil
}

// Load implements store.Store.
func (s *Store) Load(ctx context.Context, key string) (*store.Record, error) {
	now, err := s.lock(ctx)
	if err != nil {
		return nil, err
	}
	defer s.mu.Unlock()
	e := s.entries[key]
	if e == nil || e.expired(now) {
		return nil, fmt.Errorf("memory: load %s: %w", key, store.ErrNotFound)
	}
	return e.copyAt(now), nil
}

// Reserve implements store.Store. If a limit is reached, a new key gets store.ErrFull.
func (s *Store) Reserve(ctx context.Context, claim store.Claim) (store.Reservation, error) {
	now, err := s.lock(ctx)
	if err != nil {
		return store.Reservation{}, err
	}
	defer s.mu.Unlock()
	e := s.entries[claim.Key]
	switch {
	case e == nil || e.expired(now):
		if e != nil {
			s.delete(e)
		}
		if err := s.checkLimits(claim.Binding.Principal, now); err != nil {
			return store.Reservation{}, err
		}
		e = &entry{Record: store.Record{Key: claim.Key, CreatedAt: now, ExpiresAt: now.Add(claim.Retain)}}
		heap.Push(&s.byExpiry, e)
		s.entries[claim.Key] = e
		s.addUsage(claim.Binding.Principal, 1, 0)
	case e.Token == claim.Token && !e.Final() && !e.leaseExpired(now): // the caller repeats the call
		return store.Reservation{Acquired: true, TakenOver: e.takenOver}, nil
	case !e.leaseExpired(now) || claim.NoTakeover || !e.Binding.Same(claim.Binding):
		return store.Reservation{Existing: e.copyAt(now)}, nil
	default:
		e.takenOver = true
	}

	e.Binding = claim.Binding
	e.Token = claim.Token
	e.Audit = claim.Audit
	e.retain = claim.Retain
	s.startLease(e, now, claim.Lease)
	return store.Reservation{Acquired: true, TakenOver: e.takenOver}, nil
}

// startLease starts a lease. The record expires no earlier than its lease, so that a short
// retention cannot end a running attempt.
func (s *Store) startLease(e *entry, now time.Time, lease time.Duration) {
	e.LeaseExpiresAt = now.Add(lease)
	s.setExpiry(e, now.Add(max(e.retain, lease)))
}

// Finalize implements store.Store.
func (s *Store) Finalize(ctx context.Context, key string, token store.Token, outcome store.Outcome, retain time.Duration) error {
	if err := outcome.Validate(); err != nil {
		return fmt.Errorf("memory: finalize %s: %w", key, err)
	}
	outcome.Header = outcome.Header.Clone()
	outcome.Payload = bytes.Clone(outcome.Payload)
	now, err := s.lock(ctx)
	if err != nil {
		return err
	}
	defer s.mu.Unlock()

	e := s.entries[key]
	isOwn := e != nil && e.Token == token
	hasOtherOutcome := isOwn && e.Final() && e.Outcome.Status != outcome.Status
	if !isOwn || hasOtherOutcome {
		return fmt.Errorf("memory: finalize %s: %w", key, store.ErrLeaseLost)
	}
	if e.Final() { // the caller repeats the call
		return nil
	}

	e.Outcome = &outcome
	e.LeaseExpiresAt = time.Time{}
	e.FinalizedAt = now
	s.setExpiry(e, now.Add(retain))
	s.addUsage(e.Binding.Principal, 0, len(outcome.Payload))
	return nil
}

// Release implements store.Store.
func (s *Store) Release(ctx context.Context, key string, token store.Token) error {
	return s.changeReservation(ctx, "release", key, token, func(e *entry, _ time.Time) { s.delete(e) })
}

// Renew implements store.Store. The retention starts again, too.
func (s *Store) Renew(ctx context.Context, key string, token store.Token, lease time.Duration) error {
	return s.changeReservation(ctx, "renew", key, token, func(e *entry, now time.Time) { s.startLease(e, now, lease) })
}

// changeReservation calls do with the reservation that the token holds, even if its lease has
// expired.
func (s *Store) changeReservation(ctx context.Context, operation, key string, token store.Token, do func(e *entry, now time.Time)) error {
	now, err := s.lock(ctx)
	if err != nil {
		return err
	}
	defer s.mu.Unlock()
	e := s.entries[key]
	if e == nil || e.Final() || e.Token != token {
		return fmt.Errorf("memory: %s %s: %w", operation, key, store.ErrLeaseLost)
	}
	do(e, now)
	return nil
}

// PurgeExpired implements store.Store.
func (s *Store) PurgeExpired(ctx context.Context, limit int) (int, error) {
	now, err := s.lock(ctx)
	if err != nil {
		return 0, err
	}
	defer s.mu.Unlock()
	return s.deleteExpired(now, limit), nil
}

// delete deletes a record. The caller holds mu.
func (s *Store) delete(e *entry) {
	payload := 0
	if e.Final() {
		payload = len(e.Outcome.Payload)
	}
	s.addUsage(e.Binding.Principal, -1, -payload)
	heap.Remove(&s.byExpiry, e.heapIndex)
	delete(s.entries, e.Key)
}
