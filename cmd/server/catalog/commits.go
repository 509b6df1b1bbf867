package catalog

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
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
	err = c.inTransaction(ctx, func(tx *database.Tx) error {
		result, err = c.commitTable(ctx, tx, commit)
		return err
	})
	if err != nil {
		return nil, err
	}
	summarizeTableForReplay(ctx, commit.id, result.Table, false)
	return commitResult(ctx, result.Table), nil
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
	err = c.inTransaction(ctx, func(tx *database.Tx) error {
		return retryOnConflict(ctx, tx, id, func(e *database.Entry) (done bool, err error) {
			if e == nil || e.Kind != database.View {
				return false, noSuchEntry(id, database.View)
			}
			view, done, err = c.applyToView(ctx, tx, e, commit)
			return done, err
		})
	})
	if err != nil {
		return nil, err
	}
	summarizeViewForReplay(ctx, id, view)
	return viewResult(view), nil
}

// maxAttempts is the maximum number of attempts to apply a commit. The second attempt locks
// the entry, so more attempts are only needed if the name is dropped and created again.
const maxAttempts = 4

// retryOnConflict calls apply with the current entry until apply returns true or an error.
// The entry is nil if it does not exist. The first attempt does not lock the entry, so that
// other requests need not wait while it reads and writes metadata files.
func retryOnConflict(ctx context.Context, tx *database.Tx, id identifier, apply func(*database.Entry) (done bool, err error)) error {
	lock := database.Unlocked
	for range maxAttempts {
		e, err := tx.Entry(ctx, id.namespace, id.name, lock)
		if err != nil {
			return err
		}
		if done, err := apply(e); done || err != nil {
			return err
		}
		lock = database.Exclusive
	}
	return fault.New(fault.CommitFailed, "Commit failed: %s changes too often", id)
}

// commitTable applies a commit to the current version of a table.
func (c *Catalog) commitTable(ctx context.Context, tx *database.Tx, commit tableCommit) (*tables.Result, error) {
	var result *tables.Result
	err := retryOnConflict(ctx, tx, commit.id, func(e *database.Entry) (done bool, err error) {
		switch {
		case e != nil && e.Kind == database.Table:
			result, done, err = c.applyToTable(ctx, tx, e, commit.Commit)
		case !commit.Creates():
			err = noSuchEntry(commit.id, database.Table)
		case e != nil:
			err = nameTakenError(commit.id, database.Table, e.Kind)
		default:
			result, done, err = c.createTableFromCommit(ctx, tx, commit)
		}
		return done, err
	})
	return result, err
}

// createTableFromCommit creates the table that a commit describes. It returns false if another
// request has taken the name meanwhile.
func (c *Catalog) createTableFromCommit(ctx context.Context, tx *database.Tx, commit tableCommit) (_ *tables.Result, created bool, _ error) {
	n, err := getNamespace(ctx, &tx.Reader, commit.id.namespace, database.Unlocked)
	if err != nil {
		return nil, false, err
	}
	result, err := commit.Apply(ctx, nil, c.config.Now(), uuid.NewString)
	if err != nil {
		return nil, false, err
	}
	file, err := tableMetadataFile(result.Table)
	if err != nil {
		return nil, false, err
	}
	inserted, err := c.insertEntry(ctx, tx, commit.id, n, file)
	if err == nil && !inserted {
		c.deleteUnusedFile(ctx, file.metadataLocation)
	}
	return result, inserted, err
}

// applyToTable applies a commit to a table. It returns false if the table has changed since
// e was read.
func (c *Catalog) applyToTable(ctx context.Context, tx *database.Tx, e *database.Entry, commit *tables.Commit) (_ *tables.Result, done bool, _ error) {
	base, err := c.baseOfCommit(ctx, e)
	if err != nil {
		return nil, false, readErrorUnlessChanged(ctx, tx, e, err)
	}
	result, err := commit.Apply(ctx, base.table, c.config.Now(), uuid.NewString)
	if isClientError(err) {
		err = c.refusalUnlessApplied(ctx, commit, base.table, err)
	}
	if err != nil || !result.Changed {
		return result, true, err
	}
	next, err := tableMetadataFile(result.Table)
	if err != nil {
		return nil, false, err
	}
	swapped, err := c.writeAndSwap(ctx, tx, e, next, result.Moved)
	if err != nil || !swapped {
		return nil, false, err
	}
	return result, true, c.scheduleDeletions(ctx, tx, e, next.location, result.Expired)
}

