package sqltx

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
)

// After some errors, SQLite and MySQL roll back the whole transaction and then autocommit each
// later statement. If Work.Do ignores such an error, three things prevent a false success:
//
//   - bunHook and Tx.Statement see statement errors, and make later statements fail.
//   - A marker savepoint ends with the transaction, so checkIntact detects any other rollback.
//   - If the pool supports it, SQLite rejects every commit but ours.

const savepoint = "SAVEPOINT onceberg_intact"

// start runs the statements that follow BEGIN.
func (t *Tx) start(ctx context.Context, conn bun.Conn, tx *sql.Tx) error {
	if t.pool.Dialect == sqldialect.SQLite && !t.work.ReturnsAllErrors {
		t.refuseCommits(conn, true)
		if err := t.mark(ctx, tx); err != nil {
			return err
		}
	}
	if t.work.Start == nil {
		return nil
	}
	return t.work.Start(ctx, tx)
}

func (t *Tx) mark(ctx context.Context, tx *sql.Tx) error {
	_, err := tx.ExecContext(ctx, savepoint)
	t.marked = err == nil
	return err
}

// SQL is like Begin, for statements that bypass bun. bunHook can't see their errors, so on MySQL it
// also sets checkIntact's savepoint.
func (t *Tx) SQL() (*sql.Tx, error) {
	tx, err := t.Begin()
	t.mu.Lock()
	defer t.mu.Unlock()
	if err == nil && t.pool.Dialect == sqldialect.MySQL && !t.marked {
		err = t.mark(t.ctx, tx.Tx)
	}
	return tx.Tx, err
}

func (t *Tx) refuseCommits(conn bun.Conn, refuse bool) {
	if t.pool.RefuseCommits != nil {
		_ = conn.Raw(func(driverConn any) error { // fails only if the connection is closed
			t.pool.RefuseCommits(driverConn, refuse)
			return nil
		})
	}
}

// checkIntact returns an error if the database has already rolled the transaction back.
func (t *Tx) checkIntact() (err error) {
	d := t.pool.Dialect
	switch {
	case t.marked:
		_, err = t.tx.Tx.ExecContext(t.ctx, "RELEASE "+savepoint)
		t.marked = false
		if err == nil || t.ctx.Err() != nil || d.IsUnavailable(err) {
			return err
		}
		if t.pool.RefuseCommits == nil { // later statements may have been committed
			t.result, t.discard = Unknown, true
		}
		return fmt.Errorf("the transaction ended early; did the handler ignore a failed statement? %w", err)
	case d == sqldialect.Postgres && !t.pool.UsesPgx && !t.work.ReturnsAllErrors && t.work.Finish == nil:
		// After a failed statement, PostgreSQL turns COMMIT into a rollback, which pgdriver reports
		// as a success.
		_, err = t.tx.Tx.ExecContext(t.ctx, "SELECT 1")
	}
	return err
}

// isEndedBy reports whether the statement error err ended the transaction.
func (t *Tx) isEndedBy(err error) bool {
	d := t.pool.Dialect
	switch {
	case t.tx.Tx == nil: // tryBegin failed
		return false
	case d.IsConnectionLost(err), d.IsAbortedAndClosed(err):
		return true
	case d.IsLockTimeout(err) || d == sqldialect.MySQL && d.ReportsOutage(err):
		// On MySQL, a timeout or NOWAIT usually ends only the statement, but that depends on
		// innodb_rollback_on_timeout. Test with a savepoint, which outlives its own statement only
		// inside a transaction.
		return !t.keepsSavepoint()
	case d.IsTransient(err):
		return true
	case d == sqldialect.SQLite: // the error doesn't tell, but BEGIN succeeds only after a rollback
		_, err = t.tx.Tx.ExecContext(t.ctx, "BEGIN")
		return err == nil
	}
	return false
}

// keepsSavepoint reports whether a new savepoint survives until the next statement.
func (t *Tx) keepsSavepoint() bool {
	// With autocommit off, a savepoint would begin a new transaction.
	var autocommit bool
	if err := t.tx.Tx.QueryRowContext(t.ctx, "SELECT @@autocommit LIMIT 1").Scan(&autocommit); err != nil || !autocommit {
		return false
	}
	_, errSet := t.tx.Tx.ExecContext(t.ctx, "SAVEPOINT onceberg_open")
	_, errRelease := t.tx.Tx.ExecContext(t.ctx, "RELEASE SAVEPOINT onceberg_open")
	return errSet == nil && errRelease == nil
}
