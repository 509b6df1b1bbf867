package sqltx

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
)

const (
	setSavepoint        = "SAVEPOINT "
	releaseSavepoint    = "RELEASE SAVEPOINT "
	rollBackToSavepoint = "ROLLBACK TO SAVEPOINT "
)

// ErrCommitRolledBack means that Savepoint.Commit has undone the changes, because an earlier error had aborted the transaction.
var ErrCommitRolledBack = errors.New("the commit has become a rollback")

var (
	errWeakIsolation = errors.New("the transaction must run again at a stricter isolation level")
	errUndidOthers   = errors.New("the handler has rolled back its own transaction, and that has also undone statements " +
		"that it ran outside of this transaction meanwhile; end the transaction before these statements")
	errUndoneByOther = fmt.Errorf("%w, because the rollback of an overlapping transaction of the handler has undone it", sql.ErrTxDone)
)

// savepoints has the state of all savepoints of a Tx.
type savepoints struct {
	mu             sync.Mutex // is also locked during each call of Tx.Statement
	open           []*Savepoint
	count          int
	errForeignUndo error // is set if a rollback has undone a statement that did not belong to it
}

// Savepoint replaces a transaction that the code of a handler begins on its pool.
//
// Transactions on a pool are independent, but the rollback of a savepoint undoes all later statements of the
// connection. If it undoes a statement that the handler ran elsewhere, the Tx refuses to commit.
type Savepoint struct {
	t                    *Tx
	name                 string
	root                 *Savepoint      // the outermost savepoint in which the handler has nested this one, or itself
	ctx                  context.Context // is nil unless its end causes a rollback
	mark                 *error          // see statementErrors.since
	hasForeignStatements bool
	errEnded             error // is nil while the savepoint is open
}

// SavepointOptions describes the transaction that a handler begins.
type SavepointOptions struct {
	// Parent is the savepoint in which the handler nests the new one. It is optional.
	Parent *Savepoint
	// Isolation becomes the level of the whole transaction; see Tx.requireIsolation.
	Isolation sql.IsolationLevel
	// EndsWithContext makes the end of the context roll the savepoint back, before the next statement.
	EndsWithContext bool
}

