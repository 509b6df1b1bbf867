package reservation

import (
	"context"
	"crypto/sha256"
	"errors"
	"sync"
	"time"

	"github.com/onceberg/onceberg/internal/wait"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/store"
)

const (
	// markTimeout limits each write of a mark. It is short, because the commit goes ahead anyway.
	markTimeout = 2 * time.Second
	// optionalLoadTimeout limits a read that a commit can do without, while writes are timing out.
	optionalLoadTimeout = 250 * time.Millisecond
	// markLease is how long a crashed node's attempt appears to be running, unless it had a transaction.
	markLease = 8 * time.Second
)

// Marks holds the records of commits without a key. A mark is only evidence for other nodes: unlike
// a key's record, it holds no response and doesn't exclude other attempts.
//
//	absent    no attempt is known to have changed anything
//	held      an attempt is running
//	expired   an attempt's outcome is unknown
//	final     an attempt has ended with the record's status
type Marks struct {
	Keys *Keys
	// Exclusive is set if keyless commits run in the store's transaction.
	Exclusive store.Exclusive
	// Lease is for a transaction without a deadline.
	Lease, Retain time.Duration

	// Reservations have their own breaker, because they may hang when nothing else does: middleware
	// before the guard can hold the connection that they wait for.
	reservations, successes breaker
}

// longestReservationPause may be long, because a success is marked even without a reservation.
const longestReservationPause = 5 * time.Minute

// Load returns the record for key, or nil if there is none. isOptional means that the caller has a
// reasonable response without it.
func (marks *Marks) Load(ctx context.Context, key string, isOptional bool) (*store.Record, error) {
	timeout := StoreTimeout
	if isOptional && marks.reservations.isOpen() {
		timeout = optionalLoadTimeout
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	defer cancel()
	record, err := marks.Keys.Load(ctx, key)
	if isOptional && timeout == StoreTimeout && ctx.Err() != nil {
		marks.reservations.note(true)
	}
	return record, err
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
		return marks.Load(ctx, held.Key, false)
	}
	// Only Transact can tell that a transaction died with its node, and then deletes its reservation.
	claim := marks.newClaim(held.Key, held.Binding)
	claim.Retry = true
	return marks.Exclusive.Transact(ctx, claim, func(context.Context) (store.Outcome, store.Decision, error) {
		return store.Outcome{}, store.Abort, nil
	})
}

func (marks *Marks) newClaim(key string, binding store.Binding) store.Claim {
	claim := store.Claim{Key: key, Token: store.NewToken(), Binding: binding, Lease: markLease, Retain: marks.Retain}
	if marks.Exclusive != nil {
		claim.Lease = marks.Lease
		claim.NoTakeover = true // a rollback says nothing about a two-phase node's attempt
	}
	return claim
}

// Mark is one attempt's access to a commit's mark. Call Begin or Transact, and then Succeed or Fail.
type Mark struct {
	*Marks
	key Key

	isHeld      bool // Begin may have acquired the reservation
	isTakenOver bool // it did so from an attempt with an unknown outcome
	isFinal     bool // Transact has stored the outcome
}

// New returns a Mark that is not yet stored. digest tells apart the commits that share key.
func (marks *Marks) New(key, digest string, principal store.Hash, log Log) *Mark {
	binding := store.Binding{Operation: "commit without a key", Principal: principal, Request: sha256.Sum256([]byte(digest))}
	return &Mark{Marks: marks, key: marks.Keys.New(marks.newClaim(key, binding), log)}
}

// Begin reserves the mark before an attempt without a transaction, unless another attempt holds it.
// It renews the lease until StopRenewal.
func (m *Mark) Begin(ctx context.Context) error {
	if !m.reservations.admit(longestReservationPause) {
		return nil
	}
	return write(ctx, &m.reservations, func(ctx context.Context) error {
		reserved, err := m.Keys.Store.Reserve(ctx, m.key.Claim)
		m.isHeld = reserved.Acquired || err != nil // a failed call may have taken effect
		m.isTakenOver = reserved.TakenOver
		if reserved.Acquired {
			m.key.StartRenewal(markLease)
		}
		return err
	})
}

// StopRenewal lets the reservation from Begin expire. It may be called more than once.
func (m *Mark) StopRenewal() { m.key.StopRenewal() }

