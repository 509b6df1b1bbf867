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

// reservation holds a key during a call of Transact. It is a row and not a lock, so that it needs no
// connection while the mutation reads files, and works behind a pooler.
//
// Its row differs from that of Reserve in the meaning of three columns:
//
//   - attempt is 0: if the attempt is lost, it was rolled back.
//   - audit_info names the heartbeat of the node; see marker.
//   - lease_expires_at is the end of the mutation's context. Reserve waits so long for a lost
//     attempt. Transact waits only while the attempt sends heartbeats.
type reservation struct {
	s       *Store
	claim   store.Claim
	started time.Time
	// holder is the record that has prevented the reservation, or nil.
	holder *store.Record
	// lost is the expired reservation of Reserve that this one has taken over, or nil.
	lost *store.Record
	// followsLostTransaction is true if the key had the reservation of a Transact whose node no longer runs it.
	followsLostTransaction bool
	// monitored is true if the heartbeats of this attempt never wait for a connection.
	monitored bool
	// epoch counts the probes for unconfirmed commits; see probeCommit.
	epoch int
	// isRepaired is true if repair has prepared the running transaction for the record.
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

// finalRow returns the arguments that make the reservation final.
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
	if err := r.s.pool.Admit(ctx); err != nil { // the mutation could not commit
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

	// The lost attempt may have been applied. Its row stays, so that later attempts know about it.
	var background sync.WaitGroup
	defer background.Wait()
	if err := r.s.heartbeats.send(ctx, &background); err != nil { // created_at does not show that this attempt is new
		return err
	}
	r.lost = record
	return r.s.takeOver(ctx, r.row(), record)
}

// checkHeld returns store.ErrLeaseLost if the key no longer belongs to this attempt.
func (r *reservation) checkHeld(ctx context.Context) error {
	current, err := r.s.find(ctx, r.claim.Key)
	if err != nil {
		return err
	}
	if current == nil || !current.ownedBy(r.claim.Token) {
		return store.ErrLeaseLost
	}
	return nil
}

// finalChange returns the change that stores the outcome in the transaction of the mutation.
func (r *reservation) finalChange(outcome store.Outcome) (sqlpool.Change, error) {
	a, err := r.finalRow(outcome)
	a.IsRepaired = r.isRepaired
	ses := r.s.initialSession.Load() // the reservation has read it
	change := sqlpool.Change{Statement: r.s.bind(ses, r.s.statements.commit, a), ErrNoRow: store.ErrLeaseLost}
	if r.s.dialect == sqldialect.Postgres {
		change.Returning = commitReturning
		change.Enter = replaceTimeout
		change.Leave = leaveSession
		if !r.isRepaired {
			change.Enter += checkWritable
		}
		change.Enter += ses.enter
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

// release frees the key after a rollback, even if ctx is done. If that fails, the missing
// heartbeats free it.
func (r *reservation) release(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.s.resolveTimeout)
	defer cancel()
	st := r.s.statements.releaseAfterRollback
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
