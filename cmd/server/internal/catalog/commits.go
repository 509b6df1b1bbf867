package catalog

import (
	"context"
	"errors"
	"net/http"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/claims"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/tables"
	"github.com/onceberg/onceberg/internal/metadata/views"
	"github.com/onceberg/onceberg/runtime"
)

// updateTable commits changes to a table, or creates a staged table.
func (c *Catalog) updateTable(ctx context.Context, _ generated.UpdateTableInput) (*generated.CommitTableResponse, error) {
	commits, err := c.parseRequestCommits(ctx, "updateTable")
	if err != nil {
		return nil, responseError(err)
	}
	commit := commits[0]
	if err := c.checkTypeDepth(ctx); err != nil {
		return nil, err
	}
	var result *tables.Result
	err = c.changeEntries(ctx, []entry.Identifier{commit.id}, func(tx *database.Tx, set *changeSet) (err error) {
		var ch change
		result, ch, err = c.prepareCommit(ctx, tx, set, commit)
		set.add(commit.id, ch)
		return err
	})
	if err != nil {
		return nil, err
	}
	// Anyone who knows a table's UUID can repeat its creation, and would get its current metadata.
	if result.Repeated && commit.Creates() && !c.maySeeTable(ctx, commit.id) {
		return nil, responseError(fault.New(fault.StateUnknown, "This commit may already have been applied, but you may not read the table"))
	}
	summarizeCommitForReplay(ctx, commit.id, result.Table)
	return commitResult(ctx, result.Table), nil
}

// maySeeTable reports whether the caller has a permission that exposes a table's metadata.
func (c *Catalog) maySeeTable(ctx context.Context, id entry.Identifier) bool {
	accesses := []Access{{ActionRead, kindTable, id.Namespace, id.Name}, {ActionWrite, kindTable, id.Namespace, id.Name}}
	return c.authorizer == nil || c.checkAny(ctx, runtime.Principal(ctx), accesses) == nil
}

// commitResult returns the response for a committed table, and sets the ETag header.
func commitResult(ctx context.Context, t *tables.Table) *generated.CommitTableResponse {
	setETag(ctx, t)
	return &generated.CommitTableResponse{Metadata: t.Metadata, MetadataLocation: t.MetadataLocation}
}

// replaceView commits changes to a view.
func (c *Catalog) replaceView(ctx context.Context, in generated.ReplaceViewInput) (*generated.LoadViewResult, error) {
	id, err := c.pathIdentifier(ctx, in.View)
	if err != nil {
		return nil, err
	}
	commit, err := views.ParseCommit(in.Body)
	if err != nil {
		return nil, responseError(err)
	}
	if err := c.checkTypeDepth(ctx); err != nil {
		return nil, err
	}
	var view *views.View
	err = c.changeEntry(ctx, id, func(tx *database.Tx, e *database.Entry) (ch change, err error) {
		if e == nil || e.Kind != database.View {
			return ch, noSuchEntry(id, database.View)
		}
		view, ch, err = c.applyToView(ctx, tx, id, e, commit)
		return ch, err
	})
	if err != nil {
		return nil, err
	}
	summarizeViewForReplay(ctx, id, view)
	return viewResult(view), nil
}

// prepareCommit prepares a commit that updates or creates a table.
func (c *Catalog) prepareCommit(ctx context.Context, tx *database.Tx, set *changeSet, commit tableCommit) (*tables.Result, change, error) {
	e := set.entry(commit.id)
	switch {
	case e != nil && e.Kind == database.Table:
		return c.applyToTable(ctx, tx, set, commit)
	case !commit.Creates():
		return nil, change{}, noSuchEntry(commit.id, database.Table)
	case e != nil:
		return nil, change{}, nameTakenError(commit.id, database.Table, e.Kind)
	}
	return c.createTableFromCommit(ctx, tx, commit)
}

