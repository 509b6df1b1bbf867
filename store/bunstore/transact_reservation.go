package bunstore

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
	"github.com/onceberg/onceberg/internal/database/sqlpool"
	"github.com/onceberg/onceberg/internal/database/sqltx"
	"github.com/onceberg/onceberg/store"
)

// reservation holds a key during a Transact call. It is a row rather than a lock, so that it needs
// no connection while the mutation reads files, and works behind a pooler.
//
// Three of its columns mean something different than in a row written by Reserve:
//
//   - attempt is 0, because a lost attempt is known to have rolled back.
//   - audit_info identifies the node's heartbeat row; see marker.
//   - lease_expires_at is the mutation's deadline. Reserve waits until then before it considers the
//     attempt lost, whereas Transact waits only as long as heartbeats continue.
type reservation struct {
	s       *Store
	claim   store.Claim
	started time.Time
	// holder is the record that prevented the reservation, or nil.
	holder *store.Record
	// lost is the expired two-phase reservation that this one took over, or nil.
	lost *store.Record
	// followsLostTransaction is true if the key was reserved by a Transact call that is no longer
	// running.
	followsLostTransaction bool
	// monitored is true if this attempt's heartbeats never have to wait for a connection.
	monitored bool
	// epoch counts the probes for unconfirmed commits; see probeCommit.
	epoch int
	// isRepaired is true once repair has prepared the current transaction for writing the record.
	isRepaired bool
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
	a.Audit = r.marker()
	return a
}

// finalRow returns the arguments that finalize the reservation.
func (r *reservation) finalRow(outcome store.Outcome) (*arguments, error) {
	a := reservationRow(r.claim)
	a.Marker = r.marker()
	return a, a.setOutcome(outcome, r.claim.Retain)
}

func (r *reservation) insert(ctx context.Context) error {
	r.lost = nil
	if r.s.dialect == sqldialect.SQLite {
		return r.s.beginOnSQLite(ctx, r.row())
	}
	if err := r.s.pool.Admit(ctx); err != nil { // fail early, since the mutation couldn't commit
		return err
	}
	return r.s.changeOrUnstable(ctx, r.s.statements.begin, r.row())
}

func (r *reservation) resume(*row) {}

func (r *reservation) handleExisting(ctx context.Context, old *row, record *store.Record) error {
	if old.Status == nil {
		record.LeaseExpired = !r.s.isAlive(ctx, old)
	}

	isLostAttempt := record.LeaseExpired && record.Binding.Same(r.claim.Binding)
	isTakeoverForbidden := old.Attempt > 0 && r.claim.NoTakeover
	switch {
	case !isLostAttempt || isTakeoverForbidden:
		r.holder = record
		return nil
	case old.Attempt == 0:
		r.followsLostTransaction = true
		return r.s.replace(ctx, r, deleteLostRow, old)
	}

	// The lost attempt may have been applied. Keep its row, so that later attempts know about it.
	var background sync.WaitGroup
	defer background.Wait()
	// A takeover keeps the old created_at, so only a heartbeat can show that this attempt is alive.
	if err := r.s.heartbeats.send(ctx, &background); err != nil {
		return err
	}
	r.lost = record
	return r.s.takeOver(ctx, r.row(), record)
}

// checkHeld returns store.ErrLeaseLost if the key no longer belongs to this attempt.
func (r *reservation) checkHeld(ctx context.Context) error {
	return sqldialect.Retry(ctx, r.s.isRetryable, func() error {
		current, err := r.s.find(ctx, r.claim.Key)
		if err == nil && (current == nil || !current.ownedBy(r.claim.Token)) {
			return store.ErrLeaseLost
		}
		return err
	})
}

// finalChange returns the change that stores the outcome in the mutation's transaction.
func (r *reservation) finalChange(outcome store.Outcome) (sqlpool.Change, error) {
	a, err := r.finalRow(outcome)
	a.IsRepaired = r.isRepaired
	ses := r.s.initialSession.Load() // loaded when the key was reserved
	change := sqlpool.Change{Statement: r.s.bind(ses, r.s.statements.commit, a), ErrNoRow: store.ErrLeaseLost}
	if r.s.dialect == sqldialect.Postgres {
		change.Returning = commitReturning
		change.Enter = []string{replaceTimeout}
		change.Leave = leaveSession
		if !r.isRepaired {
			change.Enter = append(change.Enter, checkWritable...)
		}
		change.Enter = append(change.Enter, ses.enter)
	}
	return change, err
}

func (r *reservation) recordRejection(ctx context.Context, outcome store.Outcome) error {
	const operation = "record the rejection"
	a, err := r.finalRow(outcome)
	if err != nil {
		return r.s.wrapError(ctx, operation, err)
	}
	return r.s.changeReservation(ctx, r.s.usePool, operation, r.s.statements.reject, a, func(own *row) bool { return own.Status != nil })
}

// release frees the key after a rollback, even if ctx is done. If that fails, the key becomes free
// once the attempt drops out of the heartbeats.
func (r *reservation) release(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.s.resolveTimeout)
	defer cancel()
	st := releaseAfterRollback
	a := r.row()
	if r.lost != nil {
		st = restoreRow
		a.NewOwner = string(r.lost.Token)
		a.Audit = r.lost.Audit
	}
	err := sqldialect.Retry(ctx, r.s.isRetryable, func() error {
		_, err := r.s.change(ctx, r.s.writer, st, a)
		return err
	})
	if err != nil {
		r.s.logger.WarnContext(ctx, "failed to release a key; a retry will have to wait", "error", err)
	}
}

// resolveCommit uses the record to determine whether an unconfirmed commit was applied. While the
// database is unavailable it retries for up to resolveTimeout, even if ctx is done.
func (r *reservation) resolveCommit(ctx context.Context) (sqltx.Result, error) {
	r.s.logger.WarnContext(ctx, "commit was not confirmed; checking its record to determine the outcome", "key", r.claim.Key)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.s.resolveTimeout)
	defer cancel()
	for try := 1; ; try++ {
		result, err := r.probeCommit(ctx)
		if err == nil || !sqldialect.Pause(ctx, try) {
			return result, err
		}
	}
}

// probeCommit tries to update the reservation, which succeeds only if the transaction didn't
// commit. Unlike a read, the update waits for a commit in progress, even on another node of a
// cluster. It also changes the marker, which fences off a commit that hasn't reached the record
// yet.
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
	case current == nil: // a crash lost the reservation; recreate it for the next probe to update
		return sqltx.Unknown, errors.Join(errUnstableKey, r.insert(ctx))
	case current.ownedBy(r.claim.Token):
		return sqltx.Unknown, errUnstableKey
	}
	return sqltx.RolledBack, nil
}
