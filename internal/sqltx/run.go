// Package sqltx runs the transactions of the store and of the catalog server. A transaction begins
// at its first use, runs again after a conflict, and undoes its effects outside of the database
// only if it was certainly rolled back.
package sqltx

import (
	"context"
	"errors"
	"fmt"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/internal/sqldialect"
)

// Result tells how a transaction has ended.
type Result int

const (
	// Unknown means that the transaction may have been committed.
	Unknown Result = iota
	// Committed means that the database has confirmed the commit.
	Committed
	// RolledBack means that the transaction certainly had no effect.
	RolledBack
)

var (
	// ErrBegin means that the transaction could not begin.
	ErrBegin = errors.New("begin the transaction")
	// ErrConflict means that conflicts with other transactions rolled back every run.
	ErrConflict = errors.New("conflict with another transaction")
)

// Work is the content of a transaction.
type Work struct {
	// Do makes the changes. It gets the transaction from its context with From. If it returns an
	// error, the transaction is rolled back.
	Do func(ctx context.Context) error
	// ReturnsAllErrors is true if Do never ignores a failed statement. That can save a round trip.
	ReturnsAllErrors bool
	// Start runs the first statement after BEGIN. It is optional.
	Start func(ctx context.Context, tx bun.Tx) error
	// Finish runs the last statement before the commit. It is optional.
	Finish func(ctx context.Context, tx bun.Tx) error
	// Resolve finds out the result of a commit that was not confirmed. It is optional.
	Resolve func(ctx context.Context) (Result, error)
}

// Run runs work in a transaction. The error is nil exactly if the result is Committed. An error of
// Work.Do is returned unchanged, unless it is joined with ErrBegin or ErrConflict.
func Run(ctx context.Context, db *bun.DB, dialect *sqldialect.Dialect, work Work) (Result, error) {
	var t *Tx
	err := sqldialect.Retry(ctx, func(error) bool { return t.result == RolledBack && t.mayRepeat }, func() error {
		t = &Tx{ctx: ctx, db: db, dialect: dialect, start: work.Start, result: RolledBack}
		return t.run(work)
	})
	return t.result, err
}

// run runs work once, and sets t.result and t.mayRepeat.
func (t *Tx) run(work Work) error {
	defer func() { // also after a panic
		t.close()
		if t.result == RolledBack {
			t.undoEffects()
		}
	}()
	err := work.Do(context.WithValue(t.ctx, txKey{}, t))
	if err == nil && work.Finish != nil {
		_, _ = t.Begin() // endUse returns the error
	}
	begun, errBegin := t.endUse()
	switch {
	case errBegin != nil && !errors.Is(err, errBegin):
		return errors.Join(errBegin, err)
	case t.conflict.Load() || begun && t.dialect.IsTransient(err):
		t.mayRepeat = true
		return errors.Join(ErrConflict, err)
	case err != nil:
		return err
	case !begun:
		t.result = Committed
		return nil
	}
	if err = t.prepareCommit(work); err == nil {
		err = t.commit(work)
	}
	t.mayRepeat = t.dialect.IsTransient(err) || t.dialect.IsConnectionLost(err)
	if t.result == RolledBack && t.dialect.IsTransient(err) {
		return fmt.Errorf("%w: %w", ErrConflict, err)
	}
	return err
}

// prepareCommit runs the last statement. After an error, COMMIT is never sent.
func (t *Tx) prepareCommit(work Work) (err error) {
	switch {
	case t.openRows:
		err = errors.New("the handler has not closed its pgx.Rows or pgx.BatchResults")
	case work.Finish != nil:
		err = work.Finish(t.ctx, t.tx)
	case t.dialect == sqldialect.Postgres && !sqldialect.UsesPgx(t.db.DB) && !work.ReturnsAllErrors:
		// After a failed statement, PostgreSQL turns COMMIT into a rollback, which pgdriver reports
		// as a success.
		_, err = t.tx.ExecContext(t.ctx, "SELECT 1")
	}
	if err != nil {
		return err
	}
	return t.ctx.Err()
}

func (t *Tx) commit(work Work) error {
	t.result = Unknown // also if a query hook panics
	err := t.tx.Commit()
	switch {
	case err == nil:
		t.result = Committed
	case t.dialect.IsRolledBack(err):
		t.result = RolledBack
	default:
		t.discard = true
		t.close() // Resolve needs a connection, and waits for the locks of this transaction
	}
	if t.result == Unknown && work.Resolve != nil {
		var errResolve error
		t.result, errResolve = work.Resolve(t.ctx)
		err = errors.Join(err, errResolve)
	}
	if t.result == Committed {
		return nil
	}
	return fmt.Errorf("commit: %w", err)
}
