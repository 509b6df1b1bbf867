package sqltx

import (
	"database/sql"
	"regexp"
	"slices"
	"sync"
)

// bunSavepointStatement matches the statements with which bun begins and ends a transaction within a bun.Tx.
var bunSavepointStatement = regexp.MustCompile(
	`^(` + setSavepoint + `|` + releaseSavepoint + `|` + rollBackToSavepoint + `)(SP_[0-9a-f]{28})$`)

// bunSavepoints makes the savepoints of bun end once, as transactions do. bun itself sends a statement for each
// call of Commit and Rollback. On PostgreSQL, a deferred Rollback after Commit would then abort the whole transaction.
type bunSavepoints struct {
	t    *Tx
	mu   sync.Mutex
	open []bunSavepoint
	// undone has the error for the commit of each savepoint that the rollback of an earlier one has ended.
	undone map[string]error
}

type bunSavepoint struct {
	name string
	mark *error // see statementErrors.since
}

func (all *bunSavepoints) index(name string) int {
	return slices.IndexFunc(all.open, func(s bunSavepoint) bool { return s.name == name })
}

// check returns an error if a statement belongs to a savepoint that has ended.
func (all *bunSavepoints) check(query string) error {
	match := bunSavepointStatement.FindStringSubmatch(query)
	if match == nil {
		return nil
	}
	verb, name := match[1], match[2]
	if verb == setSavepoint {
		// The savepoint of checkIntact must come first, or else it would end together with this one.
		_, err := all.t.SQL()
		return err
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.index(name) >= 0 {
		return nil
	}
	if err := all.undone[name]; err != nil && verb == releaseSavepoint {
		return err
	}
	return sql.ErrTxDone
}

// mayOverlap reports whether a statement may belong to another transaction of the handler than the last error.
// bun does not show to which savepoint a statement belongs, so nested savepoints count too.
func (all *bunSavepoints) mayOverlap(query string) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	if len(all.open) > 1 {
		return true
	}
	match := bunSavepointStatement.FindStringSubmatch(query)
	return match != nil && all.index(match[2]) < 0
}

// note keeps track of the open savepoints. err is the result of the statement.
func (all *bunSavepoints) note(query string, err error) {
	match := bunSavepointStatement.FindStringSubmatch(query)
	if match == nil {
		return
	}
	verb, name := match[1], match[2]
	all.mu.Lock()
	defer all.mu.Unlock()
	if verb == setSavepoint && err == nil {
		all.open = append(all.open, bunSavepoint{name: name, mark: all.t.errors.latest.Load()})
		return
	}
	i := all.index(name)
	if i < 0 {
		return
	}
	if verb == releaseSavepoint && err == nil {
		// The release has ended the later savepoints and kept their changes. They stay in the list, so that their
		// rollback reaches the database, and its error prevents the commit.
		all.open = slices.Delete(all.open, i, i+1)
		return
	}
	all.endFrom(i)
	if err == nil {
		return
	}
	// For example, the context of BeginTx has ended, and the handler relies on a rollback.
	_ = all.t.BetweenStatements(func() error { // an error makes the transaction fail
		if all.t.pending.isClosed.Load() {
			return nil // the handler has returned, and a rollback could undo its writes
		}
		return all.t.rollBackTo(name)
	})
}

// endFrom notes the rollback to the open savepoint with the index i, which also ends all later savepoints.
func (all *bunSavepoints) endFrom(i int) {
	cause := all.t.errors.since(all.open[i].mark)
	for _, later := range all.open[i+1:] {
		if all.undone == nil {
			all.undone = map[string]error{}
		}
		all.undone[later.name] = followUp(cause, errUndoneByOther)
	}
	all.open = all.open[:i]
}
