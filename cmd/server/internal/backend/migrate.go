package backend

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/settings"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// PrintMigrations prints the SQL that creates the tables.
func PrintMigrations(w io.Writer, s *settings.Settings) error {
	if err := database.PrintMigrations(w, databaseType(s.CatalogDSN())); err != nil {
		return err
	}
	dsn := s.Idempotency.SQL.DSN
	if dsn == "" {
		dsn = s.CatalogDSN()
	}
	return sqlstore.PrintMigrations(w, databaseType(dsn))
}

// Migrate creates or upgrades the tables in the catalog database and the idempotency database. It
// changes neither if that would hide existing tables.
func Migrate(ctx context.Context, s *settings.Settings, log *slog.Logger) error {
	if err := checkNotHiding(ctx, s.Catalog.SQL, catalogTable); err != nil {
		return addSettingName("catalog.dsn", err)
	}
	if err := checkNotHiding(ctx, s.Idempotency.SQL, recordsTable); err != nil {
		return addSettingName("idempotency.sql.dsn", err)
	}

	db, err := openCatalogDatabase(ctx, s, migrationOptions(s.Catalog.SQL, log))
	if err != nil {
		return err
	}
	err = errors.Join(migrateCatalog(ctx, s, db), db.Close())
	separate := s.Idempotency.SQL
	if err != nil || separate.DSN == "" {
		return err
	}
	records, err := sqlstore.Open(ctx, separate.DSN, migrationOptions(separate, log))
	if err != nil {
		return addSettingName("idempotency.sql.dsn", err)
	}
	return errors.Join(records.Migrate(ctx), records.Close())
}

// migrateCatalog migrates the catalog database, including the idempotency table unless the records
// have a database of their own.
func migrateCatalog(ctx context.Context, s *settings.Settings, db *bun.DB) error {
	if databaseType(s.CatalogDSN()) == "postgres" {
		if err := checkEncoding(ctx, db); err != nil {
			return fmt.Errorf("catalog.dsn: %w", err)
		}
	}
	err := database.Migrate(ctx, db)
	if err == nil && s.Idempotency.SQL.DSN == "" {
		err = sqlstore.Migrate(ctx, db)
	}
	if err != nil {
		return fmt.Errorf("catalog.dsn: %w", err)
	}
	return nil
}

// checkEncoding returns an error if a new catalog would be created in a PostgreSQL database that
// can't store every name. An existing catalog must still open, so it gets only a warning.
func checkEncoding(ctx context.Context, db *bun.DB) error {
	var encoding string
	var hasCatalog bool
	err := db.NewRaw("SELECT getdatabaseencoding(), to_regclass(?) IS NOT NULL", catalogTable).Scan(ctx, &encoding, &hasCatalog)
	if err != nil {
		return fmt.Errorf("read the database's encoding: %w", err)
	}
	if hasCatalog || encoding == "UTF8" || encoding == "SQL_ASCII" {
		return nil
	}
	return fmt.Errorf("the database's encoding is %s, which can't store every name; "+
		"create the catalog in a database with the encoding UTF8", encoding)
}

// addMigrateHint suggests "server migrate" if err reports missing migrations, and otherwise returns
// err unchanged.
func addMigrateHint(err error) error {
	if errors.Is(err, database.ErrNotMigrated) || errors.Is(err, sqlstore.ErrNotMigrated) {
		return fmt.Errorf("%w; to create or update the tables, run server migrate with the same --config, flags and environment", err)
	}
	return err
}

// databaseType returns the database type of a valid DSN, such as "sqlite".
func databaseType(dsn string) string {
	kind, _ := sqlstore.DatabaseOf(dsn)
	return kind
}
