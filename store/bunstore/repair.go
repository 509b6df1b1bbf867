package bunstore

import (
	"context"
	"database/sql"
	"fmt"
	"slices"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
	"github.com/onceberg/onceberg/internal/database/sqlpool"
	"github.com/onceberg/onceberg/internal/database/sqltx"
	"github.com/onceberg/onceberg/store"
)

// checkWritable fails in a read-only transaction of PostgreSQL. The savepoint preserves the handler's changes in that case.
const checkWritable = `SAVEPOINT onceberg_writable; SET LOCAL transaction_read_only = off; RELEASE onceberg_writable;`

// repair implements sqltx.Work.Repair. A handler that succeeds without a key must also succeed with one, even if it has
// left settings in its transaction with which the record cannot be written.
func (r *reservation) repair(ctx context.Context, tx *sql.Tx, cause error) (hasCommitted bool, err error) {
	d := r.s.dialect
	ses := r.s.initialSession.Load()
	r.isRepaired = true
	switch {
	case d.IsTooLateToSet(cause):
		return r.leaveReadOnly(ctx, tx, ses)
	case d != sqldialect.MySQL:
		return false, cause
	case d.IsReadOnlyTransaction(cause): // on MySQL, such a transaction has been read-only from its start
		restart := slices.Concat(restoreAutocommit, ses.restore, ses.allowWrites, []string{"START TRANSACTION"})
		return false, r.s.execAll(ctx, tx, restart...)
	case d.IsDenied(cause) || d.IsOutOfRange(cause): // these errors end only the statement
		return false, r.s.execAll(ctx, tx, ses.restore...)
	}
	return false, cause
}

// leaveReadOnly commits a read-only transaction of PostgreSQL, and begins another one for the record. If the handler has
// written before it made the transaction read-only, a crash could leave its changes without a record. So the reservation
// first becomes one of two-phase mode, after whose loss the guard does not simply run the handler again.
func (r *reservation) leaveReadOnly(ctx context.Context, tx *sql.Tx, ses *session) (hasCommitted bool, err error) {
	var hasWritten bool
	if err := r.s.execAll(ctx, tx, slices.Concat([]string{"ROLLBACK TO onceberg_writable"}, ses.allowWrites)...); err != nil {
		return false, err
	}
	if err := tx.QueryRowContext(ctx, "SELECT pg_catalog.txid_current_if_assigned() IS NOT NULL").Scan(&hasWritten); err != nil {
		return false, err
	}
	if hasWritten {
		if err := r.becomeTwoPhase(ctx); err != nil {
			return false, fmt.Errorf(
				"the handler has turned transaction_read_only on after a change, so the key needs a second connection: %w", err)
		}
	}
	err = r.s.execAll(ctx, tx, "COMMIT; BEGIN")
	return hasWritten && !r.s.dialect.IsRolledBack(err), err
}

// becomeTwoPhase changes the reservation on the connection for heartbeats, because the pool may have no free one.
func (r *reservation) becomeTwoPhase(ctx context.Context) error {
	if r.s.pool.Heartbeats == nil && r.s.writer.Stats().MaxOpenConnections == 1 {
		return fmt.Errorf("%w: the pool has only one", sqltx.ErrRefused)
	}
	ctx, cancel := context.WithTimeout(ctx, r.s.durableTimeout)
	defer cancel()
	return r.s.heartbeats.conn.use(ctx, func(ctx context.Context, conn sqlpool.Conn) error {
		changed, err := r.s.change(ctx, conn, markTwoPhase, r.row())
		if err == nil && !changed {
			return store.ErrLeaseLost
		}
		return err
	})
}
