package metadata

import (
	"context"
	"time"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/internal/metadata/storage"
	"github.com/onceberg/onceberg/internal/metadata/tables"
	"github.com/onceberg/onceberg/internal/metadata/work"
)

// Commit holds the requirements and updates for one table. It can be applied repeatedly and
// concurrently.
type Commit struct{ engine *tables.Commit }

// ParseCommit parses an updateTable request, or one table's change in a commitTransaction request.
func ParseCommit(request any) (*Commit, error) {
	parsed, err := parseRequest(request, tables.ParseCommit)
	if err != nil {
		return nil, storage.ResponseError(err)
	}
	return &Commit{parsed}, nil
}

// Creates reports whether the commit creates its table.
func (c *Commit) Creates() bool { return c.engine.Creates() }

// Apply checks the requirements and returns the next version of a table. Pass nil for current if
// the table does not exist; Apply then returns 404 unless the commit creates it. If the commit
// changes nothing, or was already applied and is still in effect, Apply returns current itself.
//
// If the table may reference the commit's files, a failure is reported as "commit state unknown",
// because clients delete those files after a 4xx. When expired snapshots make this unclear and
// current came from a [Warehouse] or [Reader], Apply reads earlier files from the table's metadata
// log, and returns 409 if they prove a conflict. A fresh idempotency key proves nothing, because a
// restarted proxy gives a retry a new key.
//
// For a multi-table transaction, the logs must prove that the commit was applied to none of the
// tables. That search needs a Warehouse in transactional mode, and is skipped if the rejected table
// is missing or your hooks replace the guard's subrequests.
func (c *Commit) Apply(ctx context.Context, current *Table) (*Table, error) {
	return new(Transaction).Apply(ctx, c, current)
}

// Transaction applies the commits of one commitTransaction request. The zero value is ready for
// use. After an error, the catalog must discard the results of all commits.
type Transaction struct {
	repeated, changed bool
	withSnapshots     int // how many of the commits so far add a snapshot
}

// Apply is like [Commit.Apply], but also fails if one table shows that the transaction was already
// applied while another would still change, since that change would undo a later commit.
//
// When a commit fails, the tables of the remaining commits may still show that the transaction was
// applied. The guard normally loads them before it sends the error. If it can't, and one of those
// commits adds a snapshot, Apply returns "commit state unknown" unless the failing commit also adds
// one and its table never had it. Apply finds the remaining commits in [runtime.RawBody], so ctx
// must be the handler's context.
func (t *Transaction) Apply(ctx context.Context, commit *Commit, current *Table) (*Table, error) {
	if commit.engine.AddsSnapshots() {
		t.withSnapshots++
	}
	var base *tables.Table
	if current != nil {
		base = current.engine
		if err := work.ReserveCommit(ctx, "", base.CopySize()); err != nil {
			return nil, err
		}
	}
	result, err := commit.engine.Apply(ctx, base, time.Now(), uuid.NewString)
	if err != nil {
		return nil, storage.ResponseError(t.rejection(ctx, commit, current, err))
	}
	t.repeated, t.changed = t.repeated || result.Repeated, t.changed || result.Changed
	switch {
	case t.repeated && t.changed:
		return nil, mayBeAppliedError(nil)
	case !result.Changed:
		return current, nil
	}
	next, err := unwrittenTable(result.Table, nil)
	if current != nil {
		next = next.withReader(current.reader)
	}
	return next, err
}
