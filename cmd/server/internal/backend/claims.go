package backend

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/settings"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/work"
)

// ReleaseClaim opens the catalog, calls [catalog.Catalog.ReleaseClaim], and closes it again.
func ReleaseClaim(ctx context.Context, s *settings.Settings, idOrDir string, log *slog.Logger) (database.Claim, error) {
	return withCatalog(ctx, s, log, func(c *catalog.Catalog) (database.Claim, error) { return c.ReleaseClaim(ctx, idOrDir) })
}

// ErrNoStorageAccess means that the process's storage credentials are missing or were rejected.
var ErrNoStorageAccess = errors.New("the server cannot access storage")

// CheckFolders opens the catalog, calls [catalog.Catalog.CheckFolders], and closes it again. It
// does nothing unless a vending role is set, because the settings may otherwise describe only the
// database. Storage errors are unwrapped to show their cause.
func CheckFolders(ctx context.Context, s *settings.Settings, log *slog.Logger) ([]catalog.RefusedFolder, error) {
	if s.Storage.Vending.Role == "" {
		return nil, nil
	}
	ctx = work.WithLimit(ctx, work.NewLimit(s.MaxWork))
	refused, err := withCatalog(ctx, s, log, func(c *catalog.Catalog) ([]catalog.RefusedFolder, error) { return c.CheckFolders(ctx) })
	problem, ok := errors.AsType[*fault.Error](err)
	if !ok || problem.Unwrap() == nil {
		return refused, err
	}
	// The AWS SDK has no sentinel error for missing credentials.
	if err = problem.Unwrap(); problem.Kind == fault.Denied || strings.Contains(err.Error(), "get identity: ") {
		err = fmt.Errorf("%w: %w", ErrNoStorageAccess, err)
	}
	return refused, err
}

func withCatalog[T any](ctx context.Context, s *settings.Settings, log *slog.Logger, use func(*catalog.Catalog) (T, error)) (result T, err error) {
	db, err := openCatalogDatabase(ctx, s, sqlOptions(s.Catalog.SQL, log))
	if err != nil {
		return result, err
	}
	defer db.Close()
	if err := requireTables(ctx, s, db); err != nil {
		return result, err
	}
	c, err := catalog.New(catalog.Config{
		DB: db, Warehouse: warehouseLocation(s), Locations: allowedLocations(s), FileIO: s.Catalog.IO, Logger: log,
	})
	if err != nil {
		return result, err
	}
	return use(c)
}
