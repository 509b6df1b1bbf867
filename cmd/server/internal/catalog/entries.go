package catalog

import (
	"context"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/claims"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/runtime"
)

// getEntry returns the named table or view, or a 404 if it is missing or of another kind.
func getEntry(ctx context.Context, r *database.Reader, id entry.Identifier, kind database.Kind, lock database.Lock) (*database.Entry, error) {
	e, err := r.Entry(ctx, id.Namespace, id.Name, lock)
	if err == nil && (e == nil || e.Kind != kind) {
		return nil, noSuchEntry(id, kind)
	}
	return e, err
}

// loadEntry is getEntry for a name in the namespace from the request path.
func (c *Catalog) loadEntry(ctx context.Context, name string, kind database.Kind) (entry.Identifier, *database.Entry, error) {
	id, err := c.pathIdentifier(ctx, name)
	if err != nil {
		return id, nil, err
	}
	e, err := getEntry(ctx, c.db.Read(), id, kind, database.Unlocked)
	return id, e, responseError(err)
}

// getNamespaceForNewEntry returns the namespace for a new table or view, or an error if the name is
// taken. Another request can still take the name before the entry is inserted.
func getNamespaceForNewEntry(ctx context.Context, r *database.Reader, id entry.Identifier, kind database.Kind) (*database.Namespace, error) {
	n, err := getNamespace(ctx, r, id.Namespace, database.Unlocked)
	if err != nil {
		return nil, err
	}
	existing, err := entry.Find(ctx, r, id)
	if err == nil && existing != nil {
		return nil, nameTakenError(id, kind, existing.Kind)
	}
	return n, err
}

// prepareInsert returns the change that inserts a new table or view.
func (c *Catalog) prepareInsert(p *claims.Plan) change {
	file := p.File
	e := &database.Entry{Name: p.ID.Name, Kind: file.Kind, MetadataLocation: file.MetadataLocation, UUID: file.UUID, Folders: c.claims.StoredFolders(file)}
	return change{id: p.ID, next: e, file: file, claims: p, needsWrite: !file.IsWritten}
}

// createEntry adds a table or view. It returns an error if the name is taken.
func (c *Catalog) createEntry(ctx context.Context, tx *database.Tx, p *claims.Plan) error {
	id, file := p.ID, p.File
	ch := c.prepareInsert(p)
	err := c.writeFiles(ctx, tx, []change{ch})
	if err == nil {
		err = c.claims.Lock(ctx, tx, p)
	}
	if err != nil {
		return err
	}
	inserted, err := c.storeChange(ctx, tx, ch, true)
	if err != nil || inserted {
		return err
	}
	existing, err := entry.Find(ctx, &tx.Reader, id)
	if err != nil {
		return err
	}
	if existing == nil { // dropped again in the meantime
		return nameTakenError(id, file.Kind, file.Kind)
	}
	return nameTakenError(id, file.Kind, existing.Kind)
}

// prepareSwap prepares a new version of an entry. base is the entry's current content.
func (c *Catalog) prepareSwap(ctx context.Context, tx *database.Tx, id entry.Identifier, e *database.Entry, base, next entry.Content) (change, error) {
	baseFile, err := base.File()
	if err != nil {
		return change{}, err
	}
	file, err := next.File()
	if err != nil {
		return change{}, err
	}
	ch := change{base: e, file: file, next: &database.Entry{ID: e.ID, Kind: e.Kind, Version: e.Version + 1, MetadataLocation: file.MetadataLocation}}
	ch.needsWrite = true
	if claims.HasSameFolders(baseFile, file) {
		err = c.claims.CheckLocation(file.Location)
	} else {
		ch.claims, err = c.claims.Plan(ctx, &tx.Reader, claims.Request{ID: id, File: file, Base: e, BaseFile: &baseFile})
		ch.next.Folders = c.claims.StoredFolders(file)
	}
	return ch, err
}

// dropEntry removes the table or view in the request path from the catalog. It first calls before
// in the same transaction, while the entry is still unlocked.
func (c *Catalog) dropEntry(
	ctx context.Context, name string, kind database.Kind, purges bool, before func(tx *database.Tx, e *database.Entry) error,
) (entry.Identifier, error) {
	id, err := c.pathIdentifier(ctx, name)
	if err != nil {
		return id, err
	}
	if err := c.claims.AwaitCheck(ctx, id, kind); err != nil {
		return id, responseError(err)
	}
	return id, c.inTransaction(ctx, func(tx *database.Tx) error {
		if err := tx.AwaitTurn(ctx, id.Namespace, id.Name); err != nil {
			return err
		}
		e, err := getEntry(ctx, &tx.Reader, id, kind, database.Unlocked)
		if err != nil {
			return err
		}
		if err := before(tx, e); err != nil {
			return err
		}
		set := changeSet{ids: []entry.Identifier{id}, read: []*database.Entry{e}}
		if err := set.verify(ctx, tx, set.lockEntries); err != nil {
			return err
		}
		c.cache.remove(e)
		if err := c.claims.KeepDropped(ctx, tx, id, e, purges); err != nil {
			return err
		}
		return tx.Delete(ctx, e)
	})
}

// rename changes the name and namespace of a table or view, leaving its metadata and location as
// they are.
func (c *Catalog) rename(ctx context.Context, kind database.Kind) error {
	body, err := parseBody("rename request", runtime.RawBody(ctx))
	if err != nil {
		return responseError(err)
	}
	from, to, err := parseRenameNames(body)
	if err != nil {
		return responseError(err)
	}
	return c.inTransaction(ctx, func(tx *database.Tx) error {
		if err := tx.AwaitTurn(ctx, from.Namespace, from.Name); err != nil {
			return err
		}
		p, err := c.claims.PlanRename(ctx, &tx.Reader, from, to)
		if err == nil {
			err = c.claims.Lock(ctx, tx, p)
		}
		if err != nil {
			return err
		}
		if kind == database.View { // the reference implementation reports a missing namespace first
			if _, err := getNamespace(ctx, &tx.Reader, to.Namespace, database.Exclusive); err != nil {
				return err
			}
		}
		e, err := getEntry(ctx, &tx.Reader, from, kind, database.Exclusive)
		if err != nil {
			return err
		}
		if p != nil {
			if !entry.IsSameVersion(p.Base, e) {
				return tx.Restart()
			}
			if err := c.claims.EndReplaced(ctx, tx, p); err != nil {
				return err
			}
		}
		// While the namespace is locked, no other request can take the new name.
		n, err := getNamespace(ctx, &tx.Reader, to.Namespace, database.Exclusive)
		if err != nil {
			return err
		}
		existing, err := entry.Find(ctx, &tx.Reader, to)
		switch {
		case err != nil:
			return err
		case existing == nil:
			return tx.Rename(ctx, e, n, to.Name)
		case existing.ID == e.ID:
			return nil
		}
		return alreadyExists("Cannot rename %s to %s. %s already exists", from, to, kindTitle(existing.Kind))
	})
}

// lockNamespace takes a shared lock on the namespace of a new table or view. A generated location
// skips the claims lock and relies on the namespace's claim to keep others out, so in that case
// lockNamespace restarts the transaction if the namespace's location has changed.
func lockNamespace(ctx context.Context, tx *database.Tx, p *claims.Plan) (*database.Namespace, error) {
	n, err := getNamespace(ctx, &tx.Reader, p.ID.Namespace, database.Shared)
	if err == nil && p.IsRandom && claims.NamespaceLocation(n) != claims.NamespaceLocation(p.Namespace) {
		return nil, tx.Restart()
	}
	return n, err
}
