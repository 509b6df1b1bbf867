package catalog

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/entry"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/history"
	"github.com/onceberg/onceberg/internal/metadata/tables"
	"github.com/onceberg/onceberg/internal/work"
)

// commitTransaction commits changes to several tables atomically.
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
	ids := make([]entry.Identifier, len(commits))
	for i, commit := range commits {
		ids[i] = commit.id
	}
	return c.changeEntries(ctx, ids, func(tx *database.Tx, set *changeSet) error { return c.prepareCommits(ctx, tx, set, commits) })
}

// prepareCommits applies a transaction's commits in order. If any one of them was applied before,
// the whole transaction was. If some of its updates are then no longer in effect, the error has
// kind fault.StateUnknown, because a 4xx would make clients delete files that the tables use.
func (c *Catalog) prepareCommits(ctx context.Context, tx *database.Tx, set *changeSet, commits []tableCommit) error {
	stateUnknown := func(cause error) error {
		return fault.Wrap(cause, fault.StateUnknown,
			"This transaction was already applied, but some of its updates are no longer in effect")
	}
	if err := c.readBases(ctx, tx, set); err != nil {
		return err
	}
	repeated, changed := false, false
	for i, commit := range commits {
		result, ch, err := c.prepareCommit(ctx, tx, set, commit)
		if isClientError(err) {
			found, failed := c.anyApplied(ctx, tx, set, commits[i+1:])
			if failed != nil {
				return failed
			}
			if repeated || found {
				// Keep only the text: a wrapped 4xx would become the response.
				return stateUnknown(errors.New(err.Error()))
			}
		}
		if err != nil {
			return err
		}
		set.add(commit.id, ch)
		repeated, changed = repeated || result.Repeated, changed || result.Changed
	}
	if repeated && changed {
		return stateUnknown(nil)
	}
	return nil
}

// anyApplied reports whether any of the commits that follow a rejected one was applied before. If
// the tables' history is inconclusive, the error has kind fault.StateUnknown.
func (c *Catalog) anyApplied(ctx context.Context, tx *database.Tx, set *changeSet, rest []tableCommit) (bool, error) {
	var inconclusive error
	for _, commit := range rest {
		stored, err := c.storedTable(ctx, tx, set, commit.id)
		if err != nil {
			return false, err
		}
		if stored == nil {
			continue
		}
		err = c.ruleOut(ctx, commit.Commit, stored)
		if errors.Is(err, history.ErrApplied) {
			return true, nil
		}
		inconclusive = cmp.Or(inconclusive, err)
	}
	if inconclusive == nil {
		return false, nil
	}
	return false, fault.Wrap(inconclusive, fault.StateUnknown, "Cannot read the table's history to determine whether this commit was already applied")
}

// storedTable returns a table as it was before the transaction, or nil if it didn't exist.
func (c *Catalog) storedTable(ctx context.Context, tx *database.Tx, set *changeSet, id entry.Identifier) (*tables.Table, error) {
	e := set.stored(id)
	if e == nil || e.Kind != database.Table {
		return nil, nil
	}
	base, err := c.baseIn(ctx, tx, set, e)
	if err != nil {
		return nil, readErrorUnlessChanged(ctx, tx, e, err)
	}
	return base.Table, nil
}

// readBases reads the metadata of all existing tables in parallel, for baseIn.
func (c *Catalog) readBases(ctx context.Context, tx *database.Tx, set *changeSet) error {
	set.bases = make([]entry.Content, len(set.read))
	failures := make([]error, len(set.read))
	err := forEach(len(set.read), concurrentFiles, func(i int) error {
		e := set.read[i]
		if e != nil && e.Kind == database.Table {
			set.bases[i], failures[i] = c.commitBase(work.WithCommit(ctx, e.ID), e)
		}
		return failures[i]
	})
	for i, failure := range failures {
		if failure != nil {
			return readErrorUnlessChanged(ctx, tx, set.read[i], failure)
		}
	}
	return err
}

// baseIn is like commitBase, but reuses the metadata that readBases loaded.
func (c *Catalog) baseIn(ctx context.Context, tx *database.Tx, set *changeSet, e *database.Entry) (entry.Content, error) {
	i := slices.Index(set.read, e)
	if i >= 0 && set.bases != nil {
		return set.bases[i], nil
	}
	// If the transaction changes a table twice, the second change reads the file that the first one
	// produced.
	if err := c.writeFiles(ctx, tx, set.changes); err != nil {
		return entry.Content{}, err
	}
	return c.commitBase(ctx, e)
}
