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

var (
	errWeakIsolation = errors.New("the transaction must run again at a stricter isolation level")
	errUndidOthers   = fmt.Errorf("%w: the handler has rolled back its own transaction, and that has also undone statements "+
		"that it ran outside of this transaction meanwhile; end the transaction before these statements", ErrRefused)
)

// savepoints has the state of all savepoints of a Tx.
type savepoints struct {
	mu          sync.Mutex // is also locked during each call of Tx.Statement
	open        []*Savepoint
	count       int
	undidOthers bool // a rollback has undone a statement that did not belong to it
}

// Savepoint replaces a transaction that the code of a handler begins on its pool.
//
// Transactions on a pool are independent, but the rollback of a savepoint undoes all later statements of the
// connection. If it undoes a statement that the handler ran elsewhere, the Tx refuses to commit.
type Savepoint struct {
	t            *Tx
	name         string
	root         *Savepoint // the outermost savepoint in which the handler has nested this one, or itself
	done         <-chan struct{}
	coversOthers bool
}

// SavepointOptions describes the transaction that a handler begins.
type SavepointOptions struct {
	// Parent is the savepoint in which the handler nests the new one. It is optional.
	Parent *Savepoint
	// Isolation becomes the level of the whole transaction; see Tx.requireIsolation.
	Isolation sql.IsolationLevel
	// Done is optional. If it is closed, the savepoint is rolled back before the next statement.
	Done <-chan struct{}
}

// Savepoint begins a savepoint. exec must run the statement that sets it.
func (t *Tx) Savepoint(options SavepointOptions, exec func(tx *sql.Tx, statement string) error) (*Savepoint, error) {
	t.requireIsolation(options.Isolation)
	s := &Savepoint{t: t, done: options.Done}
	s.root = s
	if options.Parent != nil {
		s.root = options.Parent.root
	}
	err := t.Statement(options.Parent, func(tx *sql.Tx) error {
		t.savepoints.count++
		s.name = "onceberg_" + strconv.Itoa(t.savepoints.count)
		if err := exec(tx, setSavepoint+s.name); err != nil {
			return err
		}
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

// Statement calls run, which sends a statement of the handler. If the statement belongs to no savepoint, owner is nil.
// Concurrent calls wait for each other. After the end of the owner or the transaction, the error is sql.ErrTxDone.
func (t *Tx) Statement(owner *Savepoint, run func(*sql.Tx) error) error {
	t.savepoints.mu.Lock()
	defer t.savepoints.mu.Unlock()
	if err := t.prepareStatement(owner); err != nil {
		return err
	}
	t.savepoints.noteStatement(owner)
	err := run(t.tx.Tx)
	t.noteError(err)
	return err
}

// BetweenStatements calls run while no call of Statement runs. After Work.Do has returned, the error is sql.ErrTxDone.
func (t *Tx) BetweenStatements(run func() error) error {
	t.savepoints.mu.Lock()
	defer t.savepoints.mu.Unlock()
	if _, err := t.Begin(); err != nil {
		return err
	}
	return run()
}

// AnnounceStatement must precede a statement of the handler that cannot go through Statement. Otherwise the
// rollback of a Savepoint could undo it unnoticed.
func (t *Tx) AnnounceStatement() {
	t.savepoints.mu.Lock()
	defer t.savepoints.mu.Unlock()
	t.savepoints.undoCancelled()
	t.savepoints.noteStatement(nil)
}

// noteStatement marks the open savepoints to which a statement does not belong. owner may be nil.
func (all *savepoints) noteStatement(owner *Savepoint) {
	for _, s := range all.open {
		if owner == nil || owner.root != s.root {
			s.coversOthers = true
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

// prepareStatement begins the transaction, and returns an error if it or owner has ended. owner may be nil.
func (t *Tx) prepareStatement(owner *Savepoint) error {
	if _, err := t.SQL(); err != nil {
		return err
	}
	t.savepoints.undoCancelled()
	if failure := t.failed(); failure != nil {
		// The failure is not wrapped. A handler that repeats its own transaction after a conflict must stop, because only a new run can succeed.
		return fmt.Errorf("%w: %s", sql.ErrTxDone, failure.Error())
	}
	if owner != nil && !slices.Contains(t.savepoints.open, owner) {
		return sql.ErrTxDone
	}
	return nil
}

func (s *Savepoint) isCancelled() bool {
	select {
	case <-s.done:
		return true
	default:
		return false
	}
}

// Commit keeps the changes since the savepoint. If it fails, it undoes them, as a failed COMMIT does.
func (s *Savepoint) Commit(ctx context.Context) error {
	all := &s.t.savepoints
	all.mu.Lock()
	defer all.mu.Unlock()
	if err := s.t.prepareStatement(s); err != nil {
		return err
	}
	i := slices.Index(all.open, s)
	others := slices.DeleteFunc(slices.Clone(all.open[i:]), func(later *Savepoint) bool { return later.root == s.root })
	if len(others) == 0 { // a release would end the other savepoints too
		if _, err := s.t.tx.Tx.ExecContext(ctx, releaseSavepoint+s.name); err != nil {
			return errors.Join(err, s.undo())
		}
	}
	all.open = append(all.open[:i], others...)
	return nil
}

// Rollback undoes the changes since the savepoint.
func (s *Savepoint) Rollback() error {
	s.t.savepoints.mu.Lock()
	defer s.t.savepoints.mu.Unlock()
	if err := s.t.prepareStatement(s); err != nil {
		return err
	}
	return s.undo()
}

// undo rolls back to an open savepoint, which also ends all later savepoints.
func (s *Savepoint) undo() error {
	all := &s.t.savepoints
	all.open = all.open[:slices.Index(all.open, s)]
	all.undidOthers = all.undidOthers || s.coversOthers
	return s.t.rollBackTo(s.name)
}

// rollBackTo rolls back to a savepoint. Handlers ignore the error of a rollback, so an error makes the whole transaction fail.
func (t *Tx) rollBackTo(name string) error {
	_, err := t.tx.Tx.ExecContext(t.ctx, rollBackToSavepoint+name)
	if err != nil {
		err = fmt.Errorf("roll back to the savepoint of the handler's own transaction: %w", err)
		t.Fail(err)
	}
	return err
}

// endSavepoints rolls back the savepoints that the handler has not ended, because a pool would never commit
// such transactions. It returns an error if the transaction must not be committed.
func (t *Tx) endSavepoints() error {
	t.savepoints.mu.Lock()
	defer t.savepoints.mu.Unlock()
	if len(t.savepoints.open) > 0 {
		if err := t.savepoints.open[0].undo(); err != nil {
			return err
		}
	}
	if t.savepoints.undidOthers {
		return errUndidOthers
	}
	return nil
}
