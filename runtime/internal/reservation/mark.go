package reservation

import (
	"context"
	"crypto/sha256"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/onceberg/onceberg/internal/wait"
	"github.com/onceberg/onceberg/store"
)

const (
	// markTimeout limits each write of a mark. It is short, because the commit goes ahead anyway.
	markTimeout = 2 * time.Second
	// markPause is how long new commits go without marks after a write has timed out.
	markPause = 5 * time.Second
	// pausedLoadTimeout limits a read during that pause. Often only writes hang.
	pausedLoadTimeout = 250 * time.Millisecond
)

// Marks holds the records of commits without a key. A mark is only evidence for other nodes: unlike
// a key's record, it holds no response and doesn't exclude other attempts.
//
//	absent    no attempt is known to have changed anything
//	held      an attempt is running
//	expired   an attempt's outcome is unknown
//	final     an attempt has ended with the record's status
type Marks struct {
	Store store.Store
	// Exclusive is set if keyless commits run in the store's transaction.
	Exclusive store.Exclusive
	// Lease is the longest time that an attempt counts as running. It is never renewed.
	Lease, Retain time.Duration

	pauseEnd atomic.Pointer[time.Time] // nil unless the store hangs
}

// admit reports whether a new attempt may write its mark. While the store hangs, only one attempt
// per pause does.
func (marks *Marks) admit() bool {
	end := marks.pauseEnd.Load()
	if end == nil {
		return true
	}
	return time.Now().After(*end) && marks.pauseEnd.CompareAndSwap(end, new(time.Now().Add(markPause)))
}

// noteWrite starts a pause after a write that timed out, and ends it after any other.
func (marks *Marks) noteWrite(hasTimedOut bool) {
	var end *time.Time
	if hasTimedOut {
		end = new(time.Now().Add(markPause))
	}
	marks.pauseEnd.Store(end)
}

