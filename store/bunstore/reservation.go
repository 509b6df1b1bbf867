package bunstore

import (
	"context"
	"errors"
	"time"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
	"github.com/onceberg/onceberg/internal/database/sqlpool"
	"github.com/onceberg/onceberg/internal/database/sqltx"
	"github.com/onceberg/onceberg/store"
)

// reservation holds a key during a call of Transact. It is a row and not a lock, so that it needs no
// connection while the mutation reads files, and works behind a pooler.
//
// Its row differs from that of Reserve in three columns:
//
//   - attempt is 0: if the attempt is lost, it was rolled back.
//   - audit_info names the heartbeat of the node; see marker.
//   - lease_expires_at is the end of the mutation's context. Reserve waits so long for a lost
//     attempt. Transact waits only while the attempt sends heartbeats.
type reservation struct {
	s       *Store
	claim   store.Claim
	started time.Time
	// lost is the expired reservation of Reserve that this one has taken over, or nil.
	lost *store.Record
	// monitored is true if the heartbeats of this attempt never wait for a connection.
	monitored bool
	// epoch counts the probes for unconfirmed commits; see probeCommit.
	epoch int
}

func (s *Store) newReservation(ctx context.Context, claim store.Claim) *reservation {
	if deadline, ok := ctx.Deadline(); ok {
		claim.Lease = time.Until(deadline)
	}
	claim.Lease = max(claim.Lease, heartbeatTimeout)
	return &reservation{s: s, claim: claim, started: time.Now()}
}

// row returns the arguments for the reservation.
func (r *reservation) row() *arguments {
	a := reservationRow(r.claim)
	a.Marker = r.marker()
	return a
}

// finalRow returns the arguments that make the reservation final.
func (r *reservation) finalRow(outcome store.Outcome) (*arguments, error) {
	a := r.row()
	return a, a.setOutcome(outcome, r.claim.Retain)
}

// acquire reserves the key, or returns the record that holds it.
func (r *reservation) acquire(ctx context.Context) (holder *store.Record, err error) {
	readFirst := r.claim.Retry
	retryable := func(err error) bool { return errors.Is(err, errUnstableKey) || r.s.isRetryable(err) }
	err = sqldialect.Retry(ctx, retryable, func() error {
		if !readFirst {
			readFirst = true
			if inserted, err := r.s.insertReservation(ctx, r.row()); inserted || err != nil {
				return err
			}
		}
		holder, err = r.readAndAcquire(ctx)
		return err
	})
	return holder, err
}

// readAndAcquire is like acquire. It returns errUnstableKey if the row changes after it was read.
func (r *reservation) readAndAcquire(ctx context.Context) (*store.Record, error) {
	old, err := r.s.find(ctx, r.claim.Key)
	switch {
	case err != nil:
		return nil, err
	case old == nil:
		return nil, r.insert(ctx)
	case old.expired():
		return nil, r.replace(ctx, deleteExpiredRow, old)
	case old.ownedBy(r.claim.Token) && old.Status == nil: // the response to the last statement was lost
		return nil, nil
	}
	record, err := r.s.recordOf(ctx, old)
	if err != nil || old.Status != nil {
		return record, err
	}
	record.LeaseExpired = !r.s.isAlive(ctx, old)
	switch {
	case !record.LeaseExpired || !record.Binding.Same(r.claim.Binding):
		return record, nil
	case old.Attempt == 0:
		return nil, r.replace(ctx, releaseRow, old)
	case r.claim.NoTakeover:
		return record, nil
	}
	return nil, r.takeOver(ctx, record)
}

func (r *reservation) insert(ctx context.Context) error {
	r.lost = nil
	inserted, err := r.s.insertReservation(ctx, r.row())
	if err == nil && !inserted {
		return errUnstableKey
	}
	return err
}

// replace deletes the old row with the statement remove, and inserts the reservation.
func (r *reservation) replace(ctx context.Context, remove string, old *row) error {
	if _, err := r.s.change(ctx, r.s.writer, remove, &arguments{Key: old.Key, Owner: old.Owner}); err != nil {
		return err
	}
	return r.insert(ctx)
}

