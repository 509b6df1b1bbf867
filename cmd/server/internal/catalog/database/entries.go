package database

import (
	"context"
	"strings"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
	"github.com/onceberg/onceberg/internal/database/sqlpool"
)

// Kind is the kind of an entry.
type Kind string

// The kinds of entries.
const (
	Table Kind = "table"
	View  Kind = "view"
)

// Entry is a table or a view.
type Entry struct {
	bun.BaseModel `bun:"table:iceberg_tables,alias:e"`

	// ID never changes.
	ID          string `bun:"id,pk"`
	NamespaceID string `bun:"namespace_id"`
	Name        string `bun:"name"`
	Kind        Kind   `bun:"kind"`
	// MetadataLocation is the location of the current metadata file.
	MetadataLocation string `bun:"metadata_location"`
	// UUID is the UUID in the metadata.
	UUID string `bun:"uuid"`
	// Version increases when MetadataLocation changes.
	Version int64 `bun:"version"`
	// Folders is written by Insert and ReplaceFolders. Reads leave it empty.
	Folders Folders `bun:"-"`
}

// Entry returns a table or view, or nil if it does not exist.
func (r *Reader) Entry(ctx context.Context, namespace []string, name string, lock Lock) (*Entry, error) {
	if lock == Unlocked && r.writer == nil {
		return r.readEntry(ctx, namespace, name)
	}
	return r.findEntry(ctx, lock, "namespace_id = (SELECT n.id FROM iceberg_namespaces AS n WHERE n.name = ?) AND name = ?",
		EncodeNamespace(namespace), name)
}

// readEntry uses a prepared statement, because it is the catalog's most frequent query.
func (r *Reader) readEntry(ctx context.Context, namespace []string, name string) (*Entry, error) {
	query := sqlpool.Statement{
		Text: `SELECT id, namespace_id, name, kind, metadata_location, uuid, version FROM iceberg_tables
			WHERE namespace_id = (SELECT n.id FROM iceberg_namespaces AS n WHERE n.name = ?namespace) AND name = ?name`,
		Args: sqlpool.Args{"namespace": EncodeNamespace(namespace), "name": name},
	}
	e := new(Entry)
	found, err := r.pool.QueryRow(ctx, r.pool.Reader(), query, &e.ID, &e.NamespaceID, &e.Name, &e.Kind, &e.MetadataLocation, &e.UUID, &e.Version)
	if err != nil {
		return nil, r.WrapError("read entry", err)
	}
	if !found {
		return nil, nil
	}
	return e, nil
}

// EntryByID returns a table or view by its ID, or nil if it does not exist.
func (r *Reader) EntryByID(ctx context.Context, id string) (*Entry, error) {
	return r.findEntry(ctx, Unlocked, "id = ?", id)
}

// LockEntry is EntryByID with an Exclusive lock.
func (tx *Tx) LockEntry(ctx context.Context, id string) (*Entry, error) {
	return tx.findEntry(ctx, Exclusive, "id = ?", id)
}

func (r *Reader) findEntry(ctx context.Context, lock Lock, where string, args ...any) (*Entry, error) {
	e := new(Entry)
	found, err := r.find(ctx, e, lock, where, args...)
	if err != nil {
		return nil, r.WrapError("read entry", err)
	}
	if !found {
		return nil, nil
	}
	return e, nil
}

// IsMetadataUsed reports whether any table or view has the given UUID or metadata location. Two
// tables can share both if one was registered from the other's metadata file.
func (r *Reader) IsMetadataUsed(ctx context.Context, uuid, metadataLocation string) (bool, error) {
	exists, err := r.db.NewSelect().Model((*Entry)(nil)).
		Where("uuid = ? AND uuid <> '' OR metadata_location = ?", uuid, metadataLocation).Exists(ctx)
	if err != nil {
		return false, r.WrapError("look for entries with the same metadata", err)
	}
	return exists, nil
}

// EntryNames returns the sorted names of the tables or views in a namespace. It returns up to limit
// names greater than after; a limit of 0 means no limit.
func (r *Reader) EntryNames(ctx context.Context, n *Namespace, kind Kind, after string, limit int) ([]string, error) {
	q := r.db.NewSelect().Model((*Entry)(nil)).Column("name").
		Where("namespace_id = ?", n.ID).Where("kind = ?", kind).Where("name > ?", after).Order("name")
	if limit > 0 {
		q = q.Limit(int64(limit))
	}
	var names []string
	if err := q.Scan(ctx, &names); err != nil {
		return nil, r.WrapError("list entries", err)
	}
	return names, nil
}

// HasEntries reports whether a namespace has a table or view.
func (r *Reader) HasEntries(ctx context.Context, n *Namespace) (bool, error) {
	exists, err := r.db.NewSelect().Model((*Entry)(nil)).Where("namespace_id = ?", n.ID).Exists(ctx)
	if err != nil {
		return false, r.WrapError("look for entries in namespace", err)
	}
	return exists, nil
}

