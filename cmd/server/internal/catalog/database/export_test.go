package database

import "context"

// Deletions returns all scheduled deletions.
func (d *DB) Deletions(ctx context.Context) (all []*Deletion, err error) {
	err = d.config.DB.NewSelect().Model(&all).Scan(ctx)
	return all, err
}
