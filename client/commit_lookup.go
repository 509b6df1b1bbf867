package client

import (
	"context"

	"github.com/onceberg/onceberg/internal/commitcheck"
	"github.com/onceberg/onceberg/internal/iceberg"
)

// commitLookup checks a commit's tables for the commit. It is safe for concurrent use.
type commitLookup struct {
	*reader
	commit *commitcheck.Request
}

// parseCommit parses a commit request. It returns nil for other operations and for an invalid body.
func parseCommit(rule iceberg.Rule, body []byte) (commit *commitcheck.Request) {
	switch { // the catalog reports an invalid body
	case rule.IsTransaction():
		commit, _ = commitcheck.ParseTransaction(body)
	case rule.Effect == iceberg.Commit:
		commit, _ = commitcheck.ParseUpdateTable(body)
	}
	return commit
}

// finding is the state of a commit across all of its tables.
type finding struct {
	commitcheck.Finding
	tables map[*commitcheck.Commit]loadedObject
	err    error // set if a table failed to load
}

// hasAnyPart reports whether the tables contain all or part of the commit.
func (f finding) hasAnyPart() bool { return f.Partial || f.State == commitcheck.Applied }

// check loads the tables and looks for the commit in them.
func (l *commitLookup) check(ctx context.Context) finding {
	found := finding{tables: map[*commitcheck.Commit]loadedObject{}}
	found.Finding, found.err = l.commit.Find(func(change commitcheck.Change) ([]byte, error) {
		table, err := l.load(ctx, l.pathOf(change))
		found.tables[change.Commit] = table
		return table.Metadata, err
	})
	return found
}

// allowsRejection reports whether it is safe to pass on the catalog's rejection, after which the
// caller will delete the commit's files.
func (f finding) allowsRejection(attempts commitcheck.Attempts) bool {
	if f.err != nil || f.Superseded {
		return f.Superseded
	}
	return f.ConfirmsRefusal(attempts)
}