// takeOver takes the key from a lost attempt that may have been applied. The row stays, so that
// later attempts know about the lost one.
func (r *reservation) takeOver(ctx context.Context, lost *store.Record) error {
	if err := r.s.heartbeats.send(ctx); err != nil { // created_at does not show that this attempt is new
		return err
	}
	r.lost = lost
	a := r.row()
	a.Owner, a.NewOwner, a.OldLeaseEnd = string(lost.Token), a.Owner, lost.LeaseExpiresAt.UnixMilli()
	changed, err := r.s.change(ctx, r.s.writer, takeOverRow, a)
	if err == nil && !changed {
		return errUnstableKey
	}
	return err
}

// checkHeld returns store.ErrLeaseLost if the key no longer belongs to this attempt.
func (r *reservation) checkHeld(ctx context.Context) error {
	current, err := r.s.find(ctx, r.claim.Key)
	if err == nil && (current == nil || !current.ownedBy(r.claim.Token)) {
		return store.ErrLeaseLost
	}
	return err
}

// finalChange returns the change that stores the outcome in the transaction of the mutation.
func (r *reservation) finalChange(outcome store.Outcome) (sqlpool.Change, error) {
	a, err := r.finalRow(outcome)
	return sqlpool.Change{Statement: r.s.bind(r.s.statements.finalize, a), ErrNoRow: store.ErrLeaseLost}, err
}

func (r *reservation) recordRejection(ctx context.Context, outcome store.Outcome) error {
	const operation = "record the rejection"
	a, err := r.finalRow(outcome)
	if err != nil {
		return r.s.wrapError(ctx, operation, err)
	}
	return r.s.changeReservation(ctx, r.s.usePool, operation, r.s.statements.finalize, a, func(own *row) bool { return own.Status != nil })
}

// release frees the key after a rollback, even if ctx is done. If that fails, the missing
// heartbeats free it.
func (r *reservation) release(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.s.resolveTimeout)
	defer cancel()
	st, a := r.s.statements.release, r.row()
	if r.lost != nil {
		st, a.NewOwner, a.Audit = restoreRow, string(r.lost.Token), r.lost.Audit
	}
	err := sqldialect.Retry(ctx, r.s.isRetryable, func() error {
		_, err := r.s.change(ctx, r.s.writer, st, a)
		return err
	})
	if err != nil {
		r.s.logger.WarnContext(ctx, "a key was not released; its retry must wait", "error", err)
	}
}

// resolveCommit finds out from the record whether an unconfirmed commit was applied. While the
// database is unavailable it tries again, even if ctx is done.
func (r *reservation) resolveCommit(ctx context.Context) (sqltx.Result, error) {
	r.s.logger.WarnContext(ctx, "a commit was not confirmed; looking for its record", "key", r.claim.Key)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.s.resolveTimeout)
	defer cancel()
	for try := 1; ; try++ {
		result, err := r.probeCommit(ctx)
		if err == nil || !sqldialect.Pause(ctx, try) {
			return result, err
		}
	}
}

// probeCommit changes the reservation, which succeeds only if the transaction was rolled back.
// Unlike a read, the change waits for a commit that is still running, also on another node of a
// cluster. The new marker makes a commit fail that has not reached the record yet.
func (r *reservation) probeCommit(ctx context.Context) (sqltx.Result, error) {
	r.epoch++
	reserved, err := r.s.change(ctx, r.s.writer, markRow, r.row())
	if err != nil {
		return sqltx.Unknown, err
	}
	if reserved {
		return sqltx.RolledBack, nil
	}
	current, err := r.s.find(ctx, r.claim.Key)
	switch {
	case err != nil:
		return sqltx.Unknown, err
	case current != nil && current.ownedBy(r.claim.Token) && current.Status != nil:
		if err := r.s.confirm(ctx, current); err != nil {
			return sqltx.Unknown, err
		}
		return sqltx.Committed, nil
	case time.Since(r.started) >= r.claim.Retain: // the record may have expired
		return sqltx.Unknown, nil
	case current == nil: // a crash has lost the reservation; the next probe changes the new one
		return sqltx.Unknown, errors.Join(errUnstableKey, r.insert(ctx))
	case current.ownedBy(r.claim.Token):
		return sqltx.Unknown, errUnstableKey
	}
	return sqltx.RolledBack, nil
}
