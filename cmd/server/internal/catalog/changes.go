package catalog

import (
	"cmp"
	"context"
	"slices"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/claims"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/internal/database/sqltx"
)

// Tables and views are changed optimistically, so that a request holds no connection or lock while
// it waits for storage. It first reads the entries and prepares its changes, including all file
// I/O, and then stores them in a short transaction. If an entry changed in between, the request
// starts over.

const (
	// maxOptimisticRuns is the number of restarts after which a request locks its entries before
	// preparing its changes. Otherwise a busy writer with faster commits on another node could
	// starve it.
	maxOptimisticRuns = 2
	// concurrentEntries is the number of connections that a request uses to read its entries.
	concurrentEntries = 4
)

// changeEntries reads the entries named by ids, calls prepare, and stores the changes that prepare
// adds to the set.
func (c *Catalog) changeEntries(ctx context.Context, ids []entry.Identifier, prepare func(*database.Tx, *changeSet) error) error {
	ids = slices.SortedFunc(slices.Values(ids), entry.CompareIdentifiers)
	ids = slices.CompactFunc(ids, func(a, b entry.Identifier) bool { return entry.CompareIdentifiers(a, b) == 0 })
	staleRuns := 0
	concurrentReads := concurrentEntries
	if outer := sqltx.From(ctx); outer != nil { // the guard reruns the whole handler
		staleRuns = outer.StaleRuns()
		if outer.HasChanges() {
			concurrentReads = 1
		}
	}
	return c.inTransaction(ctx, func(tx *database.Tx) (err error) {
		defer func() { staleRuns++ }()
		for _, id := range ids {
			if err := tx.AwaitTurn(ctx, id.Namespace, id.Name); err != nil {
				return err
			}
		}
		set := &changeSet{ids: ids, concurrentReads: concurrentReads}
		set.read, err = set.readEntries(ctx, tx)
		if err == nil && staleRuns >= maxOptimisticRuns {
			set.read, err = set.lockEntries(ctx, tx)
		}
		if err != nil {
			return err
		}
		if err = prepare(tx, set); err == nil {
			return c.storeChanges(ctx, tx, set)
		}
		// The reads aren't atomic, so the error may come from seeing part of a concurrent
		// transaction, possibly another attempt of this one.
		if len(ids) > 1 {
			return cmp.Or(set.verify(ctx, tx, set.readEntries), err)
		}
		return err
	})
}

// changeEntry is changeEntries for a single name. prepare receives nil if there is no such entry.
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
	if err := c.excludeForeignFiles(ctx, tx, set); err != nil {
		return err
	}
	plans := make([]*claims.Plan, len(set.changes))
	for i, ch := range set.changes {
		plans[i] = ch.claims
	}
	if err := c.claims.Lock(ctx, tx, plans...); err != nil {
		return err
	}
	// A single write needs no lock, because its own statement detects a conflict.
	isSingle := len(set.changes) == 1 && set.changes[0].next != nil
	remaining := set.changes
	if !isSingle {
		err := set.verify(ctx, tx, set.lockEntries)
		if err == nil {
			remaining, err = c.swapBatch(ctx, tx, set)
		}
		if err != nil {
			return err
		}
	}
	for _, ch := range remaining {
		stored, err := c.storeChange(ctx, tx, ch, isSingle)
		if err != nil {
			return err
		}
		if !stored {
			return tx.Restart()
		}
	}
	return nil
}

// swapBatch stores all plain swaps in one statement and returns the other changes. The entries must
// be locked.
func (c *Catalog) swapBatch(ctx context.Context, tx *database.Tx, set *changeSet) (remaining []change, _ error) {
	if len(set.changes) > len(set.ids) { // several changes to one entry must stay in order
		return set.changes, nil
	}
	var swapped []*database.Entry
	for _, ch := range set.changes {
		if !ch.isPlainSwap() {
			remaining = append(remaining, ch)
			continue
		}
		if err := c.deletions.ScheduleOldFiles(ctx, tx, ch.file.Content.Table, ch.expired); err != nil {
			return nil, err
		}
		ch.next.UUID = ch.file.UUID
		swapped = append(swapped, ch.next)
		c.cacheWritten(ctx, ch.next, ch.file.Content)
	}
	return remaining, entry.SwapAll(ctx, tx, swapped)
}

// storeChange writes ch to the database. It returns false if another request changed the entry or
// took its name.
func (c *Catalog) storeChange(ctx context.Context, tx *database.Tx, ch change, isSingle bool) (stored bool, err error) {
	switch {
	case ch.next == nil: // the request may repeat a commit that isn't durable yet
		return true, tx.Confirm(ctx, ch.base)
	case ch.base == nil:
		stored, err = insertEntry(ctx, tx, ch)
	default:
		stored, err = c.swapEntry(ctx, tx, ch, isSingle)
	}
	if stored && err == nil && ch.claims != nil {
		err = c.claims.Store(ctx, tx, ch.claims, ch.next)
	}
	if stored && err == nil && ch.endsStaging {
		err = removeStaged(ctx, tx, ch.claims.Namespace, ch.id.Name, c.config.Now())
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

func (c *Catalog) swapEntry(ctx context.Context, tx *database.Tx, ch change, isSingle bool) (bool, error) {
	// Copy the ID only now, because an earlier change may have created the entry.
	ch.next.ID, ch.next.Version = ch.base.ID, ch.base.Version+1
	if isSingle && ch.claims == nil && len(ch.expired) == 0 {
		return tx.SwapAtCommit(ctx, ch.base, ch.file.MetadataLocation, ch.file.UUID)
	}
	if swapped, err := tx.Swap(ctx, ch.base, ch.file.MetadataLocation, ch.file.UUID); !swapped {
		return false, err
	}
	if ch.claims != nil {
		if err := c.claims.ReplaceStoredFolders(ctx, tx, ch.base, ch.next); err != nil {
			return false, err
		}
	}
	return true, c.deletions.ScheduleOldFiles(ctx, tx, ch.file.Content.Table, ch.expired)
}
