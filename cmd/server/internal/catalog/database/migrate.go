package database

import (
	"cmp"
	"context"
	"embed"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/internal/database/migration"
	"github.com/onceberg/onceberg/internal/database/sqldialect"
)

//go:embed migrations
var files embed.FS

var migrations = &migration.Set{
	Component:      "catalog",
	Prefix:         "iceberg_catalog",
	Files:          files,
	ErrNotMigrated: ErrNotMigrated,
}

// Migrate creates or upgrades the tables. Several nodes can call it concurrently: the first one
// migrates while the rest wait. It needs two connections, and temporarily enlarges a smaller pool.
// It leaves a database that holds the tables of Iceberg's JDBC catalog untouched.
func Migrate(ctx context.Context, db *bun.DB) error {
	if err := checkNoJDBCCatalog(ctx, db); err != nil {
		return err
	}
	return migrations.Migrate(ctx, db)
}

// CheckMigrations returns nil if all of this release's migrations have been applied, and
// ErrNotMigrated if some are missing. It returns a different error if a newer release has changed
// the schema incompatibly.
func CheckMigrations(ctx context.Context, db *bun.DB) error {
	err := migrations.CheckMigrations(ctx, db)
	if errors.Is(err, ErrNotMigrated) {
		return cmp.Or(checkNoJDBCCatalog(ctx, db), err)
	}
	return err
}

// checkNoJDBCCatalog returns an error if iceberg_tables belongs to Iceberg's JDBC catalog.
func checkNoJDBCCatalog(ctx context.Context, db *bun.DB) error {
	d, err := sqldialect.Of(db)
	if err != nil {
		return fmt.Errorf("catalog: %w", err)
	}
	columns, err := icebergTablesColumns(ctx, db)
	switch {
	case err != nil && !d.IsMissingTable(err):
		return fmt.Errorf("catalog: read the columns of iceberg_tables: %w", err)
	case slices.Contains(columns, "table_namespace"):
		return errors.New("the iceberg_tables table belongs to Iceberg's JDBC catalog or PyIceberg's SQL catalog, " +
			"so the database was left unchanged; use another database or schema, and add the existing tables with registerTable")
	}
	return nil
}

func icebergTablesColumns(ctx context.Context, db *bun.DB) ([]string, error) {
	rows, err := db.QueryContext(ctx, "SELECT t.* FROM iceberg_tables AS t WHERE 1 = 0")
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	columns, err := rows.Columns()
	return columns, errors.Join(err, rows.Err())
}

// PrintMigrations writes the SQL of all migrations, for an administrator to run on an empty
// database. database is "postgres", "mysql" (also for MariaDB) or "sqlite". Afterward, [Migrate]
// has no schema changes left to make.
func PrintMigrations(w io.Writer, database string) error { return migrations.Print(w, database) }
