// Package etcdstore is an example store.Exclusive on etcd. Every change is a compare-and-swap.
package etcdstore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"sync/atomic"
	"time"

	etcd "go.etcd.io/etcd/client/v3"

	"github.com/onceberg/onceberg/store"
)

// MaxPayload is the largest payload to store. etcd accepts 1.5 MiB per transaction by default,
// which must also cover JSON's overhead and the handler's writes.
const MaxPayload = 512 << 10

// Store keeps idempotency records in etcd, next to the application's data.
type Store struct {
	kv     etcd.KV
	prefix string
	now    func() time.Time
	closed atomic.Bool
}

// New returns a store whose keys start with prefix. etcd has no clock that clients can read, so now
// is the node's, and must agree with the other nodes' as store.Store requires.
func New(kv etcd.KV, prefix string, now func() time.Time) *Store {
	return &Store{kv: kv, prefix: prefix, now: now}
}

// row is a stored record.
type row struct {
	store.Record
	Retain    time.Duration
	TakenOver bool // an earlier attempt may have been applied
	InTx      bool // nothing is applied unless this record is finalized
}

// Reserve implements store.Store.
func (s *Store) Reserve(ctx context.Context, claim store.Claim) (store.Reservation, error) {
	got, _, err := s.reserve(ctx, claim, false)
	return got, err
}

// reserve also returns the reservation that it took over, if any. After an error, ignore both.
func (s *Store) reserve(ctx context.Context, c store.Claim, inTx bool) (got store.Reservation, lost *row, err error) {
	err = s.update(ctx, c.Key, &tx{}, func(old *row) (*row, error) {
		now := s.now()
		next := &row{
			Key: c.Key, Binding: c.Binding, Token: c.Token, Audit: c.Audit, Retain: c.Retain, InTx: inTx,
			CreatedAt: now, LeaseExpiresAt: now.Add(c.Lease), ExpiresAt: now.Add(max(c.Lease, c.Retain)),
		}
		lost = nil
		isLost := old != nil && old.LeaseExpired && old.Binding.Same(c.Binding)
		switch {
		case old == nil, isLost && old.InTx: // a lost transaction changed nothing
		case old.isHeldBy(c.Token): // a repeated call
			next = old
		case isLost && !c.NoTakeover:
			lost = old
			next.CreatedAt, next.TakenOver, next.InTx = old.CreatedAt, true, false
		default:
			got = store.Reservation{Existing: &old.Record}
			return old, nil
		}
		got = store.Reservation{Acquired: true, TakenOver: next.TakenOver}
		return next, nil
	})
	return got, lost, err
}

func (r *row) isHeldBy(token store.Token) bool { return r != nil && r.Token == token && !r.Final() }

// Load implements store.Store.
func (s *Store) Load(ctx context.Context, key string) (record *store.Record, err error) {
	err = s.update(ctx, key, &tx{}, func(r *row) (*row, error) {
		if r == nil {
			return nil, store.ErrNotFound
		}
		record = &r.Record
		return r, nil
	})
	return record, err
}

// Finalize implements store.Store.
func (s *Store) Finalize(ctx context.Context, key string, token store.Token, outcome store.Outcome, retain time.Duration) error {
	return s.finalize(ctx, key, token, outcome, retain, &tx{})
}

// finalize commits t together with the outcome.
func (s *Store) finalize(ctx context.Context, key string, token store.Token, outcome store.Outcome, retain time.Duration, t *tx) error {
	if err := outcome.Validate(); err != nil {
		return err
	}
	return s.update(ctx, key, t, func(r *row) (*row, error) {
		isRepeat := r != nil && r.Token == token && r.Final() && r.Outcome.Status == outcome.Status
		if isRepeat && t.writes == nil { // a mutation's writes would be lost
			return r, nil
		}
		if !r.isHeldBy(token) {
			return nil, store.ErrLeaseLost
		}
		next, now := *r, s.now()
		next.Outcome, next.FinalizedAt = &outcome, now
		next.LeaseExpiresAt, next.ExpiresAt = time.Time{}, now.Add(retain)
		return &next, nil
	})
}

// Release implements store.Store.
func (s *Store) Release(ctx context.Context, key string, token store.Token) error {
	return s.replace(ctx, key, token, func(row) *row { return nil })
}

// Renew implements store.Store.
func (s *Store) Renew(ctx context.Context, key string, token store.Token, lease time.Duration) error {
	return s.replace(ctx, key, token, func(r row) *row {
		now := s.now()
		r.LeaseExpiresAt, r.ExpiresAt = now.Add(lease), now.Add(max(lease, r.Retain))
		return &r
	})
}