// Transact commits mutation together with the mark, which gets outcome. If the mark exists or can't
// be written, the transaction runs without it.
func (m *Mark) Transact(ctx context.Context, mutation func(context.Context) error, outcome func() store.Outcome) error {
	if !m.reservations.admit(longestReservationPause) {
		return m.Exclusive.RunInTransaction(ctx, mutation)
	}

	reserving, giveUp := context.WithCancel(ctx) // a deadline would also limit the mutation
	defer giveUp()
	isInTime := sync.OnceValue(time.AfterFunc(markTimeout, giveUp).Stop)
	var hasRun bool
	var mutationErr error
	holder, err := m.Exclusive.Transact(reserving, m.key.Claim, func(ctx context.Context) (store.Outcome, store.Decision, error) {
		hasRun = isInTime()
		if !hasRun {
			return store.Outcome{}, store.Abort, nil
		}
		if mutationErr = mutation(ctx); mutationErr != nil {
			return store.Outcome{}, store.Abort, mutationErr
		}
		return outcome(), store.Commit, nil
	})
	m.reservations.note(!isInTime())

	if holder != nil {
		err = store.ErrLeaseLost
	}
	switch {
	case !hasRun, errors.Is(err, store.ErrLeaseLost) && m.wasOvertaken(ctx):
		return m.Exclusive.RunInTransaction(ctx, mutation)
	case mutationErr == nil && ctx.Err() == nil && mayBeCausedByMark(err):
		err = m.Exclusive.RunInTransaction(ctx, mutation)
		m.reservations.note(err == nil) // spares the next commits their second run
		return err
	}
	m.isFinal = err == nil
	return err
}

// wasOvertaken reports whether this attempt lost its reservation because a resend succeeded first.
func (m *Mark) wasOvertaken(ctx context.Context) bool {
	mark, _ := m.Marks.Load(ctx, m.key.Claim.Key, false)
	return mark != nil && mark.Final() && httpmsg.IsSuccess(mark.Outcome.Status)
}

// mayBeCausedByMark reports whether a transaction was rolled back, and might commit without its mark.
// After a lost lease it must not, because a rejected resend may have been told that it is dead.
func mayBeCausedByMark(err error) bool {
	return err != nil && !errors.Is(err, store.ErrUnknownOutcome) && !errors.Is(err, store.ErrLeaseLost) && !errors.Is(err, store.ErrBusy)
}

// Succeed finalizes the mark with outcome, even if another attempt holds it. That attempt may have
// crashed, or may release the mark after conflicting with this one.
func (m *Mark) Succeed(ctx context.Context, outcome store.Outcome) error {
	m.StopRenewal()
	if m.isFinal || !m.successes.admit(firstPause) {
		return nil
	}
	records, claim := m.Keys.Store, m.key.Claim
	return write(ctx, &m.successes, func(ctx context.Context) error {
		err := store.ErrLeaseLost
		if m.isHeld {
			err = records.Finalize(ctx, claim.Key, claim.Token, outcome, claim.Retain)
		}
		for tries := 0; errors.Is(err, store.ErrLeaseLost) && tries < 2; tries++ { // the holder may end in between
			var reserved store.Reservation
			reserved, err = records.Reserve(ctx, claim)
			switch other := reserved.Existing; {
			case err != nil:
			case reserved.Acquired:
				err = records.Finalize(ctx, claim.Key, claim.Token, outcome, claim.Retain)
			case other != nil && !other.Final() && other.Binding.Same(claim.Binding):
				err = records.Finalize(ctx, claim.Key, other.Token, outcome, claim.Retain)
			}
		}
		return err
	})
}

// Fail ends the reservation from Begin. It deletes the mark unless this attempt or an earlier one
// may have been applied.
func (m *Mark) Fail(ctx context.Context, mayBeApplied bool) error {
	m.StopRenewal()
	if !m.isHeld {
		return nil
	}
	m.isHeld = false
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), markTimeout)
	defer cancel()
	err := m.key.write(ctx, ending{isRelease: !mayBeApplied && !m.isTakenOver})
	if errors.Is(err, store.ErrLeaseLost) {
		return nil
	}
	return err
}

// write calls change and tells b whether it hung. change continues after a disconnect, because that
// is when the client resends.
func write(ctx context.Context, b *breaker, change func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), markTimeout)
	defer cancel()
	start := time.Now()
	err := change(ctx)
	b.note(err != nil && time.Since(start) >= markTimeout/2) // a store may stop retrying before the deadline
	return err
}

// Load is like Marks.Load, but ignores this attempt's own reservation, which a slow store may still
// hold. It would turn a true conflict into "state unknown".
func (m *Mark) Load(ctx context.Context, key string, isOptional bool) (*store.Record, error) {
	record, err := m.Marks.Load(ctx, key, isOptional)
	if record != nil && !record.Final() && record.Token == m.key.Claim.Token && !m.isTakenOver {
		return nil, err
	}
	return record, err
}
