package matrix

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/onceberg/onceberg/store"
)

// transaction is a transaction of the database that has the catalog and the records.
type transaction struct {
	mu       sync.Mutex
	hasEnded bool
	atEnd    []func(isCommitted bool)
	// draft is the catalog with the writes of the transaction, or nil before the first write. world.mu guards it.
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

// join registers a function that publishes or discards a write. It returns false if the transaction has
// ended, as it may have for a handler behind http.TimeoutHandler.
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

// serveInTransaction applies a mutation to a copy of the catalog, which reads see only after the commit.
// The transaction holds the lock of the catalog from this write to its end.
func (w *world) serveInTransaction(ctx context.Context, in call) reply {
	select {
	case w.writeLock <- struct{}{}:
	default: // without this step, select would choose at random between a free lock and an ended context
		select {
		case w.writeLock <- struct{}{}:
			// The request that has released the lock continues first. At the same instant, their order would be random.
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

// endWrite publishes or discards the draft of a transaction. A rival that has waited for the lock writes next.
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
	if w.isRivalWaiting {
		w.isRivalWaiting = false
		w.event.happen(w)
	}
	<-w.writeLock
}

// database has the records of all nodes.
type database struct {
	records store.Store
	// rolledBack has the tokens of the transactions that the crash of their node has ended.
	rolledBack sync.Map
}

// transactionalStore is a store.Exclusive that behaves like bunstore, but runs on the fake clock.
type transactionalStore struct {
	store.Store
	*database
	hasCrashed func() bool
}

// heartbeatTimeout is how long bunstore keeps the key of a transaction whose node has crashed.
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

// acquire reserves the key, or returns the record that holds it. lost is the reservation of a lost attempt
// in two-phase mode, if the claim has taken it over.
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

// release frees the key after a rollback, or gives it back to the lost attempt. As in bunstore, a failure
// only makes the retry wait.
func (s *transactionalStore) release(ctx context.Context, claim store.Claim, lost *store.Record) {
	switch {
	case lost != nil:
		s.Renew(ctx, claim.Key, claim.Token, 0)
		s.Reserve(ctx, store.Claim{Key: lost.Key, Token: lost.Token, Binding: lost.Binding, Audit: lost.Audit, Retain: claim.Retain})
	case s.hasCrashed(): // the heartbeats of the node have stopped
		s.rolledBack.Store(claim.Token, true)
		s.records.Renew(ctx, claim.Key, claim.Token, heartbeatTimeout)
	default:
		s.Release(ctx, claim.Key, claim.Token)
	}
}
