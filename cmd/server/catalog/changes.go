package catalog

import (
	"cmp"
	"context"
	"slices"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/claims"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/entry"
	"github.com/onceberg/onceberg/internal/database/sqltx"
)

// A request changes tables and views in two steps, so that it holds no connection and no lock while it waits for storage.
// First it reads the entries and prepares its changes, which includes all files. Then it stores them in a short
// transaction. If an entry has changed in between, the request starts again.

const (
	// maxLostRuns is the number of new starts after which a request locks its entries before it prepares the changes.
	// Otherwise it would never win against a busy writer on another node, whose own commits take less time.
	maxLostRuns = 2
	// concurrentEntries is the number of connections with which a request reads its entries.
	concurrentEntries = 4
)

// changeEntries reads the entries with some names, calls prepare, and stores the changes that it adds to the set.
func (c *Catalog) changeEntries(ctx context.Context, ids []entry.Identifier, prepare func(*database.Tx, *changeSet) error) error {
	ids = slices.SortedFunc(slices.Values(ids), entry.CompareIdentifiers)
	ids = slices.CompactFunc(ids, func(a, b entry.Identifier) bool { return entry.CompareIdentifiers(a, b) == 0 })
	lostRuns := 0
	concurrentReads := concurrentEntries
	if outer := sqltx.From(ctx); outer != nil { // the guard starts the whole handler again
		lostRuns = outer.StaleRuns()
		if outer.HasChanges() {
			concurrentReads = 1
		}
	}
	return c.inTransaction(ctx, func(tx *database.Tx) (err error) {
		defer func() { lostRuns++ }()
		for _, id := range ids {
			if err := tx.AwaitTurn(ctx, id.Namespace, id.Name); err != nil {
				return err
			}
		}
		set := &changeSet{ids: ids, concurrentReads: concurrentReads}
		set.read, err = set.readEntries(ctx, tx, database.Unlocked)
		createsEntry := slices.Contains(set.read, nil) // a creation may wait for a purge, so it must hold no lock
		if err == nil && lostRuns >= maxLostRuns && !createsEntry {
			set.read, err = set.readEntries(ctx, tx, database.Exclusive)
		}
		if err != nil {
			return err
		}
		if err = prepare(tx, set); err == nil {
			return c.storeChanges(ctx, tx, set)
		}
		if len(ids) > 1 { // the reads may have seen a part of a concurrent transaction, even of this one
			return cmp.Or(set.verify(ctx, tx, database.Unlocked), err)
		}
		return err
	})
}

// changeEntry is changeEntries for one name. The entry is nil if it does not exist.
func (c *Catalog) changeEntry(ctx context.Context, id entry.Identifier, prepare func(*database.Tx, *database.Entry) (change, error)) error {
	return c.changeEntries(ctx, []entry.Identifier{id}, func(tx *database.Tx, set *changeSet) error {
		ch, err := prepare(tx, set.entry(id))
		set.add(id, ch)
		return err
	})
}

func (c *Catalog) storeChanges(ctx context.Context, tx *database.Tx, set *changeSet) error {
	if err := c.writeFiles(ctx, tx, set.changes); err != nil {
		return err
	}
	if err := c.keepForeignFiles(ctx, tx, set); err != nil {
		return err
	}
	if set.onlySwaps() {
		return c.swapAtCommit(ctx, tx, set.changes)
	}
	plans := make([]*claims.Plan, len(set.changes))
	for i, ch := range set.changes {
		plans[i] = ch.claims
	}
	if err := c.claims.Lock(ctx, tx, plans...); err != nil {
		return err
	}
	isSingle := len(set.changes) == 1 && set.changes[0].next != nil // its own statement notices a conflict
	if !isSingle {
		if err := set.verify(ctx, tx, database.Exclusive); err != nil {
			return err
		}
	}
	for _, ch := range set.changes {
		stored, err := c.storeChange(ctx, tx, ch)
		if err != nil {
			return err
		}
		if !stored {
			return tx.Restart()
		}
	}
	return nil
}

// swapAtCommit stores ordinary commits. The time for which it locks their entries does not depend on their number.
func (c *Catalog) swapAtCommit(ctx context.Context, tx *database.Tx, changes []change) error {
	slices.SortFunc(changes, func(a, b change) int { return entry.CompareIdentifiers(a.id, b.id) })
	for _, ch := range changes {
		if err := c.scheduleDeletions(ctx, tx, ch.expired); err != nil {
			return err
		}
		swapped, err := tx.SwapAtCommit(ctx, ch.base, ch.file.MetadataLocation, ch.file.UUID)
		if err != nil {
			return err
		}
		if !swapped {
			return tx.Restart()
		}
		c.cacheWritten(ctx, ch.next, ch.file.Content)
	}
	return nil
}

// storeChange writes a change to the database. It returns false if another request has changed the entry or taken its name.
func (c *Catalog) storeChange(ctx context.Context, tx *database.Tx, ch change) (stored bool, err error) {
	switch {
	case ch.next == nil: // the request may repeat a commit that is not durable yet
		return true, tx.Confirm(ctx, ch.base)
	case ch.base == nil:
		stored, err = insertEntry(ctx, tx, ch)
	default:
		stored, err = c.swapEntry(ctx, tx, ch)
	}
	if stored && err == nil && ch.claims != nil {
		err = c.claims.Store(ctx, tx, ch.claims, ch.next)
	}
	if stored && !ch.file.IsWritten {
		c.cacheWritten(ctx, ch.next, ch.file.Content)
	}
	return stored, err
}

func insertEntry(ctx context.Context, tx *database.Tx, ch change) (bool, error) {
	locked, err := lockNamespace(ctx, tx, ch.claims)
	if err != nil {
		return false, err
	}
	ch.next.NamespaceID = locked.ID
	return tx.Insert(ctx, ch.next)
}

func (c *Catalog) swapEntry(ctx context.Context, tx *database.Tx, ch change) (bool, error) {
	ch.next.ID, ch.next.Version = ch.base.ID, ch.base.Version+1 // an earlier change may have created the entry
	if swapped, err := tx.Swap(ctx, ch.base, ch.file.MetadataLocation, ch.file.UUID); !swapped {
		return false, err
	}
	if ch.claims != nil {
		if err := c.claims.ReplaceStoredFolders(ctx, tx, ch.base, ch.next); err != nil {
			return false, err
		}
	}
	return true, c.scheduleDeletions(ctx, tx, ch.expired)
}
