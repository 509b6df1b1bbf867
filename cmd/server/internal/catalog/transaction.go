package catalog

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/commitcheck"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/history"
	"github.com/onceberg/onceberg/internal/metadata/tables"
	"github.com/onceberg/onceberg/internal/metadata/work"
	"github.com/onceberg/onceberg/runtime"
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
				return c.prepareRepeat(ctx, set, errors.New(err.Error()))
			}
		}
		if err != nil {
			return err
		}
		set.add(commit.id, ch)
		repeated, changed = repeated || result.Repeated, changed || result.Changed
	}
	if repeated && changed {
		return c.prepareRepeat(ctx, set, nil)
	}
	return nil
}

// prepareRepeat turns an applied transaction into a no-op if all of its updates are in effect. A
// change without a snapshot, such as a new column, fails its own requirements the second time.
func (c *Catalog) prepareRepeat(ctx context.Context, set *changeSet, cause error) error {
	inEffect, err := isInEffect(runtime.RawBody(ctx), set)
	// If baseIn has written a file, only a rollback deletes it.
	hasWritten := slices.ContainsFunc(set.changes, func(ch change) bool { return ch.next != nil && !ch.needsWrite })
	if !inEffect || hasWritten {
		return fault.Wrap(cmp.Or(err, cause), fault.StateUnknown,
			"This transaction was already applied, but some of its updates are no longer in effect")
	}
	set.changes = nil
	for i, id := range set.ids {
		set.add(id, change{base: set.read[i]})
	}
	return nil
}

// isInEffect reports whether the tables that readBases loaded reflect every update in a transaction.
func isInEffect(transaction []byte, set *changeSet) (bool, error) {
	request, err := commitcheck.ParseTransaction(transaction)
	if err != nil {
		return false, err
	}
	found, err := request.Resolve(func(ch commitcheck.Change) ([]byte, error) {
		id := entry.Identifier{Namespace: ch.Namespace, Name: ch.Name}
		i, ok := slices.BinarySearchFunc(set.ids, id, entry.CompareIdentifiers)
		if !ok || set.bases[i].Table == nil {
			return nil, nil
		}
		return set.bases[i].Table.Metadata, nil
	})
	return found.InEffect, err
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