// createTableFromCommit prepares the table that a commit creates.
func (c *Catalog) createTableFromCommit(ctx context.Context, tx *database.Tx, commit tableCommit) (*tables.Result, change, error) {
	n, err := getNamespace(ctx, &tx.Reader, commit.id.Namespace, database.Unlocked)
	if err != nil {
		return nil, change{}, err
	}
	result, err := commit.Apply(ctx, nil, c.config.Now(), c.claims.UUIDSource(ctx))
	if err != nil {
		return nil, change{}, err
	}
	c.deletions.MarkIfLarge(result.Table)
	file, err := entry.TableFile(result.Table)
	if err != nil {
		return nil, change{}, err
	}
	p, err := c.claims.Plan(ctx, &tx.Reader, claims.Request{ID: commit.id, File: file, Namespace: n})
	if err != nil {
		return nil, change{}, err
	}
	ch := c.prepareInsert(p)
	ch.endsStaging = true
	return result, ch, nil
}

func (c *Catalog) applyToTable(ctx context.Context, tx *database.Tx, set *changeSet, commit tableCommit) (*tables.Result, change, error) {
	e := set.entry(commit.id)
	base, err := c.baseIn(ctx, tx, set, e)
	if err != nil {
		return nil, change{}, readErrorUnlessChanged(ctx, tx, e, err)
	}
	result, err := commit.Apply(ctx, base.Table, c.config.Now(), c.claims.UUIDSource(ctx))
	if isClientError(err) {
		err = c.rejectUnlessApplied(ctx, commit.Commit, base.Table, err)
	}
	if err != nil || !result.Changed {
		return result, change{base: e}, err
	}
	if len(result.Expired) > 0 { // excludeForeignFiles needs other tables' claims
		if err := c.claims.AwaitRecord(ctx); err != nil {
			return nil, change{}, err
		}
	}
	c.deletions.MarkIfLarge(result.Table)
	ch, err := c.prepareSwap(ctx, tx, commit.id, e, base, entry.Content{Table: result.Table})
	ch.expired = result.Expired
	return result, ch, err
}

func (c *Catalog) applyToView(ctx context.Context, tx *database.Tx, id entry.Identifier, e *database.Entry, commit *views.Commit) (*views.View, change, error) {
	base, err := c.commitBase(ctx, e)
	if err != nil {
		return nil, change{}, readErrorUnlessChanged(ctx, tx, e, err)
	}
	result, err := commit.Apply(ctx, base.View, c.config.Now(), c.claims.UUIDSource(ctx))
	if err != nil {
		return nil, change{}, err
	}
	if !result.Changed {
		return result.View, change{base: e}, nil
	}
	ch, err := c.prepareSwap(ctx, tx, id, e, base, entry.Content{View: result.View})
	return result.View, ch, err
}

// readErrorUnlessChanged returns the error for an entry whose metadata file couldn't be read. If
// the file is missing and the entry has changed since e was read, it restarts the transaction
// instead.
func readErrorUnlessChanged(ctx context.Context, tx *database.Tx, e *database.Entry, cause error) error {
	if !fault.Is(cause, fault.NotFound) {
		return cause
	}
	current, err := tx.EntryByID(ctx, e.ID)
	if err != nil {
		return err
	}
	if !entry.IsSameVersion(current, e) {
		return tx.Restart()
	}
	return missingMetadataError(ctx, e.MetadataLocation)
}

// excludeForeignFiles filters each change's expired files down to those that its table may delete.
// Call it before taking any locks.
func (c *Catalog) excludeForeignFiles(ctx context.Context, tx *database.Tx, set *changeSet) error {
	return forEach(len(set.changes), set.concurrentReads, func(i int) (err error) {
		ch := &set.changes[i]
		if len(ch.expired) > 0 {
			ch.expired, err = c.claims.FilterDeletable(ctx, &tx.Reader, claims.Deleter{EntryID: ch.base.ID, Location: ch.file.Location}, ch.expired)
		}
		return err
	})
}

// isClientError reports whether err results in a 4xx, after which clients delete the files of their
// commit.
func isClientError(err error) bool {
	response, ok := errors.AsType[*runtime.Error](responseError(err))
	return ok && response.Status < http.StatusInternalServerError
}
