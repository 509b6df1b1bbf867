package bunstore

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"time"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
	"github.com/onceberg/onceberg/internal/database/sqlpool"
	"github.com/onceberg/onceberg/store"
)

// Reserve implements store.Store. A new key takes one statement, and a held key takes a second to
// read its record. With Claim.Retry, the read comes first.
func (s *Store) Reserve(ctx context.Context, claim store.Claim) (store.Reservation, error) {
	if s.closed.Load() {
		return store.Reservation{}, store.ErrClosed
	}

	var reservation store.Reservation
	conn := s.heartbeats.conn
	shouldBorrow := s.pool.Heartbeats == nil && claim.Lease <= maxLendingLease && !conn.isUnlimited()
	if shouldBorrow && conn.acquire(ctx) {
		defer func() {
			if !reservation.Acquired || !s.leases.add(claim.Token, claim.Lease) {
				conn.release()
			}
		}()
	}

	err := s.acquire(ctx, &leaseAttempt{s, claim, &reservation}, claim)
	if err != nil {
		reservation = store.Reservation{}
	}
	return reservation, s.wrapError(ctx, "reserve", err)
}

// leaseAttempt implements attempt for Reserve. Its methods set *result.
type leaseAttempt struct {
	s      *Store
	claim  store.Claim
	result *store.Reservation
}

func (l *leaseAttempt) row() *arguments {
	a := reservationRow(l.claim)
	a.Attempt = 1
	return a
}

func (l *leaseAttempt) insert(ctx context.Context) error {
	*l.result = store.Reservation{Acquired: true}
	return l.s.changeOrUnstable(ctx, l.s.statements.reserve, l.row())
}

func (l *leaseAttempt) resume(own *row) {
	*l.result = store.Reservation{Acquired: true, TakenOver: own.Attempt > 1}
}

func (l *leaseAttempt) handleExisting(ctx context.Context, old *row, record *store.Record) error {
	if !record.LeaseExpired || !record.Binding.Same(l.claim.Binding) || l.claim.NoTakeover {
		*l.result = store.Reservation{Existing: record}
		return nil
	}
	*l.result = store.Reservation{Acquired: true, TakenOver: old.Attempt > 0}
	return l.s.takeOver(ctx, l.row(), record)
}

// Load implements store.Store.
func (s *Store) Load(ctx context.Context, key string) (*store.Record, error) {
	if s.closed.Load() {
		return nil, store.ErrClosed
	}
	var record *store.Record
	err := sqldialect.Retry(ctx, s.isRetryable, func() error {
		r, err := s.find(ctx, key)
		if err != nil {
			return err
		}
		if r == nil || r.expired() {
			return store.ErrNotFound
		}
		record, err = s.recordOf(ctx, r)
		return err
	})
	return record, s.wrapError(ctx, "load", err)
}

// Finalize implements store.Store.
func (s *Store) Finalize(ctx context.Context, key string, token store.Token, outcome store.Outcome, retain time.Duration) error {
	a := &arguments{Key: key, KeyTime: keyTime(key), Owner: string(token)}
	if err := a.setOutcome(outcome, retain); err != nil {
		return fmt.Errorf("store: finalize: %w", err)
	}

	hasOutcome := func(r *row) bool { return r.Status != nil && *r.Status == a.Status }
	err := s.changeReservation(ctx, s.usePool, "finalize", s.statements.finalize, a, hasOutcome)
	s.leases.update(token, 0, err)
	return err
}

// Renew implements store.Store.
func (s *Store) Renew(ctx context.Context, key string, token store.Token, lease time.Duration) error {
	use := s.usePool
	if s.renewsOnHeartbeatConn(token) {
		use = s.heartbeats.conn.use
	}
	a := &arguments{Key: key, Owner: string(token), Lease: max(lease, 0).Milliseconds()}
	// MySQL may report no changed row if a lease is renewed twice in the same millisecond.
	err := s.changeReservation(ctx, use, "renew", renewRow, a, func(r *row) bool { return r.Status == nil })
	s.leases.update(token, lease, err)
	return err
}

// renewsOnHeartbeatConn reports whether to renew a lease on the heartbeat connection rather than
// the pool.
func (s *Store) renewsOnHeartbeatConn(token store.Token) bool {
	if s.leases.has(token) { // Reserve borrowed the connection for this lease
		return true
	}
	return s.pool.Heartbeats != nil && s.pool.IsFull()
}

