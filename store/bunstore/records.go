package bunstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
	"github.com/onceberg/onceberg/internal/database/sqlpool"
	"github.com/onceberg/onceberg/store"
)

// errUnstableKey means that a key could neither be reserved nor read. Each time, a record held the
// key, and was deleted before it could be read.
var errUnstableKey = errors.New("the key could be neither reserved nor read, because other requests reserve and release it all the time")

// Reserve implements store.Store. A new key needs one statement. A second statement reads the
// record of a key that is held. With Claim.Retry it reads first.
func (s *Store) Reserve(ctx context.Context, claim store.Claim) (store.Reservation, error) {
	if s.closed.Load() {
		return store.Reservation{}, store.ErrClosed
	}
	var reservation store.Reservation
	if conn := s.heartbeats.conn; s.pool.Heartbeats == nil && claim.Lease <= maxLendingLease && !conn.isUnlimited() && conn.acquire(ctx) {
		defer func() {
			if !reservation.Acquired || !s.leases.add(claim.Token, claim.Lease) {
				conn.release()
			}
		}()
	}
	readFirst := claim.Retry
	err := sqldialect.Retry(ctx, s.isRetryable, func() (err error) {
		reservation, err = s.reserve(ctx, claim, readFirst)
		readFirst = true // the failed statement may have written the row
		return err
	})
	return reservation, s.wrapError(ctx, "reserve", err)
}

// reserve is Reserve without retries after an error. If readFirst is true, it looks for a record
// before it writes.
func (s *Store) reserve(ctx context.Context, claim store.Claim, readFirst bool) (store.Reservation, error) {
	for range 10 {
		if readFirst {
			r, err := s.find(ctx, claim.Key)
			switch {
			case err != nil:
				return store.Reservation{}, err
			case r == nil || !r.blocks(claim):
			case r.ownedBy(claim.Token) && r.Status == nil: // the caller repeats the call
				return store.Reservation{Acquired: true, TakenOver: r.Attempt > 1}, nil
			default:
				existing, err := s.recordOf(ctx, r)
				return store.Reservation{Existing: existing}, err
			}
		}
		result, err := s.putUnlessHeld(ctx, reservationRow(claim))
		if err != nil || result != held {
			return store.Reservation{Acquired: err == nil, TakenOver: result == takenOver}, err
		}
		readFirst = true
	}
	return store.Reservation{}, errUnstableKey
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
		return fmt.Errorf("sqlstore: finalize: %w", err)
	}
	err := s.changeReservation(ctx, s.usePool, "finalize", finalizeRow, a, func(r *row) bool { return r.Status != nil && *r.Status == *a.Status })
	s.leases.update(token, 0, err)
	return err
}

// Renew implements store.Store.
func (s *Store) Renew(ctx context.Context, key string, token store.Token, lease time.Duration) error {
	millis := max(lease, 0).Milliseconds()
	use := s.usePool
	if s.leases.has(token) || s.pool.Heartbeats != nil && s.pool.IsFull() {
		use = s.heartbeats.conn.use
	}
	a := &arguments{Key: key, Owner: string(token), Lease: &millis}
	// MySQL may report no changed row if a lease is renewed twice in the same millisecond.
	err := s.changeReservation(ctx, use, "renew", renewRow, a, func(r *row) bool { return r.Status == nil })
	s.leases.update(token, lease, err)
	return err
}

// Release implements store.Store.
func (s *Store) Release(ctx context.Context, key string, token store.Token) error {
	err := s.changeReservation(ctx, s.usePool, "release", releaseRow, &arguments{Key: key, Owner: string(token)}, nil)
	s.leases.update(token, 0, err)
	return err
}

// useConn chooses a connection and calls send with it.
type useConn func(ctx context.Context, send func(sqlpool.Conn) error) error

func (s *Store) usePool(_ context.Context, send func(sqlpool.Conn) error) error {
	return send(s.writer)
}

// changeReservation runs a statement that changes the reservation of a token. If the token holds no
// reservation, it returns store.ErrLeaseLost.
//
// After the loss of a connection, the statement may already have run. isDone then reports from the
// row of the token whether it has. If isDone is nil, the statement is not repeated in this case.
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
		err := use(ctx, func(conn sqlpool.Conn) (err error) {
			changed, err = s.change(ctx, conn, st, a)
			return err
		})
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

// maxPurge is the maximum number of rows that a statement deletes, so that requests do not wait
// long for its locks.
const maxPurge = 500

// PurgeExpired implements store.Store. It reads the keys of expired records and deletes them
// by key, if they are still expired. So no database locks other rows, and several nodes can
// purge at the same time.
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

// purge finds up to limit expired records and deletes them. It returns both numbers, because another node may delete some
// of them in between.
func (s *Store) purge(ctx context.Context, limit int) (found, deleted int, err error) {
	var keys []string
	err = sqldialect.Retry(ctx, s.isRetryable, func() error {
		keys = nil
		st := sqlpool.Statement{Text: s.withClock(purgeableKeysSQL), Args: sqlpool.Args{"limit": int64(limit)}}
		return s.pool.Query(ctx, s.writer, st, func(rows *sql.Rows) error {
			keys = append(keys, "")
			return rows.Scan(&keys[len(keys)-1])
		})
	})
	if err != nil || len(keys) == 0 {
		return 0, 0, err
	}
	slices.Sort(keys) // all nodes lock in the same order
	err = sqldialect.Retry(ctx, s.isRetryable, func() (err error) {
		deleted, err = rowsAffected(s.pool.DB.ExecContext(ctx, s.withClock(purgeSQL), bun.List(keys)))
		return err
	})
	return len(keys), deleted, err
}
