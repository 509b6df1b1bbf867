// Package memory stores idempotency records in process memory. It is meant for tests, because other
// nodes can't see the records and a restart loses them. A server should keep its records in a
// database, with package store/sqlstore. If your data outlives the process, set
// runtime.Config.Volatile, because the previous process may have applied a key that has no record.
//
// A [Store] holds at most Options.MaxEntries records, and also rejects new keys while its payloads
// total Options.MaxBytes or more. A single principal can use only half of each limit, which leaves
// room for the others. A rejected key gets store.ErrFull, with a message that names the limit.
//
// A full store deletes expired records but never evicts a live one, because its client may still
// retry. MaxEntries must therefore be at least the number of keyed mutations per second times the
// retention in seconds.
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
	bytes      int64 // total size of all payloads
	byExpiry   expiryHeap
}

var (
	_ store.Store    = (*Store)(nil)
	_ store.Volatile = (*Store)(nil)
)

// entry is a record plus the store's bookkeeping.
type entry struct {
	store.Record
	retain    time.Duration // from the claim
	takenOver bool          // the reservation was taken over from an earlier attempt
	heapIndex int           // position in Store.byExpiry
}

func (e *entry) expired(now time.Time) bool { return !now.Before(e.ExpiresAt) }

// leaseExpired reports whether e is a reservation whose lease has expired.
func (e *entry) leaseExpired(now time.Time) bool { return !e.Final() && !now.Before(e.LeaseExpiresAt) }

// copyAt returns a copy of the record as of now. It shares the header and payload, which are never
// modified.
func (e *entry) copyAt(now time.Time) *store.Record {
	r := e.Record
	r.LeaseExpired = e.leaseExpired(now)
	if r.Final() {
		outcome := *r.Outcome
		r.Outcome = &outcome
	}
	return &r
}

// New returns an empty store, or an error if a limit is negative.
func New(options Options) (*Store, error) {
	options, err := options.withDefaults()
	if err != nil {
		return nil, err
	}
	return &Store{options: options, entries: map[string]*entry{}, principals: map[store.Hash]usage{}}, nil
}

// lock acquires mu and returns the current time. If ctx is done or the store is closed, it returns
// an error without holding the lock.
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

// Len returns the number of records, including reservations and expired records that haven't been
// deleted yet. It never exceeds MaxEntries.
func (s *Store) Len() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.entries)
}

// IsVolatile implements store.Volatile. It always returns true.
func (s *Store) IsVolatile() bool { return true }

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
		e = &entry{Key: claim.Key, CreatedAt: now, ExpiresAt: now.Add(claim.Retain)}
		heap.Push(&s.byExpiry, e)
		s.entries[claim.Key] = e
		s.addUsage(claim.Binding.Principal, 1, 0)
	case e.Token == claim.Token && !e.Final() && !e.leaseExpired(now): // a repeated call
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
	if e.Final() { // a repeated call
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

// Renew implements store.Store. It also restarts the retention period.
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

// delete removes a record. The caller must hold mu.
func (s *Store) delete(e *entry) {
	payload := 0
	if e.Final() {
		payload = len(e.Outcome.Payload)
	}
	s.addUsage(e.Binding.Principal, -1, -payload)
	heap.Remove(&s.byExpiry, e.heapIndex)
	delete(s.entries, e.Key)
}
