package bunstore

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"sync/atomic"
	"time"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
	"github.com/onceberg/onceberg/store"
)

// PostgreSQL shows a commit that no synchronous standby has, if a restart or a cancel request has
// ended its wait. MySQL can show a commit before its disk or its semi-synchronous replica has it. Both
// write their logs in order, so a later commit that they confirm proves the earlier one durable.

// durableTimeout limits the wait for that confirmation.
const durableTimeout = 3 * time.Second

// confirmations lets replays share the writes that confirm their records.
type confirmations struct {
	writeLock chan struct{} // has a value during a write, so that at most one of them waits for an absent standby
	started   atomic.Int64  // the number of the last write
	confirmed atomic.Int64  // the number of the last successful write
	horizon   atomic.Int64  // all transactions of PostgreSQL below this ID are durable
	known     knownRecords  // replaces horizon on MySQL, whose rows do not show their transaction
}

// covers reports whether an earlier write has confirmed the transaction that wrote a row.
func (c *confirmations) covers(r *row) bool {
	if r.Horizon == 0 {
		return c.known.has(r)
	}
	horizon := c.horizon.Load()
	// The IDs in rows wrap around, so they can be compared only with a recent horizon.
	isRecent := horizon > 0 && horizon <= r.Horizon && r.Horizon-horizon < 1<<30
	return isRecent && int32(horizon-r.Writer) > 0
}

// AwaitDurable implements store.Durable. It commits a row that has already expired.
func (s *Store) AwaitDurable(ctx context.Context) error {
	if s.statements.barrier == "" {
		return nil
	}
	// A session that waits for the standby outlives its client. With a single row, only one can do so.
	a := reservationRow(store.Claim{Key: "barrier", Token: "none"})
	a.Audit = rand.Text()
	_, err := s.changeDurably(ctx, s.statements.barrier, a)
	return s.wrapError(ctx, "wait until changes are durable", err)
}

func (s *Store) changeDurably(ctx context.Context, text string, a *arguments) (changed bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, s.durableTimeout)
	defer cancel()
	retryable := func(err error) bool { return s.isTransient(err) || errors.Is(err, sqldialect.ErrNoStandby) }
	err = sqldialect.Retry(ctx, retryable, func() (err error) {
		if err = s.pool.Admit(ctx); err == nil {
			changed, err = s.change(ctx, s.writer, text, a)
		}
		return err
	})
	return changed, cmp.Or(err, ctx.Err()) // after a cancel request, a success proves nothing
}

// confirm returns nil if a row is a reservation, or a final record that is durable.
func (s *Store) confirm(ctx context.Context, r *row) error {
	if r.Status == nil || !r.MayBeLost || s.confirmations.covers(r) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.durableTimeout)
	defer cancel()
	if isConfirmed, err := s.awaitConfirmation(ctx, r); isConfirmed || err != nil {
		return err
	}

	// The write was for another record, and a failover may have lost this one before it.
	current, err := s.find(ctx, r.Key)
	if err != nil {
		return err
	}
	if current == nil || current.Owner != r.Owner || current.Status == nil {
		return errUnstableKey
	}
	return nil
}

// awaitConfirmation waits for the success of a write that has begun after this call. If no other call has
// made such a write, it writes the record of r itself. isConfirmed is false if the write may not have seen r.
func (s *Store) awaitConfirmation(ctx context.Context, r *row) (isConfirmed bool, err error) {
	c := s.confirmations
	earlier := c.started.Load()
	select {
	case c.writeLock <- struct{}{}:
		defer func() { <-c.writeLock }()
	case <-ctx.Done():
		return false, ctx.Err()
	}
	if c.confirmed.Load() > earlier {
		return false, nil
	}
	if c.covers(r) {
		return true, nil
	}
	neighbours, err := s.findNeighbours(ctx, r.Key)
	if err != nil {
		return false, err
	}
	number := c.started.Add(1)
	changed, err := s.changeDurably(ctx, s.statements.confirm, &arguments{Key: r.Key, Owner: r.Owner, Horizon: r.Horizon})
	if err != nil || !changed {
		return false, cmp.Or(err, errUnstableKey)
	}
	c.confirmed.Store(number)
	c.horizon.Store(r.Horizon)
	c.known.add(neighbours...)
	return true, nil
}

// recordOf decodes a row. Until a final record is durable, its request counts as in progress. An
// error instead would tell the client that the request was not applied.
func (s *Store) recordOf(ctx context.Context, r *row) (*store.Record, error) {
	record, err := r.decode()
	if err != nil {
		return nil, err
	}
	if err := s.confirm(ctx, r); err != nil {
		s.logger.WarnContext(ctx, "a response is not replayed until the database confirms that it is durable", "error", err)
		record.Outcome = nil
		record.FinalizedAt = time.Time{}
		record.LeaseExpiresAt = record.ExpiresAt
	}
	return record, nil
}