// applyToView applies a commit to a view. It returns false if the view has changed since e
// was read.
func (c *Catalog) applyToView(ctx context.Context, tx *database.Tx, e *database.Entry, commit *views.Commit) (_ *views.View, done bool, _ error) {
	base, err := c.baseOfCommit(ctx, e)
	if err != nil {
		return nil, false, readErrorUnlessChanged(ctx, tx, e, err)
	}
	before, err := viewMetadataFile(base.view)
	if err != nil {
		return nil, false, err
	}
	result, err := commit.Apply(ctx, base.view, c.config.Now(), uuid.NewString)
	if err != nil {
		return nil, false, err
	}
	if !result.Changed {
		return result.View, true, nil
	}
	next, err := viewMetadataFile(result.View)
	if err != nil {
		return nil, false, err
	}
	swapped, err := c.writeAndSwap(ctx, tx, e, next, before.location != next.location)
	return result.View, swapped, err
}

// readErrorUnlessChanged returns the error for an entry whose metadata file cannot be read. If
// the entry has changed since e was read, it returns nil, and the caller reads the entry again.
func readErrorUnlessChanged(ctx context.Context, tx *database.Tx, e *database.Entry, cause error) error {
	if !fault.Is(cause, fault.NotFound) {
		return cause
	}
	current, err := tx.EntryByID(ctx, e.ID)
	if err != nil || current == nil || current.Version != e.Version {
		return err
	}
	return missingMetadataError(ctx, e.MetadataLocation)
}

// scheduleDeletions schedules the deletion of metadata files that a table does not need any more.
func (c *Catalog) scheduleDeletions(ctx context.Context, tx *database.Tx, e *database.Entry, location string, expired []string) error {
	if len(expired) == 0 {
		return nil
	}
	expired, err := c.filterDeletable(ctx, &tx.Reader, e.ID, location, expired)
	if err != nil {
		return err
	}
	for _, file := range expired {
		if err := tx.ScheduleDeletion(ctx, database.DeleteFile, file, c.config.Now()); err != nil {
			return err
		}
	}
	return nil
}

// commitTransaction commits all changes to several tables in a single transaction. It first
// locks the tables in the order of their names, so that concurrent transactions do not
// deadlock.
func (c *Catalog) commitTransaction(ctx context.Context, _ generated.CommitTransactionInput) error {
	commits, err := c.parseRequestCommits(ctx, "commitTransaction")
	if err != nil {
		return responseError(err)
	}
	updates := 0
	for _, commit := range commits {
		updates += commit.Updates()
	}
	if limit := c.config.Limits.Updates; updates > limit {
		return badRequest("Request has %d updates; at most %d are allowed", updates, limit)
	}
	if err := c.checkTypeDepth(ctx); err != nil {
		return err
	}
	sorted := slices.SortedFunc(slices.Values(commits), func(a, b tableCommit) int {
		return slices.Compare([]string{database.EncodeNamespace(a.id.namespace), a.id.name}, []string{database.EncodeNamespace(b.id.namespace), b.id.name})
	})
	return c.inTransaction(ctx, func(tx *database.Tx) error {
		for _, commit := range sorted {
			if _, err := tx.Entry(ctx, commit.id.namespace, commit.id.name, database.Exclusive); err != nil {
				return err
			}
		}
		return c.commitAll(ctx, tx, commits)
	})
}

// commitAll applies the commits of a transaction in their order. If one of them was applied
// before, the whole transaction was applied before. If some of its updates are no longer in
// effect, the error has the kind fault.StateUnknown, because after a 4xx, clients would delete
// files that the tables use.
func (c *Catalog) commitAll(ctx context.Context, tx *database.Tx, commits []tableCommit) error {
	stateUnknown := func(cause error) error {
		return fault.Wrap(cause, fault.StateUnknown,
			"This transaction was applied before, but not all of its updates are in effect")
	}
	repeated, changed := false, false
	for i, commit := range commits {
		result, err := c.commitTable(ctx, tx, commit)
		if isClientError(err) {
			found, failed := c.anyApplied(ctx, &tx.Reader, commits[i+1:])
			if failed != nil {
				return failed
			}
			if repeated || found {
				return stateUnknown(err)
			}
		}
		if err != nil {
			return err
		}
		repeated, changed = repeated || result.Repeated, changed || result.Changed
	}
	if repeated && changed {
		return stateUnknown(nil)
	}
	return nil
}

// isClientError reports whether the client gets a 4xx for an error. The client then deletes the
// files of its commit.
func isClientError(err error) bool {
	var response *runtime.Error
	return errors.As(responseError(err), &response) && response.Status < http.StatusInternalServerError
}
