package database

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
)

// EntriesAround returns the tables and views that may share files with dir: those whose location or
// metadata directory is at or below dir, and those whose location is one of its parents. It also
// returns entries created by the first release, which stored no location; their Location is empty.
// It scans all of iceberg_folders.
//
// Deprecated: Use [Reader.ClaimsAround], which uses an index.
func (r *Reader) EntriesAround(ctx context.Context, dir string, parents []string) ([]*LocatedEntry, error) {
	below := strings.TrimSuffix(dir, "/") + "/"
	var entries []*LocatedEntry
	err := r.db.NewSelect().TableExpr("iceberg_tables AS e").
		Join("JOIN iceberg_namespaces AS n ON n.id = e.namespace_id").Join("LEFT JOIN iceberg_folders AS f ON f.entry_id = e.id").
		ColumnExpr("e.id, e.kind, e.name, e.metadata_location, f.location, n.name AS namespace").
		Where("f.location IS NULL OR f.location IN (?) OR f.metadata_folder = ?", bun.List(append([]string{dir}, parents...)), dir).
		WhereOr("? OR ?", sqldialect.HasPrefix(r.db, "f.location", below), sqldialect.HasPrefix(r.db, "f.metadata_folder", below)).
		Scan(ctx, &entries)
	if err != nil {
		return nil, r.WrapError("look for tables and views that overlap a directory", err)
	}
	return entries, nil
}

// NamespaceLocations returns the "location" property of every namespace that has one.
//
// Deprecated: Use [Reader.NamespaceClaims].
func (r *Reader) NamespaceLocations(ctx context.Context) ([]string, error) {
	var rows []namespaceRow
	if err := r.db.NewSelect().Model(&rows).Where("properties LIKE ?", `%"location"%`).Scan(ctx); err != nil {
		return nil, r.WrapError("read namespace locations", err)
	}
	var locations []string
	for _, row := range rows {
		var properties map[string]string
		if err := json.Unmarshal([]byte(row.Properties), &properties); err != nil {
			return nil, fmt.Errorf("decode the properties of namespace %s: %w", row.ID, err)
		}
		if location := properties["location"]; location != "" {
			locations = append(locations, location)
		}
	}
	return locations, nil
}

// EntriesMovedFrom returns the tables and views with an earlier location that is at or below the
// resolved directory dir, or is one of its parents. Their Location is that earlier location. It
// scans all of iceberg_folders.
//
// Deprecated: Use [Reader.ClaimsAround], which uses an index.
func (r *Reader) EntriesMovedFrom(ctx context.Context, dir string, parents []string) ([]*LocatedEntry, error) {
	var entries []*LocatedEntry
	err := r.db.NewSelect().TableExpr("iceberg_folders AS f").
		Join("JOIN iceberg_tables AS e ON e.id = f.metadata_folder").Join("JOIN iceberg_namespaces AS n ON n.id = e.namespace_id").
		ColumnExpr("e.id, e.kind, e.name, e.metadata_location, f.location, n.name AS namespace").
		Where("f.location IN (?)", bun.List(append([]string{dir}, parents...))).
		WhereOr("?", sqldialect.HasPrefix(r.db, "f.location", dir+"/")).
		Scan(ctx, &entries)
	if err != nil {
		return nil, r.WrapError("look for tables and views that previously used a directory", err)
	}
	return entries, nil
}
