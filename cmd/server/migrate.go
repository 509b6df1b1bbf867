package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"

	"github.com/spf13/cobra"
	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/settings"
	"github.com/onceberg/onceberg/store/sqlstore"
)

func newMigrateCommand(file *string) *cobra.Command {
	var printOnly bool
	cmd := &cobra.Command{
		Use:   "migrate",
		Short: "Create or update the tables in the databases",
		Long: "migrate creates or updates the tables of the catalog in the database of catalog.dsn, and\n" +
			"those of the idempotency records in the database of idempotency.sql.dsn, or else in the\n" +
			"catalog's database. Several processes may run it at the same time. With --print it\n" +
			"prints the SQL and does not connect to a database.",
		Example: "  server migrate --catalog.dsn postgres://catalog@db/catalog\n" +
			"  server migrate --print --catalog.dsn mysql:",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, err := loadSettings(cmd, *file)
			if err != nil {
				return err
			}
			if printOnly {
				return printMigrations(cmd.OutOrStdout(), s)
			}
			if err := migrate(cmd.Context(), s, newLogger(s, cmd.ErrOrStderr())); err != nil {
				return markFailure(err)
			}
			fmt.Fprintln(cmd.OutOrStdout(), "the tables are up to date")
			return nil
		},
	}
	cmd.Flags().BoolVar(&printOnly, "print", false, "print the SQL instead of running it")
	return cmd
}

// printMigrations prints the SQL that creates the tables.
func printMigrations(w io.Writer, s *settings.Settings) error {
	if err := database.PrintMigrations(w, databaseType(s.CatalogDSN())); err != nil {
		return err
	}
	dsn := s.Idempotency.SQL.DSN
	if dsn == "" {
		dsn = s.CatalogDSN()
	}
	return sqlstore.PrintMigrations(w, databaseType(dsn))
}

// migrate creates or updates the tables in the databases of the catalog and of the records.
func migrate(ctx context.Context, s *settings.Settings, log *slog.Logger) error {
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

// migrateCatalog creates or updates the tables in the catalog's database. They include the table of
// idempotency records, unless the records have a separate database.
func migrateCatalog(ctx context.Context, s *settings.Settings, db *bun.DB) error {
	err := database.Migrate(ctx, db)
	if err == nil && s.Idempotency.SQL.DSN == "" {
		err = sqlstore.Migrate(ctx, db)
	}
	if err != nil {
		return fmt.Errorf("catalog.dsn: %w", err)
	}
	return nil
}

// addMigrateHint adds the command "server migrate" to an error about missing migrations. It does not
// change other errors.
func addMigrateHint(err error) error {
	if errors.Is(err, database.ErrNotMigrated) || errors.Is(err, sqlstore.ErrNotMigrated) {
		return fmt.Errorf("%w; run server migrate to create or update the tables", err)
	}
	return err
}

// databaseType returns the type of a database, such as "sqlite". The DSN must be valid.
func databaseType(dsn string) string {
	kind, _ := sqlstore.DatabaseOf(dsn)
	return kind
}
