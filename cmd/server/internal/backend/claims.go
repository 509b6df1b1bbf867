package backend

import (
	"context"
	"log/slog"

	"github.com/onceberg/onceberg/cmd/server/catalog"
	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/settings"
)

// ReleaseClaim opens the catalog for one call of [catalog.Catalog.ReleaseClaim].
func ReleaseClaim(ctx context.Context, s *settings.Settings, idOrFolder string, log *slog.Logger) (database.Claim, error) {
	db, err := openCatalogDatabase(ctx, s, sqlOptions(s.Catalog.SQL, log))
	if err != nil {
		return database.Claim{}, err
	}
	defer db.Close()
	if err := requireTables(ctx, s, db); err != nil {
		return database.Claim{}, err
	}
	c, err := catalog.New(catalog.Config{
		DB: db, Warehouse: warehouseLocation(s), Locations: allowedLocations(s), FileIO: s.Catalog.IO, Logger: log,
	})
	if err != nil {
		return database.Claim{}, err
	}
	return c.ReleaseClaim(ctx, idOrFolder)
}
