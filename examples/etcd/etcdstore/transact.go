package etcdstore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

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
	if !got.Acquired {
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
		_, err := s.commit(ctx, t, nil, nil)
		return err
	})
}

// run calls attempt with a new transaction until it has no conflict, at most 10 times.
func run(ctx context.Context, attempt func(context.Context, *tx) error) (err error) {
	for range 10 {
		t := &tx{writes: map[string]string{}}
		if err = attempt(context.WithValue(ctx, txKey{}, t), t); !errors.Is(err, errConflict) {
			break
		}
	}
	return err
}

// commit applies t's writes and ops in one etcd transaction. It returns errConflict if t's reads are
// stale, and otherwise reports whether conditions held.
func (s *Store) commit(ctx context.Context, t *tx, conditions []etcd.Cmp, ops []etcd.Op) (bool, error) {
	for key, value := range t.writes {
		ops = append(ops, etcd.OpPut(s.prefix+"data/"+key, value))
	}
	checkReads := []etcd.Op{etcd.OpTxn(t.reads, nil, nil)}
	got, err := s.do(ctx, etcd.OpTxn(slices.Concat(t.reads, conditions), ops, checkReads))
	switch {
	case err != nil && t.writes != nil: // etcd may have committed the mutation anyway
		return false, fmt.Errorf("%w: %w", store.ErrUnknownOutcome, err)
	case err != nil:
		return false, err
	case !got.Txn().Succeeded && !got.Txn().Responses[0].GetResponseTxn().Succeeded:
		return false, errConflict
	}
	return got.Txn().Succeeded, nil
}
