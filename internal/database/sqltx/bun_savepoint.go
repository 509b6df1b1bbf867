package sqltx

import (
	"database/sql"
	"regexp"
	"slices"
	"sync"
)

// bunSavepointStatement matches the statements that bun sends to begin and end a nested
// transaction.
var bunSavepointStatement = regexp.MustCompile(
	`^(` + setSavepoint + `|` + releaseSavepoint + `|` + rollBackToSavepoint + `)(SP_[0-9a-f]{28})$`)

// bunSavepoints ensures that each of bun's savepoints ends only once, like a real transaction. bun
// sends a statement for every Commit and Rollback call, so on PostgreSQL a deferred Rollback after
// Commit would otherwise abort the whole transaction.
type bunSavepoints struct {
	t    *Tx
	mu   sync.Mutex
	open []bunSavepoint
	// undone maps each savepoint that was ended by a rollback to an earlier one to the error that
	// its commit should return.
	undone map[string]error
}

type bunSavepoint struct {
	name string
	mark *error // see statementErrors.since
}

func (all *bunSavepoints) index(name string) int {
	return slices.IndexFunc(all.open, func(s bunSavepoint) bool { return s.name == name })
}

// check returns an error if query releases or rolls back to a savepoint that has already ended.
func (all *bunSavepoints) check(query string) error {
	match := bunSavepointStatement.FindStringSubmatch(query)
	if match == nil {
		return nil
	}
	verb, name := match[1], match[2]
	if verb == setSavepoint {
		// Set checkIntact's savepoint first, or else it would end together with this one.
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

// mayOverlap reports whether query may belong to a different nested transaction than the last error
// did. bun doesn't reveal which savepoint a statement belongs to, so properly nested savepoints
// count too.
func (all *bunSavepoints) mayOverlap(query string) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	if len(all.open) > 1 {
		return true
	}
	match := bunSavepointStatement.FindStringSubmatch(query)
	return match != nil && all.index(match[2]) < 0
}

// note updates the list of open savepoints after query has returned err.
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
		// The release also ended any later savepoints, keeping their changes. They stay in the list
		// so that an attempt to roll one back reaches the database, where its error prevents the
		// commit.
		all.open = slices.Delete(all.open, i, i+1)
		return
	}
	all.endFrom(i)
	if err == nil {
		return
	}
	// The statement failed, perhaps because BeginTx's context is done, but the handler relies on a
	// rollback.
	_ = all.t.BetweenStatements(func() error { // an error fails the transaction
		if all.t.pending.isClosed.Load() {
			return nil // the handler has returned, and a rollback could undo its writes
		}
		return all.t.rollBackTo(name)
	})
}

// endFrom records a rollback to open[i], which also ends all later savepoints.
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
