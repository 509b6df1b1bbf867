package entry

import (
	"context"
	"strings"

	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
)

// LockAll locks entries in one statement and returns their current versions in the same order,
// skipping nil entries. It restarts the transaction if any was dropped or renamed since it was
// read.
func LockAll(ctx context.Context, tx *database.Tx, entries []*database.Entry) ([]*database.Entry, error) {
	var ids []string
	positions := map[string]int{}
	for i, e := range entries {
		if e != nil {
			ids = append(ids, e.ID)
			positions[e.ID] = i
		}
	}
	if len(ids) == 0 {
		return entries, nil
	}
	db, err := tx.Begin()
	if err != nil {
		return nil, err
	}
	var locked []*database.Entry
	// A consistent lock order prevents deadlocks.
	query := db.NewSelect().Model(&locked).Where("id IN (?)", bun.List(ids)).Order("id")
	if db.Dialect().Name() != dialect.SQLite {
		query = query.For("UPDATE")
	}
	if err := query.Scan(ctx); err != nil {
		return nil, tx.WrapError("lock entries", err)
	}
	if len(locked) < len(ids) {
		return nil, tx.Restart()
	}
	current := make([]*database.Entry, len(entries))
	for _, e := range locked {
		i := positions[e.ID]
		if e.NamespaceID != entries[i].NamespaceID || e.Name != entries[i].Name {
			return nil, tx.Restart()
		}
		current[i] = e
	}
	return current, nil
}

// SwapAll stores the metadata locations and UUIDs of entries in one statement. The caller must have
// locked them.
func SwapAll(ctx context.Context, tx *database.Tx, entries []*database.Entry) error {
	if len(entries) == 0 {
		return nil
	}
	db, err := tx.Begin()
	if err != nil {
		return err
	}
	var ids []string
	var locations, uuids []any
	for _, e := range entries {
		ids = append(ids, e.ID)
		locations = append(locations, e.ID, e.MetadataLocation)
		uuids = append(uuids, e.ID, e.UUID)
	}
	valueByID := "CASE id" + strings.Repeat(" WHEN ? THEN ?", len(ids)) + " END"
	_, err = db.NewUpdate().Table("iceberg_tables").
		Set("metadata_location = "+valueByID, locations...).Set("uuid = "+valueByID, uuids...).Set("version = version + 1").
		Where("id IN (?)", bun.List(ids)).Exec(ctx)
	if err != nil {
		return tx.WrapError("replace metadata locations", err)
	}
	return nil
}
