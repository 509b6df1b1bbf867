package etcdstore

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	etcd "go.etcd.io/etcd/client/v3"

	"github.com/onceberg/onceberg/store"
)

// tx is an optimistic transaction: its writes commit only if what it read is unchanged.
type tx struct {
	reads  []etcd.Cmp
	writes map[string]string // nil outside a mutation
}

type txKey struct{}

var errConflict = fmt.Errorf("%w: a concurrent write changed what the transaction read", store.ErrBusy)

// Get returns a value of the application's, or nil if the key is missing. In a mutation, it is part
// of the transaction, which only one goroutine may use at a time.
func (s *Store) Get(ctx context.Context, key string) (value []byte, err error) {
	t, inTx := ctx.Value(txKey{}).(*tx)
	if !inTx {
		t = &tx{}
	}
	if written, ok := t.writes[key]; ok {
		return []byte(written), nil
	}
	got, err := s.do(ctx, etcd.OpGet(s.prefix+"data/"+key))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", store.ErrBusy, err)
	}
	var revision int64
	for _, kv := range got.Get().Kvs {
		value, revision = append([]byte{}, kv.Value...), kv.ModRevision
	}
	t.reads = append(t.reads, unchanged(s.prefix+"data/"+key, revision))
	return value, nil
}

// Put writes a value of the application's when the mutation's transaction commits.
func (s *Store) Put(ctx context.Context, key string, value []byte) error {
	t, inTx := ctx.Value(txKey{}).(*tx)
	if !inTx {
		return errors.New("etcdstore: Put needs a mutation in runtime.ModeTransactional")
	}
	t.writes[key] = string(value)
	return nil
}

// Transact implements store.Exclusive.
func (s *Store) Transact(ctx context.Context, claim store.Claim, mutation store.Mutation) (holder *store.Record, err error) {
	if deadline, ok := ctx.Deadline(); ok { // nothing renews the lease
		claim.Lease = max(claim.Lease, time.Until(deadline))
	}
	got, lost, err := s.reserve(ctx, claim, true)
	if err != nil || !got.Acquired {
		return got.Existing, err
	}
	isFinal := false
	defer func() {
		// This also stops a commit that is still on its way. If it fails, the lease expires.
		if !isFinal {
			_ = s.replace(context.WithoutCancel(ctx), claim.Key, claim.Token, func(row) *row { return lost })
		}
	}()
	err = run(ctx, func(ctx context.Context, t *tx) error {
		outcome, decision, err := mutation(ctx)
		switch {
		case err != nil, decision == store.Abort:
			return err
		case decision == store.Reject && lost != nil: // the lost attempt may have caused the rejection
			holder = &lost.Record
			return nil
		case decision == store.Reject:
			clear(t.writes)
		}
		err = s.finalize(ctx, claim.Key, claim.Token, outcome, claim.Retain, t)
		isFinal = err == nil
		return err
	})
	return holder, err
}

// RunInTransaction implements store.Exclusive.
func (s *Store) RunInTransaction(ctx context.Context, mutation func(context.Context) error) error {
	return run(ctx, func(ctx context.Context, t *tx) error {
		if err := mutation(ctx); err != nil {
			return err
		}
		return s.commit(ctx, t, nil)
	})
}

// run calls attempt with a new transaction until it has no conflict, at most 10 times.
func run(ctx context.Context, attempt func(context.Context, *tx) error) error {
	for n := 1; ; n++ {
		t := &tx{writes: map[string]string{}}
		if err := attempt(context.WithValue(ctx, txKey{}, t), t); n == 10 || !errors.Is(err, errConflict) {
			return err
		}
		select {
		case <-time.After(rand.N(4 * time.Millisecond << n)):
		case <-ctx.Done(): // the next attempt fails
		}
	}
}

// commit applies t's writes and ops in one etcd transaction, or returns errConflict.
func (s *Store) commit(ctx context.Context, t *tx, conditions []etcd.Cmp, ops ...etcd.Op) error {
	for key, value := range t.writes {
		ops = append(ops, etcd.OpPut(s.prefix+"data/"+key, value))
	}
	got, err := s.do(ctx, etcd.OpTxn(append(conditions, t.reads...), ops, nil))
	switch {
	case errors.Is(err, rpctypes.ErrTooManyOps), errors.Is(err, rpctypes.ErrRequestTooLarge):
		return fmt.Errorf("%w: %w", store.ErrRefused, err)
	case err != nil && t.writes != nil: // etcd may have committed the mutation anyway
		return fmt.Errorf("%w: %w", store.ErrUnknownOutcome, err)
	case err == nil && !got.Txn().Succeeded:
		return errConflict
	}
	return err
}
