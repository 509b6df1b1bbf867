package database

import (
	"context"
	"slices"
	"unicode/utf8"

	"github.com/uptrace/bun"
)

// An earlier location of a table or view is a row of iceberg_folders whose metadata_folder is the ID of the entry. No path
// equals an ID, and the row's entry_id belongs to no entry. So all other queries ignore the row, also in earlier releases.

// LocationOf returns the stored location of an entry. It is empty for an entry of the first release.
func (r *Reader) LocationOf(ctx context.Context, e *Entry) (string, error) {
	var row Folders
	if _, err := r.find(ctx, &row, Unlocked, "entry_id = ?", e.ID); err != nil {
		return "", r.wrapError("read the location of an entry", err)
	}
	return row.Location, nil
}

// AddEarlierLocation stores a resolved location that an entry has left. The caller must have locked or changed the entry.
func (tx *Tx) AddEarlierLocation(ctx context.Context, e *Entry, location string) error {
	rows, err := tx.earlierLocations(ctx, e)
	if err != nil || slices.ContainsFunc(rows, func(row Folders) bool { return row.Location == location }) {
		return err
	}
	return tx.insertFolders(ctx, &Entry{ID: newID(), Folders: Folders{Location: location, Metadata: e.ID}})
}

func (r *Reader) earlierLocations(ctx context.Context, e *Entry) ([]Folders, error) {
	var rows []Folders
	if err := r.db.NewSelect().Model(&rows).Where("metadata_folder = ?", e.ID).Scan(ctx); err != nil {
		return nil, r.wrapError("read the earlier locations of an entry", err)
	}
	return rows, nil
}

// removeEarlierLocations deletes the rows by their primary key, because MySQL may lock a range of any other index.
func (tx *Tx) removeEarlierLocations(ctx context.Context, e *Entry) error {
	rows, err := tx.earlierLocations(ctx, e)
	for _, row := range rows {
		if err := tx.removeFolders(ctx, &Entry{ID: row.EntryID}); err != nil {
			return err
		}
	}
	return err
}

// EntriesMovedFrom returns the tables and views with an earlier location that is a resolved folder, is below it, or is one
// of its parents. Their Location is that earlier location. It reads the whole table iceberg_folders.
func (r *Reader) EntriesMovedFrom(ctx context.Context, folder string, parents []string) ([]*LocatedEntry, error) {
	var entries []*LocatedEntry
	err := r.db.NewSelect().TableExpr("iceberg_folders AS f").
		Join("JOIN iceberg_tables AS e ON e.id = f.metadata_folder").Join("JOIN iceberg_namespaces AS n ON n.id = e.namespace_id").
		ColumnExpr("e.id, e.kind, e.name, e.metadata_location, f.location, n.name AS namespace").
		Where("f.location IN (?)", bun.List(append([]string{folder}, parents...))).
		WhereOr("substr(f.location, 1, ?) = ?", utf8.RuneCountInString(folder)+1, folder+"/").
		Scan(ctx, &entries)
	if err != nil {
		return nil, r.wrapError("look for the tables and views that have left a folder", err)
	}
	return entries, nil
}