// Savepoint begins a savepoint. exec must run the statement that sets it.
func (t *Tx) Savepoint(ctx context.Context, options SavepointOptions, exec func(tx *sql.Tx, statement string) error) (*Savepoint, error) {
	t.requireIsolation(options.Isolation)
	s := &Savepoint{t: t}
	s.root = s
	if options.EndsWithContext {
		s.ctx = ctx
	}
	if options.Parent != nil {
		s.root = options.Parent.root
	}
	err := t.Statement(ctx, options.Parent, setSavepoint, func(tx *sql.Tx) error {
		t.savepoints.count++
		s.name = "onceberg_" + strconv.Itoa(t.savepoints.count)
		if err := exec(tx, setSavepoint+s.name); err != nil {
			return err
		}
		s.mark = t.errors.latest.Load()
		t.savepoints.open = append(t.savepoints.open, s)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return s, nil
}

// requireIsolation gives the transaction a level that the handler asks for. A running transaction cannot change
// its level. If that may be too weak, this run fails, and the next run begins at the stricter level.
func (t *Tx) requireIsolation(level sql.IsolationLevel) {
	if t.pool.Dialect == sqldialect.SQLite { // it is always serializable
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if level < sql.LevelReadCommitted || level <= t.options.Isolation {
		return
	}
	if t.tx.Tx == nil {
		t.options.Isolation = level
	} else if level > sql.LevelReadCommitted {
		t.options.Isolation = level
		t.Fail(errWeakIsolation)
	}
}

// isolation returns the level at which the next run must begin.
func (t *Tx) isolation() sql.IsolationLevel {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.options.Isolation
}

// noteStatement marks the open savepoints to which a statement does not belong. owner may be nil.
func (all *savepoints) noteStatement(owner *Savepoint) {
	for _, s := range all.open {
		if owner == nil || owner.root != s.root {
			s.hasForeignStatements = true
		}
	}
}

// undoCancelled rolls back the savepoints whose context has ended. database/sql does that in a goroutine, and the
// handler's next statement can be quicker.
func (all *savepoints) undoCancelled() {
	i := slices.IndexFunc(all.open, (*Savepoint).isCancelled)
	if i >= 0 {
		_ = all.open[i].undo() // an error makes the transaction fail
	}
}

func (s *Savepoint) isCancelled() bool { return s.ctx != nil && s.ctx.Err() != nil }

// Commit keeps the changes since the savepoint. If it fails, it undoes them, as a failed COMMIT does.
func (s *Savepoint) Commit(ctx context.Context) error {
	return s.t.BetweenStatements(func() error {
		if err := s.t.checkOpen(nil); err != nil {
			return s.t.concealRepeat(err)
		}
		if s.errEnded != nil {
			return s.errEnded
		}
		all := &s.t.savepoints
		i := slices.Index(all.open, s)
		others := slices.DeleteFunc(slices.Clone(all.open[i:]), func(later *Savepoint) bool { return later.root == s.root })
		if len(others) == 0 { // a release would end the other savepoints too
			if err := s.release(ctx); err != nil {
				_ = s.undo() // an error makes the transaction fail
				return err
			}
		}
		for _, later := range all.open[i:] {
			if later.root == s.root {
				later.errEnded = sql.ErrTxDone
			}
		}
		all.open = append(all.open[:i], others...)
		return nil
	})
}

// release sends the statement for Commit. The end of ctx does not interrupt it, because that would close the connection.
func (s *Savepoint) release(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	_, err := s.t.tx.Tx.ExecContext(s.t.ctx, releaseSavepoint+s.name)
	if s.t.pool.Dialect.IsAborted(err) {
		err = s.t.concealRepeat(s.t.finish(s.t.ctx, err))
		return fmt.Errorf("%w: %w", ErrCommitRolledBack, err)
	}
	return s.t.finish(s.t.ctx, err)
}

// Rollback undoes the changes since the savepoint. If its owner has ended it before, the error is sql.ErrTxDone itself.
func (s *Savepoint) Rollback() error {
	s.t.savepoints.mu.Lock()
	defer s.t.savepoints.mu.Unlock()
	if s.t.hasEnded() {
		return sql.ErrTxDone
	}
	s.t.savepoints.undoCancelled()
	// The changes are undone, as the caller asks. GORM would let an error of the rollback replace the first error.
	if errors.Is(s.errEnded, errUndoneByOther) {
		s.errEnded = sql.ErrTxDone
		return nil
	}
	if s.errEnded != nil {
		return s.errEnded
	}
	if err := s.t.checkOpen(s); err != nil {
		return err
	}
	return s.undo()
}

// undo rolls back to an open savepoint, which also ends all later savepoints.
func (s *Savepoint) undo() error {
	all := &s.t.savepoints
	cause := s.rollbackCause()
	i := slices.Index(all.open, s)
	for _, later := range all.open[i:] {
		later.errEnded = sql.ErrTxDone
		if later.root != s.root {
			later.errEnded = followUp(cause, errUndoneByOther)
		}
	}
	all.open = all.open[:i]
	if s.hasForeignStatements {
		all.noteUndoneStatements(cause)
	}
	return s.t.rollBackTo(s.name)
}

// preventCommit has the effect of a rollback that has undone the statements of others. cause is its reason.
func (t *Tx) preventCommit(cause error) {
	t.savepoints.mu.Lock()
	defer t.savepoints.mu.Unlock()
	t.savepoints.noteUndoneStatements(cause)
}

// noteUndoneStatements sets errUndid, unless it is set. cause may be nil.
func (all *savepoints) noteUndoneStatements(cause error) {
	if all.errForeignUndo == nil {
		all.errForeignUndo = followUp(cause, errUndidOthers)
	}
}

// rollbackCause returns the error because of which the savepoint is rolled back, or nil if only the handler knows it.
func (s *Savepoint) rollbackCause() error {
	if err := s.t.errors.since(s.mark); err != nil {
		return err
	}
	if !s.isCancelled() {
		return nil
	}
	if cause := context.Cause(s.ctx); !errors.Is(cause, context.Canceled) { // a plain cancellation has no reason
		return cause
	}
	return nil
}

// rollBackTo rolls back to a savepoint. Handlers ignore the error of a rollback, so an error makes the whole transaction fail.
func (t *Tx) rollBackTo(name string) error {
	_, err := t.tx.Tx.ExecContext(t.ctx, rollBackToSavepoint+name)
	if err != nil {
		err = fmt.Errorf("roll back to the savepoint of the handler's own transaction: %w", t.explain(err))
		t.Fail(err)
		return err
	}
	t.errors.suspect.Store(nil)
	t.logRollback(name)
	return nil
}

// endSavepoints rolls back the savepoints that the handler has not ended, because a pool would never commit
// such transactions. It returns an error if the transaction must not be committed.
func (t *Tx) endSavepoints() error {
	t.savepoints.mu.Lock()
	defer t.savepoints.mu.Unlock()
	if len(t.savepoints.open) > 0 && t.failed() == nil {
		if err := t.savepoints.open[0].undo(); err != nil {
			return err
		}
	}
	return t.savepoints.errForeignUndo
}
