package catalog

import (
	"cmp"
	"context"
	"slices"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/claims"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/entry"
)

// A request changes tables and views in two steps, so that it holds no connection and no lock while it waits for storage.
// First it reads the entries and prepares its changes, which includes all files. Then it stores them in a short
// transaction. If an entry has changed in between, the request starts again.

// change is a prepared change of a table or view. Its metadata file exists.
type change struct {
	id entry.Identifier
	// base is the entry before the change, or nil for a new entry.
	base *database.Entry
	// next is the entry after the change, or nil if it stays as it is.
	next *database.Entry
	file entry.File
	// claims is nil if the folders stay the same.
	claims *claims.Plan
	// expired has the metadata files that the table does not need any more.
	expired []string
}

// changeSet has the changes of a request, and the entries on which they depend.
type changeSet struct {
	ids     []entry.Identifier // sorted, so that concurrent requests do not deadlock
	read    []*database.Entry  // for each ID; nil if the name is free
	changes []change
}

// entry returns an entry as it will be after the changes so far.
func (s *changeSet) entry(id entry.Identifier) *database.Entry {
	for _, ch := range slices.Backward(s.changes) {
		if ch.next != nil && entry.CompareIdentifiers(ch.id, id) == 0 {
			return ch.next
		}
	}
	i, _ := slices.BinarySearchFunc(s.ids, id, entry.CompareIdentifiers)
	return s.read[i]
}

// verify restarts the transaction if an entry has changed since it was read.
func (s *changeSet) verify(ctx context.Context, tx *database.Tx, lock database.Lock) error {
	for i, id := range s.ids {
		e, err := tx.Entry(ctx, id.Namespace, id.Name, lock)
		if err != nil {
			return err
		}
		if !entry.IsSameVersion(e, s.read[i]) {
			return tx.Restart()
		}
	}
	return nil
}

// changeEntries reads the entries with some names, calls prepare, and stores the changes that it adds to the set.
func (c *Catalog) changeEntries(ctx context.Context, ids []entry.Identifier, prepare func(*database.Tx, *changeSet) error) error {
	ids = slices.SortedFunc(slices.Values(ids), entry.CompareIdentifiers)
	ids = slices.CompactFunc(ids, func(a, b entry.Identifier) bool { return entry.CompareIdentifiers(a, b) == 0 })
	return c.inTransaction(ctx, func(tx *database.Tx) (err error) {
		for _, id := range ids {
			if err := tx.AwaitTurn(ctx, id.Namespace, id.Name); err != nil {
				return err
			}
		}
		set := &changeSet{ids: ids, read: make([]*database.Entry, len(ids))}
		for i, id := range ids {
			if set.read[i], err = entry.Find(ctx, &tx.Reader, id); err != nil {
				return err
			}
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
		ch.id = id
		set.changes = []change{ch}
		return err
	})
}

func (c *Catalog) storeChanges(ctx context.Context, tx *database.Tx, set *changeSet) error {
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

// storeChange writes a change to the database. It returns false if another request has changed the entry or taken its name.
func (c *Catalog) storeChange(ctx context.Context, tx *database.Tx, ch change, isSingle bool) (stored bool, err error) {
	switch {
	case ch.next == nil: // the request may repeat a commit that is not durable yet
		return true, tx.Confirm(ctx, ch.base)
	case ch.base == nil:
		stored, err = insertEntry(ctx, tx, ch)
	default:
		stored, err = c.swapEntry(ctx, tx, ch, isSingle)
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

func (c *Catalog) swapEntry(ctx context.Context, tx *database.Tx, ch change, isSingle bool) (bool, error) {
	ch.next.ID, ch.next.Version = ch.base.ID, ch.base.Version+1 // an earlier change may have created the entry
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
	return true, c.scheduleDeletions(ctx, tx, ch.base, ch.file.Location, ch.expired)
}
