package database

import (
	"context"
	"slices"
)

// An earlier location of a table or view is a row of iceberg_folders whose metadata_folder is the ID of the entry. No path
// equals an ID, and the row's entry_id belongs to no entry. So all other queries ignore the row, also in earlier releases.

// LocationOf returns the stored location of an entry. It is empty for an entry of the first release.
func (r *Reader) LocationOf(ctx context.Context, e *Entry) (string, error) {
	var row Folders
	if _, err := r.find(ctx, &row, Unlocked, "entry_id = ?", e.ID); err != nil {
		return "", r.WrapError("read the location of an entry", err)
	}
	return row.Location, nil
}

// AddEarlierLocation stores a resolved location that an entry has left. The caller must have locked or changed the entry.
func (tx *Tx) AddEarlierLocation(ctx context.Context, e *Entry, location string) error {
	rows, err := tx.EarlierLocations(ctx, e)
	if err != nil || slices.ContainsFunc(rows, func(row Folders) bool { return row.Location == location }) {
		return err
	}
	return tx.insertDirs(ctx, &Entry{ID: newID(), Folders: Folders{Location: location, Metadata: e.ID}})
}

// EarlierLocations returns the rows of [Tx.AddEarlierLocation].
func (r *Reader) EarlierLocations(ctx context.Context, e *Entry) ([]Folders, error) {
	var rows []Folders
	if err := r.db.NewSelect().Model(&rows).Where("metadata_folder = ?", e.ID).Scan(ctx); err != nil {
		return nil, r.WrapError("read the earlier locations of an entry", err)
	}
	return rows, nil
}

// RemoveEarlierLocation undoes [Tx.AddEarlierLocation]. An empty location means all earlier locations of the entry.
func (tx *Tx) RemoveEarlierLocation(ctx context.Context, entryID, location string) error {
	if err := tx.beginOnce(); err != nil {
		return err
	}
	rows, err := tx.EarlierLocations(ctx, &Entry{ID: entryID})
	for _, row := range rows { // by the primary key, because MySQL may lock a range of any other index
		if location != "" && row.Location != location {
			continue
		}
		if err := tx.removeDirs(ctx, &Entry{ID: row.EntryID}); err != nil {
			return err
		}
	}
	return err
}