// Insert adds e and its Folders row, and sets e.ID and e.Version. It returns false if the name is
// taken. The caller must hold at least a Shared lock on the namespace.
func (tx *Tx) Insert(ctx context.Context, e *Entry) (bool, error) {
	e.ID, e.Version = newID(), 1
	inserted, err := sqlpool.HasChangedRow(tx.writer.NewInsert().Model(e).Ignore().Exec(ctx))
	if err != nil {
		return false, tx.WrapError("insert entry", err)
	}
	if !inserted || e.Folders.Location == "" {
		return inserted, nil
	}
	return true, tx.insertDirs(ctx, e)
}

// Rename changes an entry's namespace and name. The caller must hold Exclusive locks on the entry
// and the new namespace, and must have checked that the name is free.
func (tx *Tx) Rename(ctx context.Context, e *Entry, to *Namespace, name string) error {
	_, err := tx.writer.NewUpdate().Table("iceberg_tables").
		Set("namespace_id = ?", to.ID).Set("name = ?", name).Where("id = ?", e.ID).Exec(ctx)
	if err != nil {
		return tx.WrapError("rename entry", err)
	}
	return nil
}

// Delete removes an entry and its Folders rows, but not its claims. The caller must hold an
// Exclusive lock on the entry.
func (tx *Tx) Delete(ctx context.Context, e *Entry) error {
	if _, err := tx.writer.NewDelete().Table("iceberg_tables").Where("id = ?", e.ID).Exec(ctx); err != nil {
		return tx.WrapError("delete entry", err)
	}
	if err := tx.RemoveEarlierLocation(ctx, e.ID, ""); err != nil {
		return err
	}
	return tx.removeDirs(ctx, e)
}

// Folders holds the directories of a table or view, as returned by files.Store.Resolve.
type Folders struct {
	bun.BaseModel `bun:"table:iceberg_folders,alias:f"`

	EntryID string `bun:"entry_id,pk"`
	// Location is the location of the table or view.
	Location string `bun:"location"`
	// Metadata is the directory of the current metadata file.
	Metadata string `bun:"metadata_folder"`
}

// LocatedEntry is a table or view with its location and the name of its namespace.
type LocatedEntry struct {
	ID               string `bun:"id"`
	Kind             Kind   `bun:"kind"`
	Name             string `bun:"name"`
	MetadataLocation string `bun:"metadata_location"`
	Location         string `bun:"location"`
	EncodedNamespace string `bun:"namespace"` // see EncodeNamespace
}

// Namespace returns the levels of the namespace.
func (e *LocatedEntry) Namespace() []string { return strings.Split(e.EncodedNamespace, separator) }

// EntriesInFolders returns the tables and views whose location or metadata directory is one of
// dirs. If below is non-empty, it also returns those located under below, which requires a full
// scan of iceberg_folders.
func (r *Reader) EntriesInFolders(ctx context.Context, dirs []string, below string) ([]*LocatedEntry, error) {
	q := r.db.NewSelect().TableExpr("iceberg_folders AS f").
		Join("JOIN iceberg_tables AS e ON e.id = f.entry_id").Join("JOIN iceberg_namespaces AS n ON n.id = e.namespace_id").
		ColumnExpr("e.id, e.kind, e.name, e.metadata_location, f.location, n.name AS namespace").
		Where("f.location IN (?) OR f.metadata_folder IN (?)", bun.List(dirs), bun.List(dirs))
	if below != "" {
		q = q.WhereOr("?", sqldialect.HasPrefix(r.db, "f.location", strings.TrimSuffix(below, "/")+"/"))
	}
	var entries []*LocatedEntry
	if err := q.Scan(ctx, &entries); err != nil {
		return nil, r.WrapError("look for tables and views in directories", err)
	}
	return entries, nil
}

func (tx *Tx) insertDirs(ctx context.Context, e *Entry) error {
	e.Folders.EntryID = e.ID
	if _, err := tx.writer.NewInsert().Model(&e.Folders).Exec(ctx); err != nil {
		return tx.WrapError("insert directories", err)
	}
	return nil
}

// ReplaceFolders replaces an entry's Folders row. It does nothing if e.Folders is empty.
func (tx *Tx) ReplaceFolders(ctx context.Context, e *Entry) error {
	if e.Folders.Location == "" {
		return nil
	}
	if err := tx.removeDirs(ctx, e); err != nil {
		return err
	}
	return tx.insertDirs(ctx, e)
}

func (tx *Tx) removeDirs(ctx context.Context, e *Entry) error {
	if _, err := tx.writer.NewDelete().Table("iceberg_folders").Where("entry_id = ?", e.ID).Exec(ctx); err != nil {
		return tx.WrapError("delete directories", err)
	}
	return nil
}