// Release implements store.Store.
func (s *Store) Release(ctx context.Context, key string, token store.Token) error {
	err := s.changeReservation(ctx, s.usePool, "release", releaseRow, &arguments{Key: key, Owner: string(token)}, nil)
	s.leases.update(token, 0, err)
	return err
}

// useConn chooses a connection and calls send with it.
type useConn func(ctx context.Context, send sendFunc) error

// sendFunc runs a statement on a connection.
type sendFunc func(ctx context.Context, conn sqlpool.Conn) error

func (s *Store) usePool(ctx context.Context, send sendFunc) error { return send(ctx, s.writer) }

// changeReservation runs a statement that modifies the reservation held by a.Owner, and returns
// store.ErrLeaseLost if there is none.
//
// After a lost connection, the statement may already have been applied. isDone decides that by
// inspecting the owner's row. If isDone is nil, the statement isn't retried after a lost
// connection.
func (s *Store) changeReservation(ctx context.Context, use useConn, operation, st string, a *arguments, isDone func(*row) bool) error {
	if s.closed.Load() {
		return store.ErrClosed
	}
	retryable := s.isRetryable
	if isDone == nil {
		retryable = s.isTransient
	}
	err := sqldialect.Retry(ctx, retryable, func() error {
		var changed bool
		err := use(ctx, func(ctx context.Context, conn sqlpool.Conn) (err error) {
			changed, err = s.change(ctx, conn, st, a)
			return err
		})
		if changed && a.Status != 0 {
			s.noteDurable(a.Key, a.Owner)
		}
		if err != nil || changed {
			return err
		}
		if isDone != nil {
			r, err := s.find(ctx, a.Key)
			if err != nil {
				return err
			}
			if r != nil && r.Owner == a.Owner && isDone(r) {
				return s.confirm(ctx, r)
			}
		}
		return store.ErrLeaseLost
	})
	return s.wrapError(ctx, operation, err)
}

func rowsAffected(result sql.Result, err error) (int, error) {
	if err != nil {
		return 0, err
	}
	n, err := result.RowsAffected()
	return int(n), err
}

// maxPurge caps the rows deleted per statement, so that requests don't wait long for its locks.
const maxPurge = 500

// PurgeExpired implements store.Store. It selects the expired keys, then deletes by key those that
// are still expired. This avoids locking other rows on any database and lets multiple nodes purge
// concurrently.
func (s *Store) PurgeExpired(ctx context.Context, limit int) (int, error) {
	if s.closed.Load() {
		return 0, store.ErrClosed
	}
	total := 0
	for total < limit {
		batch := min(limit-total, maxPurge)
		found, deleted, err := s.purge(ctx, batch)
		total += deleted
		if err != nil {
			return total, s.wrapError(ctx, "purge", err)
		}
		if found < batch {
			break
		}
	}
	return total, nil
}

// purge finds up to limit expired records and deletes them. It returns both counts, because another
// node may delete some of the records in between.
func (s *Store) purge(ctx context.Context, limit int) (found, deleted int, err error) {
	var keys []string
	err = sqldialect.Retry(ctx, s.isRetryable, func() error {
		a := &arguments{Limit: int64(limit)}
		return s.send(ctx, s.writer, purgeableKeysSQL, a, func(conn sqlpool.Conn, st sqlpool.Statement) error {
			keys = nil
			return s.pool.Query(ctx, conn, st, func(rows *sql.Rows) error {
				keys = append(keys, "")
				return rows.Scan(&keys[len(keys)-1])
			})
		})
	})
	if err != nil || len(keys) == 0 {
		return 0, 0, err
	}
	slices.Sort(keys) // all nodes lock in the same order
	err = sqldialect.Retry(ctx, s.isRetryable, func() error {
		if err := s.admit(ctx, s.writer, purgeSQL); err != nil {
			return err
		}
		return s.send(ctx, s.writer, purgeSQL, &arguments{}, func(conn sqlpool.Conn, st sqlpool.Statement) (err error) {
			st.Args["keys"] = bun.List(keys)
			// Inline the arguments, because the drivers have no common way to bind a list.
			deleted, err = rowsAffected(s.pool.ExecText(ctx, conn, s.pool.Format(st)))
			return err
		})
	})
	return len(keys), deleted, err
}