// replace is update for the reservation that token holds.
func (s *Store) replace(ctx context.Context, key string, token store.Token, change func(row) *row) error {
	return s.update(ctx, key, &tx{}, func(r *row) (*row, error) {
		if !r.isHeldBy(token) {
			return nil, store.ErrLeaseLost
		}
		return change(*r), nil
	})
}

// PurgeExpired implements store.Store. It reads only the index entries that have expired.
func (s *Store) PurgeExpired(ctx context.Context, limit int) (n int, err error) {
	from, end := s.prefix+"expiry/", etcd.WithRange(s.indexKey(s.now().Add(1), ""))
	for n < limit {
		got, err := s.do(ctx, etcd.OpGet(from, end, etcd.WithLimit(int64(min(limit-n, 100)))))
		if err != nil || len(got.Get().Kvs) == 0 {
			return n, err
		}
		var batch []etcd.Op
		for _, entry := range got.Get().Kvs { // a record and its entry have the same revision
			key := s.recordKey(path.Base(string(entry.Key)))
			deletes := []etcd.Op{etcd.OpDelete(key), etcd.OpDelete(string(entry.Key))}
			batch = append(batch, etcd.OpTxn([]etcd.Cmp{unchanged(key, entry.ModRevision)}, deletes, nil))
			from = string(entry.Key) + "\x00"
		}
		if got, err = s.do(ctx, etcd.OpTxn(nil, batch, nil)); err != nil {
			return n, err
		}
		for _, result := range got.Txn().Responses {
			if result.GetResponseTxn().Succeeded {
				n++
			}
		}
	}
	return n, nil
}

// Close implements store.Store. It doesn't close the etcd client.
func (s *Store) Close() error {
	s.closed.Store(true)
	return nil
}

// update reads a record and swaps in the result of change together with t, or starts over if the
// record has changed. A nil row is absent or expired, and returning the same row writes nothing.
func (s *Store) update(ctx context.Context, key string, t *tx, change func(*row) (*row, error)) error {
	for {
		got, err := s.do(ctx, etcd.OpGet(s.recordKey(key)))
		if err != nil {
			return err
		}
		var stored, old *row
		var revision int64
		for _, kv := range got.Get().Kvs {
			if err := json.Unmarshal(kv.Value, &stored); err != nil {
				return fmt.Errorf("%w: %w", store.ErrCorrupt, err)
			}
			revision = kv.ModRevision
		}
		if now := s.now(); stored != nil && now.Before(stored.ExpiresAt) {
			old = stored
			old.LeaseExpired = !old.Final() && !now.Before(old.LeaseExpiresAt)
		}
		next, err := change(old)
		if err != nil || next == old {
			return err
		}
		writes, err := s.writes(key, stored, next)
		if err != nil {
			return err
		}
		err = s.commit(ctx, t, []etcd.Cmp{unchanged(s.recordKey(key), revision)}, writes...)
		if t.writes != nil || !errors.Is(err, errConflict) { // a mutation starts over in run
			return err
		}
	}
}

// writes returns the operations that replace a record and its entry in the expiry index.
func (s *Store) writes(key string, old, next *row) (ops []etcd.Op, err error) {
	if old != nil && (next == nil || !next.ExpiresAt.Equal(old.ExpiresAt)) {
		ops = append(ops, etcd.OpDelete(s.indexKey(old.ExpiresAt, key)))
	}
	if next == nil {
		return append(ops, etcd.OpDelete(s.recordKey(key))), nil
	}
	value, err := json.Marshal(next)
	return append(ops, etcd.OpPut(s.recordKey(key), string(value)), etcd.OpPut(s.indexKey(next.ExpiresAt, key), "")), err
}

func (s *Store) recordKey(key string) string { return s.prefix + "records/" + key }

func (s *Store) indexKey(expiry time.Time, key string) string {
	return fmt.Sprintf("%sexpiry/%020d/%s", s.prefix, expiry.UnixNano(), key)
}

func unchanged(key string, revision int64) etcd.Cmp {
	return etcd.Compare(etcd.ModRevision(key), "=", revision)
}

// do sends one request. Without a timeout, the client would wait for the end of an outage.
func (s *Store) do(ctx context.Context, op etcd.Op) (etcd.OpResponse, error) {
	if s.closed.Load() {
		return etcd.OpResponse{}, store.ErrClosed
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	return s.kv.Do(ctx, op)
}
