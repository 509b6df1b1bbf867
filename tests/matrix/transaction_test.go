package matrix

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/onceberg/onceberg/store"
)

// transaction models a transaction on the database that holds both the catalog and the records.
type transaction struct {
	mu       sync.Mutex
	hasEnded bool
	atEnd    []func(isCommitted bool)
	// draft is the catalog including this transaction's writes, or nil before the first write. It
	// is guarded by world.mu.
	draft *catalog
}

type transactionKey struct{}

func begin(ctx context.Context) (context.Context, *transaction) {
	tx := &transaction{}
	return context.WithValue(ctx, transactionKey{}, tx), tx
}

func transactionOf(ctx context.Context) *transaction {
	tx, _ := ctx.Value(transactionKey{}).(*transaction)
	return tx
}

// join registers a function that publishes or discards a write. It returns false if the transaction
// has already ended, which can happen to a handler behind http.TimeoutHandler.
func (tx *transaction) join(atEnd func(isCommitted bool)) bool {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	if !tx.hasEnded {
		tx.atEnd = append(tx.atEnd, atEnd)
	}
	return !tx.hasEnded
}

// end commits or rolls back. Only the first call has an effect.
func (tx *transaction) end(isCommitted bool) {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	for _, do := range tx.atEnd {
		do(isCommitted)
	}
	tx.hasEnded, tx.atEnd = true, nil
}

// serveInTransaction applies a mutation to a copy of the catalog, which becomes visible on commit.
// The transaction holds the catalog's write lock from this write until it ends.
func (w *world) serveInTransaction(ctx context.Context, in call) reply {
	select {
	case w.writeLock <- struct{}{}:
	default: // a single select would choose randomly between a free lock and a done context
		select {
		case w.writeLock <- struct{}{}:
			// Let the request that released the lock go first; otherwise the order would be random.
			sleep(time.Microsecond)
		case <-ctx.Done():
			yieldToTimers()
			return serviceFailure
		}
	}
	w.mu.Lock()
	draft := w.clone()
	result := in.route.serve(&draft, in)
	w.created, w.stopsHalfway, transactionOf(ctx).draft = draft.created, false, &draft
	w.mu.Unlock()
	finish := func(isCommitted bool) { w.endWrite(draft, isCommitted) }
	if !transactionOf(ctx).join(finish) {
		finish(false)
		return serviceFailure
	}
	return result
}

// endWrite publishes or discards a transaction's draft, then runs any concurrent writer that was
// waiting for the lock.
func (w *world) endWrite(draft catalog, isCommitted bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case isCommitted:
		w.catalog = draft
		w.counts[commits]++
	case len(draft.history) > len(w.history):
		w.counts[rollbacks]++
	}
	if w.isOtherWriterWaiting {
		w.isOtherWriterWaiting = false
		w.event.happen(w)
	}
	<-w.writeLock
}

// database holds the records that all nodes share.
type database struct {
	records store.Store
	// rolledBack holds the tokens of transactions that were aborted by their node's crash.
	rolledBack sync.Map
}

// transactionalStore is a store.Exclusive that behaves like bunstore but runs on the fake clock.
type transactionalStore struct {
	store.Store
	*database
	hasCrashed func() bool
}

// heartbeatTimeout is how long bunstore keeps a key reserved after the transaction's node crashes.
const heartbeatTimeout = 4 * time.Second

func (s *transactionalStore) RunInTransaction(ctx context.Context, mutation func(context.Context) error) error {
	ctx, tx := begin(ctx)
	defer tx.end(false)
	if err := mutation(ctx); err != nil {
		return err
	}
	if s.hasCrashed() {
		return errCrashed
	}
	tx.end(ctx.Err() == nil)
	return ctx.Err()
}

func (s *transactionalStore) Transact(ctx context.Context, claim store.Claim, mutation store.Mutation) (*store.Record, error) {
	if deadline, ok := ctx.Deadline(); ok {
		claim.Lease = time.Until(deadline)
	}
	holder, lost, err := s.acquire(ctx, claim)
	if err != nil || holder != nil {
		return holder, err
	}
	ctx, tx := begin(ctx)
	isFinal := false
	defer func() { // also after a panic
		if tx.end(false); !isFinal {
			s.release(context.WithoutCancel(ctx), claim, lost)
		}
	}()
	outcome, decision, err := mutation(ctx)
	switch {
	case err != nil || decision == store.Abort:
		return nil, err
	case decision == store.Reject && lost != nil: // the lost attempt may have caused the rejection
		return lost, nil
	}
	err = s.Finalize(ctx, claim.Key, claim.Token, outcome, claim.Retain)
	isFinal = err == nil
	tx.end(isFinal && decision == store.Commit)
	return nil, err
}

// acquire reserves the key or returns the record that holds it. If the claim takes over the
// reservation of a lost two-phase attempt, lost is that reservation.
func (s *transactionalStore) acquire(ctx context.Context, claim store.Claim) (holder, lost *store.Record, err error) {
	probe := claim
	probe.NoTakeover = true
	got, err := s.Reserve(ctx, probe)
	if old := got.Existing; old != nil && old.LeaseExpired && old.Binding.Same(claim.Binding) {
		if _, wasRolledBack := s.rolledBack.LoadAndDelete(old.Token); wasRolledBack {
			if err := s.Release(ctx, old.Key, old.Token); err != nil && !errors.Is(err, store.ErrLeaseLost) {
				return nil, nil, err
			}
			return s.acquire(ctx, claim)
		}
		if !claim.NoTakeover {
			lost = old
			got, err = s.Reserve(ctx, claim)
		}
	}
	return got.Existing, lost, err
}

// release frees the key after a rollback, or hands it back to the lost attempt. As in bunstore, a
// failure here only delays the retry.
func (s *transactionalStore) release(ctx context.Context, claim store.Claim, lost *store.Record) {
	switch {
	case lost != nil:
		s.Renew(ctx, claim.Key, claim.Token, 0)
		s.Reserve(ctx, store.Claim{Key: lost.Key, Token: lost.Token, Binding: lost.Binding, Audit: lost.Audit, Retain: claim.Retain})
	case s.hasCrashed(): // the node's heartbeats have stopped
		s.rolledBack.Store(claim.Token, true)
		s.records.Renew(ctx, claim.Key, claim.Token, heartbeatTimeout)
	default:
		s.Release(ctx, claim.Key, claim.Token)
	}
}
