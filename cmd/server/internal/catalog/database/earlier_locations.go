package database

import (
	"context"
	"slices"
)

// An earlier location of a table or view is stored as an iceberg_folders row whose metadata_folder
// is the entry's ID. No path equals an ID, and the row's entry_id matches no entry, so all other
// queries ignore the row.

// LocationOf returns an entry's stored location, or "" if the entry was written by the first
// release.
func (r *Reader) LocationOf(ctx context.Context, e *Entry) (string, error) {
	var row Folders
	if _, err := r.find(ctx, &row, Unlocked, "entry_id = ?", e.ID); err != nil {
		return "", r.WrapError("read entry location", err)
	}
	return row.Location, nil
}

// AddEarlierLocation stores a resolved location that e has moved away from. The caller must have
// locked or changed the entry.
func (tx *Tx) AddEarlierLocation(ctx context.Context, e *Entry, location string) error {
	rows, err := tx.EarlierLocations(ctx, e)
	if err != nil || slices.ContainsFunc(rows, func(row Folders) bool { return row.Location == location }) {
		return err
	}
	return tx.insertDirs(ctx, &Entry{ID: newID(), Folders: Folders{Location: location, Metadata: e.ID}})
}

// EarlierLocations returns the rows that [Tx.AddEarlierLocation] stored for e.
func (r *Reader) EarlierLocations(ctx context.Context, e *Entry) ([]Folders, error) {
	var rows []Folders
	if err := r.db.NewSelect().Model(&rows).Where("metadata_folder = ?", e.ID).Scan(ctx); err != nil {
		return nil, r.WrapError("read previous entry locations", err)
	}
	return rows, nil
}

// RemoveEarlierLocation undoes [Tx.AddEarlierLocation]. An empty location removes all of the
// entry's earlier locations.
func (tx *Tx) RemoveEarlierLocation(ctx context.Context, entryID, location string) error {
	if err := tx.beginOnce(); err != nil {
		return err
	}
	rows, err := tx.EarlierLocations(ctx, &Entry{ID: entryID})
	// Delete by primary key, because MySQL may take gap locks on any other index.
	for _, row := range rows {
		if location != "" && row.Location != location {
			continue
		}
		if err := tx.removeDirs(ctx, &Entry{ID: row.EntryID}); err != nil {
			return err
		}
	}
	return err
}
