package client

import (
	"context"

	"github.com/onceberg/onceberg/commitcheck"
	"github.com/onceberg/onceberg/internal/iceberg"
)

// commitLookup looks for a commit in its tables. It is safe for concurrent use.
type commitLookup struct {
	*reader
	commit *commitcheck.Request
}

// parseCommit returns nil for other operations, and for an invalid body.
func parseCommit(rule iceberg.Rule, body []byte) (commit *commitcheck.Request) {
	switch { // the catalog reports an invalid body
	case rule.IsTransaction():
		commit, _ = commitcheck.ParseTransaction(body)
	case rule.Effect == iceberg.Commit:
		commit, _ = commitcheck.ParseUpdateTable(body)
	}
	return commit
}

// finding is the state of a commit in all of its tables.
type finding struct {
	commitcheck.Finding
	tables map[*commitcheck.Commit]loadedObject
	err    error // of a load
}

// hasAnyPart reports whether the tables have the commit, or a part of it.
func (f finding) hasAnyPart() bool { return f.Partial || f.State == commitcheck.Applied }

// check loads the tables.
func (l *commitLookup) check(ctx context.Context) finding {
	found := finding{tables: map[*commitcheck.Commit]loadedObject{}}
	found.Finding, found.err = l.commit.Find(func(change commitcheck.Change) ([]byte, error) {
		table, err := l.load(ctx, l.pathOf(change))
		found.tables[change.Commit] = table
		return table.Metadata, err
	})
	return found
}

// allowsRejection reports whether the caller may get the catalog's refusal, and delete the commit's files.
func (f finding) allowsRejection(attempts commitcheck.Attempts) bool {
	if f.err != nil || f.Superseded {
		return f.Superseded
	}
	return f.ConfirmsRefusal(attempts)
}
