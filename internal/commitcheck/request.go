package commitcheck

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"
)

// Request is the body of an updateTable or commitTransaction request.
type Request struct {
	// Changes contains one element per table.
	Changes []Change
	// Start is when the server began the first attempt, according to the clock that timestamps its
	// metadata. It is optional, and decides requests that aren't recognizable: such a commit counts
	// as applied if the table has changed since Start and all updates are in effect. It was not
	// applied if no version of the table since Start can have resulted from it.
	Start time.Time
}

// Change is the part of a request for a single table.
type Change struct {
	// Namespace and Name identify the table in a transaction. They are empty for updateTable.
	Namespace []string
	Name      string
	// Commit holds all requirements and updates for the table.
	Commit *Commit
}

// ParseUpdateTable parses the body of an updateTable request.
func ParseUpdateTable(body []byte) (*Request, error) {
	commit, err := Parse(body)
	if err != nil {
		return nil, err
	}
	return &Request{Changes: []Change{{Commit: commit}}}, nil
}

// ParseTransaction parses the body of a commitTransaction request, merging changes to the same
// table.
func ParseTransaction(body []byte) (*Request, error) {
	var transaction struct {
		Changes []json.RawMessage `json:"table-changes"`
	}
	if err := json.Unmarshal(body, &transaction); err != nil {
		return nil, fmt.Errorf("commitcheck: invalid transaction: %w", err)
	}
	request := &Request{}
	byName := map[string]*Commit{}
	for i, text := range transaction.Changes {
		var change struct {
			Identifier struct {
				Namespace []string
				Name      string
			}
		}
		err := json.Unmarshal(text, &change)
		id := change.Identifier
		if err != nil || id.Name == "" {
			return nil, fmt.Errorf("commitcheck: invalid transaction: table-changes[%d] has no valid identifier", i)
		}
		if name := fmt.Sprintf("%q", id); byName[name] != nil {
			err = byName[name].add(text)
		} else {
			byName[name], err = Parse(text)
			request.Changes = append(request.Changes, Change{id.Namespace, id.Name, byName[name]})
		}
		if err != nil {
			return nil, fmt.Errorf("table-changes[%d]: %w", i, err)
		}
	}
	return request, nil
}

// IsRecognizable reports whether [Commit.IsRecognizable] is true for at least one table.
func (r *Request) IsRecognizable() bool {
	return slices.ContainsFunc(r.Changes, func(c Change) bool { return c.Commit.IsRecognizable() })
}

// IsSafeToRepeat reports whether [Commit.IsSafeToRepeat] is true for all tables.
func (r *Request) IsSafeToRepeat() bool {
	return !slices.ContainsFunc(r.Changes, func(c Change) bool { return !c.Commit.IsSafeToRepeat() })
}

// Resolution is the state of a request across all of its tables.
type Resolution struct {
	// Result's state is [Unknown] unless all tables agree, because some catalogs apply a
	// transaction one table at a time. Partial is set if only some tables contain their change.
	Result
	// InEffect is true if the request was applied and every update to every table is in effect.
	// Only this proves success, since an earlier commit with fewer updates may have added the same
	// snapshots.
	InEffect bool
}

// Resolve looks for the request in its tables. load returns the metadata of a table, or nil if the
// table does not exist. After an error, the state is [Unknown], and KeepFiles and Partial describe
// the tables that were loaded.
func (r *Request) Resolve(load func(Change) (metadata []byte, err error)) (Resolution, error) {
	return r.resolve(newTableLoader(load))
}

func (r *Request) resolve(load tableLoader) (Resolution, error) {
	deciding, others := r.splitChanges()
	tables := tally{states: map[State]bool{}}
	inEffect := true
	for _, change := range deciding {
		t, err := load(change)
		if err != nil {
			return tables.undecided(), err
		}
		result := r.checkChange(change, t)
		if result.State == Applied && inEffect {
			inEffect = change.Commit.isInEffect(t)
		}
		tables.add(result)
	}
	switch {
	case len(tables.states) != 1 || tables.states[Unknown]:
		return tables.undecided(), nil
	case tables.states[NotApplied]:
		return Resolution{State: NotApplied, Superseded: tables.isSuperseded}, nil
	case inEffect:
		var err error
		if inEffect, err = areInEffect(others, load); err != nil {
			return tables.undecided(), err
		}
	}
	return Resolution{Result{State: Applied, KeepFiles: true}, inEffect}, nil
}

// checkChange looks for a deciding change in its table. t is nil if the table does not exist.
func (r *Request) checkChange(change Change, t *table) Result {
	switch {
	case t == nil:
		return Result{}
	case change.Commit.IsRecognizable():
		return change.Commit.check(t)
	}
	return change.Commit.checkByTime(t, r.Start)
}

// splitChanges separates the deciding changes, whose tables can show whether the request was
// applied, from the others. Normally these are the recognizable changes; if there are none and
// [Request.Start] is set, all changes decide.
func (r *Request) splitChanges() (deciding, others []Change) {
	decidesByTime := !r.IsRecognizable() && !r.Start.IsZero()
	for _, change := range r.Changes {
		if change.Commit.IsRecognizable() || decidesByTime {
			deciding = append(deciding, change)
		} else {
			others = append(others, change)
		}
	}
	return deciding, others
}

// areInEffect reports whether each change's table exists and reflects its updates.
func areInEffect(changes []Change, load tableLoader) (bool, error) {
	for _, change := range changes {
		t, err := load(change)
		if err != nil || t == nil {
			return false, err
		}
		if !change.Commit.isInEffect(t) {
			return false, nil
		}
	}
	return true, nil
}

// tally combines the per-table results of a request.
type tally struct {
	states                             map[State]bool
	keepFiles, isPartial, isSuperseded bool // set if they hold for any table
}

func (t *tally) add(table Result) {
	t.states[table.State] = true
	t.keepFiles = t.keepFiles || table.KeepFiles
	t.isPartial = t.isPartial || table.Partial || table.State == Applied
	t.isSuperseded = t.isSuperseded || table.Superseded
}

// undecided returns the resolution for tables that don't prove a common state.
func (t *tally) undecided() Resolution {
	return Resolution{KeepFiles: t.keepFiles, Partial: t.isPartial}
}
