package catalog

import (
	"context"
	"errors"
	"io/fs"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/manifests/readahead"
	"github.com/onceberg/onceberg/internal/commitcheck"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/history"
	"github.com/onceberg/onceberg/internal/metadata/tables"
	"github.com/onceberg/onceberg/runtime"
)

// Reconcile is the hook for runtime.Config.Reconcile in two-phase mode. For a table commit, it
// determines whether the earlier attempt was applied. For other requests it returns
// runtime.ReconcileUnknown.
func (c *Catalog) Reconcile(ctx context.Context, req *runtime.Request) (runtime.ReconcileResult, any, error) {
	if op := req.Operation.ID; op != "updateTable" && op != "commitTransaction" {
		return runtime.ReconcileUnknown, nil, nil
	}
	commits, err := c.parseRequestCommits(ctx, req.Operation.ID)
	if err != nil {
		return runtime.ReconcileUnknown, nil, err
	}
	for _, commit := range commits {
		current, err := c.currentTable(ctx, c.db.Read(), commit.id)
		if err != nil || current == nil {
			return runtime.ReconcileUnknown, nil, err
		}
		result, t, err := c.findCommit(ctx, commit.Commit, current)
		if result == runtime.ReconcileApplied && req.Operation.ID == "updateTable" {
			if commit.Creates() && !c.maySeeTable(ctx, commit.id) { // see updateTable
				return runtime.ReconcileUnknown, nil, nil
			}
			summarizeTableForReplay(ctx, commit.id, t, false)
			return result, commitResult(ctx, t), nil
		}
		// A transaction is atomic, so the first table with a conclusive result decides.
		if err != nil || result != runtime.ReconcileUnknown {
			return result, nil, err
		}
	}
	return runtime.ReconcileUnknown, nil, nil
}

// findCommit determines whether commit was applied to a table, and if so returns the oldest version
// that contains it. It walks back through the table's metadata log, because the commit's snapshot
// may have expired since.
func (c *Catalog) findCommit(ctx context.Context, commit *tables.Commit, current *tables.Table) (runtime.ReconcileResult, *tables.Table, error) {
	previous, err := current.PreviousLocations()
	if err != nil {
		return runtime.ReconcileUnknown, nil, err
	}
	ahead := readahead.New(c.files.IO(ctx), previous)
	defer ahead.Close()
	var first *tables.Table
	for t := current; ; previous = previous[1:] {
		found, err := commit.Check(t)
		if err != nil {
			return runtime.ReconcileUnknown, nil, err
		}
		switch {
		case found.State == commitcheck.Applied:
			first = t
		case first != nil:
			return runtime.ReconcileApplied, first, nil
		case found.State == commitcheck.NotApplied:
			return runtime.ReconcileNotApplied, nil, nil
		}
		if len(previous) > 0 {
			t, err = readLoggedTable(ctx, ahead, previous[0])
		}
		switch {
		case len(previous) > 0 && err == nil:
		case first != nil: // end of the log, or its file was deleted
			return runtime.ReconcileApplied, first, nil
		default:
			return runtime.ReconcileUnknown, nil, err
		}
	}
}

// rejectUnlessApplied returns rejection, a 4xx, only if it can rule out that commit was applied
// earlier and its snapshot or schema has since expired. Otherwise it returns a fault.StateUnknown
// error, because clients delete a commit's files after a 4xx.
func (c *Catalog) rejectUnlessApplied(ctx context.Context, commit *tables.Commit, current *tables.Table, rejection error) error {
	if err := c.ruleOut(ctx, commit.RejectedWith(rejection), current); err != nil {
		return fault.Wrap(err, fault.StateUnknown, "This commit may already have been applied, but the history that would confirm it has expired")
	}
	if response, ok := errors.AsType[*runtime.Error](responseError(rejection)); ok {
		response.NotApplied = true // the guard can't read earlier metadata files itself
		return response
	}
	return rejection
}

// ruleOut calls [history.RuleOut] with the catalog's storage.
func (c *Catalog) ruleOut(ctx context.Context, commit *tables.Commit, current *tables.Table) error {
	open := func(ctx context.Context, location string) (fs.File, error) { return c.files.IO(ctx).Open(location) }
	return history.RuleOut(ctx, commit, current, history.Files{Open: open, IsConcurrent: true})
}

// currentTable reads the named table, bypassing the cache. It returns nil if there is none.
func (c *Catalog) currentTable(ctx context.Context, r *database.Reader, id entry.Identifier) (*tables.Table, error) {
	e, err := entry.Find(ctx, r, id)
	if err != nil || e == nil || e.Kind != database.Table {
		return nil, err
	}
	file, err := entry.Read(ctx, c.files, database.Table, e.MetadataLocation)
	if fault.Is(err, fault.NotFound) {
		return nil, missingMetadataError(ctx, e.MetadataLocation)
	}
	return file.Table, err
}
