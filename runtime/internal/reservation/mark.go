package reservation

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/onceberg/onceberg/internal/wait"
	"github.com/onceberg/onceberg/store"
)

// markTimeout limits each store call for a mark. It is short, because the commit goes ahead anyway.
const markTimeout = 2 * time.Second

// markPause is how long commits go without marks after a success couldn't be marked in time.
const markPause = 5 * time.Second

// Marks holds the records of commits without a key. A mark is only evidence for other nodes: unlike
// a key's record, it holds no response and never keeps a handler from running.
//
//	absent     no attempt is known
//	reserved   an attempt is running, or its outcome is unknown
//	final      an attempt has ended with the record's status
type Marks struct {
	Store store.Store
	// Exclusive is set if keyless commits run in the store's transaction.
	Exclusive store.Exclusive
	// Lease is for a transaction without a deadline.
	Lease, Retain time.Duration

	pauseEnd atomic.Pointer[time.Time] // nil unless the store hangs
}

// isPaused reports whether an attempt must leave the store alone. After each pause, one tries it.
func (marks *Marks) isPaused() bool {
	end := marks.pauseEnd.Load()
	return end != nil && (time.Now().Before(*end) || !marks.pauseEnd.CompareAndSwap(end, new(time.Now().Add(markPause))))
}

// Mark is one attempt's share in a commit's record.
type Mark struct {
	marks           *Marks
	claim           store.Claim
	inTransaction   store.Token // differs from the claim's, because the two reservations don't mix
	isHeld, isFinal bool
	isSkipped       bool // see Marks.isPaused
}

// New returns a Mark that is not yet stored.
func (marks *Marks) New(key string) *Mark {
	binding := store.Binding{Operation: "commit without a key"}
	return &Mark{marks: marks, claim: store.Claim{Key: key, Token: store.NewToken(), Binding: binding, Retain: marks.Retain, NoTakeover: true}}
}

// Begin stores the mark before an attempt without a transaction, unless another attempt has. It has
// no lease, so that any attempt can record its success.
func (m *Mark) Begin(ctx context.Context) error {
	if m.isSkipped = m.marks.isPaused(); m.isSkipped {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), markTimeout)
	defer cancel()
	reserved, err := m.marks.Store.Reserve(ctx, m.claim)
	m.isHeld = err != nil || reserved.Acquired && !reserved.TakenOver // a failed call may have taken effect
	return err
}

// Transact commits mutation together with the mark, which gets outcome. If the mark exists or can't
// be reserved, the transaction runs without it.
func (m *Mark) Transact(ctx context.Context, mutation func(context.Context) error, outcome func() store.Outcome) error {
	if m.isSkipped = m.marks.isPaused(); m.isSkipped {
		return m.marks.Exclusive.RunInTransaction(ctx, mutation)
	}
	hasRun := false
	holder, err := m.transact(ctx, func(ctx context.Context) (store.Outcome, store.Decision, error) {
		hasRun = true
		if err := mutation(ctx); err != nil {
			return store.Outcome{}, store.Abort, err
		}
		return outcome(), store.Commit, nil
	})
	switch {
	case !hasRun:
		return m.marks.Exclusive.RunInTransaction(ctx, mutation)
	case holder != nil:
		return store.ErrLeaseLost
	}
	m.isFinal = err == nil
	return err
}

func (m *Mark) transact(ctx context.Context, mutation store.Mutation) (*store.Record, error) {
	m.inTransaction = store.NewToken()
	claim := m.claim
	claim.Token, claim.Lease = m.inTransaction, m.marks.Lease
	return m.marks.Exclusive.Transact(ctx, claim, mutation)
}

// Succeed finalizes the mark, taking it over from another attempt if necessary.
func (m *Mark) Succeed(ctx context.Context, outcome store.Outcome) (err error) {
	if m.isSkipped {
		return nil
	}
	defer func(start time.Time) {
		if err == nil {
			m.marks.pauseEnd.Store(nil)
		} else if time.Since(start) >= markTimeout/2 {
			m.marks.pauseEnd.Store(new(time.Now().Add(markPause)))
		}
	}(time.Now())
	if m.isFinal {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), markTimeout)
	defer cancel()
	records, claim := m.marks.Store, m.claim
	if m.isHeld {
		if err := records.Finalize(ctx, claim.Key, claim.Token, outcome, claim.Retain); !errors.Is(err, store.ErrLeaseLost) {
			return err
		}
	}
	claim.NoTakeover = false
	if reserved, err := records.Reserve(ctx, claim); err != nil || !reserved.Acquired {
		return err
	}
	return records.Finalize(ctx, claim.Key, claim.Token, outcome, claim.Retain)
}

// Withdraw deletes the mark of an attempt that changed nothing, unless it belongs to another.
func (m *Mark) Withdraw(ctx context.Context) error {
	if !m.isHeld {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), markTimeout)
	defer cancel()
	if err := m.marks.Store.Release(ctx, m.claim.Key, m.claim.Token); !errors.Is(err, store.ErrLeaseLost) {
		return err
	}
	return nil
}

// Load is like Marks.Load, but ignores this attempt's own reservation, which a slow store may still
// hold. It would turn a true conflict into "state unknown".
func (m *Mark) Load(ctx context.Context, key string) (*store.Record, error) {
	record, err := m.marks.Load(ctx, key)
	if record != nil && !record.Final() && (record.Token == m.claim.Token || record.Token == m.inTransaction) {
		return nil, err
	}
	return record, err
}

// Await calls Marks.Await.
func (m *Mark) Await(ctx context.Context, record *store.Record) *store.Record {
	return m.marks.Await(ctx, record)
}

// Load returns the record for key, or nil if there is none.
func (marks *Marks) Load(ctx context.Context, key string) (*store.Record, error) {
	ctx, cancel := detach(ctx)
	defer cancel()
	return (&Keys{Store: marks.Store}).Load(ctx, key)
}

// Await waits until another node's transaction has ended or ctx is done, and returns the mark's new
// record. Only Transact can tell that a node has crashed, and then deletes its reservation.
func (marks *Marks) Await(ctx context.Context, record *store.Record) *store.Record {
	probe := marks.New(record.Key)
	probe.claim.Retry = true
	abort := func(context.Context) (store.Outcome, store.Decision, error) { return store.Outcome{}, store.Abort, nil }
	for marks.Exclusive != nil && wait.For(ctx, 100*time.Millisecond) == nil {
		holder, err := probe.transact(ctx, abort)
		if err != nil {
			break
		}
		if holder == nil || holder.Final() || holder.LeaseExpired {
			return holder
		}
	}
	return record
}