// Load returns the record for key, or nil if there is none.
func (marks *Marks) Load(ctx context.Context, key string) (*store.Record, error) {
	timeout := StoreTimeout
	if end := marks.pauseEnd.Load(); end != nil && time.Now().Before(*end) {
		timeout = pausedLoadTimeout
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	defer cancel()
	return load(ctx, marks.Store, key)
}

// Await polls a held mark until its attempt has ended, and returns its new record, which may be nil.
// If ctx is done or the store fails first, it returns held.
func (marks *Marks) Await(ctx context.Context, held *store.Record) *store.Record {
	for wait.For(ctx, 100*time.Millisecond) == nil {
		record, err := marks.poll(ctx, held)
		if err != nil {
			break
		}
		if record == nil || record.Final() || record.LeaseExpired {
			return record
		}
	}
	return held
}

func (marks *Marks) poll(ctx context.Context, held *store.Record) (*store.Record, error) {
	if marks.Exclusive == nil {
		return marks.Load(ctx, held.Key)
	}
	// Only Transact can tell that a transaction died with its node, and then deletes its reservation.
	claim := marks.newClaim(held.Key, held.Binding)
	claim.Retry = true
	return marks.Exclusive.Transact(ctx, claim, func(context.Context) (store.Outcome, store.Decision, error) {
		return store.Outcome{}, store.Abort, nil
	})
}

func (marks *Marks) newClaim(key string, binding store.Binding) store.Claim {
	return store.Claim{
		Key: key, Token: store.NewToken(), Binding: binding, Lease: marks.Lease, Retain: marks.Retain,
		NoTakeover: marks.Exclusive != nil, // a rollback says nothing about a two-phase node's attempt
	}
}

// Mark is one attempt's access to a commit's mark. Call Begin or Transact, and then Succeed or Fail.
type Mark struct {
	*Marks
	claim store.Claim

	isHeld      bool // Begin may have acquired the reservation
	isTakenOver bool // it did so from an attempt with an unknown outcome
	isDone      bool // there is nothing more to write
}

// New returns a Mark that is not yet stored. digest tells apart the commits that share key.
func (marks *Marks) New(key, digest string) *Mark {
	binding := store.Binding{Operation: "commit without a key", Request: sha256.Sum256([]byte(digest))}
	return &Mark{Marks: marks, claim: marks.newClaim(key, binding)}
}

// Begin reserves the mark before an attempt without a transaction, unless another attempt holds it.
func (m *Mark) Begin(ctx context.Context) error {
	m.isDone = !m.admit()
	return m.write(ctx, func(ctx context.Context) error {
		reserved, err := m.Store.Reserve(ctx, m.claim)
		m.isHeld = reserved.Acquired || err != nil // a failed call may have taken effect
		m.isTakenOver = reserved.TakenOver
		return err
	})
}

// Transact commits mutation together with the mark, which gets outcome. If the mark exists or can't
// be reserved in time, the transaction runs without it.
func (m *Mark) Transact(ctx context.Context, mutation func(context.Context) error, outcome func() store.Outcome) error {
	m.isDone = !m.admit()
	if m.isDone {
		return m.Exclusive.RunInTransaction(ctx, mutation)
	}

	// A deadline would also limit the mutation.
	reserving, giveUp := context.WithCancel(ctx)
	defer giveUp()
	timer := time.AfterFunc(markTimeout, giveUp)
	isInTime := sync.OnceValue(timer.Stop)
	hasRun := false
	holder, err := m.Exclusive.Transact(reserving, m.claim, func(ctx context.Context) (store.Outcome, store.Decision, error) {
		hasRun = isInTime()
		if !hasRun {
			return store.Outcome{}, store.Abort, nil
		}
		if err := mutation(ctx); err != nil {
			return store.Outcome{}, store.Abort, err
		}
		return outcome(), store.Commit, nil
	})
	m.noteWrite(!isInTime())

	switch {
	case !hasRun:
		return m.Exclusive.RunInTransaction(ctx, mutation)
	case holder != nil:
		return store.ErrLeaseLost
	}
	m.isDone = err == nil
	return err
}

// Succeed finalizes the mark with outcome, even if another attempt holds it. That attempt may have
// crashed, or may release the mark after conflicting with this one.
func (m *Mark) Succeed(ctx context.Context, outcome store.Outcome) error {
	finalize := func(ctx context.Context, holder store.Token) error {
		return m.Store.Finalize(ctx, m.claim.Key, holder, outcome, m.Retain)
	}
	return m.write(ctx, func(ctx context.Context) error {
		err := store.ErrLeaseLost
		if m.isHeld {
			err = finalize(ctx, m.claim.Token)
		}
		for tries := 0; errors.Is(err, store.ErrLeaseLost) && tries < 2; tries++ { // the holder may end in between
			var reserved store.Reservation
			reserved, err = m.Store.Reserve(ctx, m.claim)
			switch other := reserved.Existing; {
			case err != nil:
			case reserved.Acquired:
				err = finalize(ctx, m.claim.Token)
			case !other.Final() && other.Binding.Same(m.claim.Binding):
				err = finalize(ctx, other.Token)
			}
		}
		return err
	})
}

// Fail ends the reservation from Begin. It deletes the mark unless this attempt or an earlier one
// may have been applied.
func (m *Mark) Fail(ctx context.Context, mayBeApplied bool) error {
	if !m.isHeld {
		return nil
	}
	m.isHeld = false
	err := m.write(ctx, func(ctx context.Context) error {
		if mayBeApplied || m.isTakenOver {
			return m.Store.Renew(ctx, m.claim.Key, m.claim.Token, 0)
		}
		return m.Store.Release(ctx, m.claim.Key, m.claim.Token)
	})
	if errors.Is(err, store.ErrLeaseLost) {
		return nil
	}
	return err
}

// write calls change, which continues after a disconnect, because that is when the client resends.
func (m *Mark) write(ctx context.Context, change func(context.Context) error) error {
	if m.isDone {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), markTimeout)
	defer cancel()
	start := time.Now()
	err := change(ctx)
	m.noteWrite(err != nil && time.Since(start) >= markTimeout/2) // a store may stop retrying before the deadline
	return err
}

// Load is like Marks.Load, but ignores this attempt's own reservation, which a slow store may still
// hold. It would turn a true conflict into "state unknown".
func (m *Mark) Load(ctx context.Context, key string) (*store.Record, error) {
	record, err := m.Marks.Load(ctx, key)
	if record != nil && !record.Final() && record.Token == m.claim.Token && !m.isTakenOver {
		return nil, err
	}
	return record, err
}
