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

// checkWritable fails in a read-only PostgreSQL transaction. The savepoint keeps that failure from
// discarding the handler's changes.
var checkWritable = []string{"SAVEPOINT onceberg_writable", "SET LOCAL transaction_read_only = off", "RELEASE onceberg_writable"}

// repair implements sqltx.Work.Repair. A handler that succeeds without a key must also succeed with
// one, even if it leaves its transaction with settings that prevent writing the record.
func (r *reservation) repair(ctx context.Context, tx *sql.Tx, cause error) (hasCommitted bool, err error) {
	d := r.s.dialect
	ses := r.s.initialSession.Load()
	r.isRepaired = true
	switch {
	case d.IsTooLateToSet(cause):
		return r.leaveReadOnly(ctx, tx, ses)
	case d != sqldialect.MySQL:
		return false, cause
	case d.IsReadOnlyTransaction(cause): // on MySQL, it has been read-only from the start
		restart := slices.Concat(restoreAutocommit, ses.restore, ses.allowWrites, []string{"START TRANSACTION"})
		return false, r.s.execAll(ctx, tx, restart...)
	case d.IsDenied(cause) || d.IsOutOfRange(cause): // these errors abort only the statement
		return false, r.s.execAll(ctx, tx, ses.restore...)
	}
	return false, cause
}

// leaveReadOnly commits a read-only PostgreSQL transaction and begins a new one for the record. If
// the handler wrote before making the transaction read-only, a crash could leave its changes
// without a record. In that case the reservation is first converted to two-phase mode, so that the
// guard won't simply rerun the handler if the attempt is lost.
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
				"the handler enabled transaction_read_only after a write, so recording the key requires a second connection: %w", err)
		}
	}
	err = r.s.execAll(ctx, tx, "COMMIT; BEGIN")
	return hasWritten && !r.s.dialect.IsRolledBack(err), err
}

// becomeTwoPhase converts the reservation to two-phase mode. It uses the heartbeat connection,
// because the pool may have none free.
func (r *reservation) becomeTwoPhase(ctx context.Context) error {
	if r.s.pool.Heartbeats == nil && r.s.writer.Stats().MaxOpenConnections == 1 {
		return fmt.Errorf("%w: the pool is limited to one connection", sqltx.ErrRefused)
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
