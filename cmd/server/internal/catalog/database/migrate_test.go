package database_test

import (
	"context"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
)

func TestMigrateRejectsJDBCCatalogDatabase(t *testing.T) {
	t.Parallel()
	for name, dsn := range dsns {
		db := open(t, dsn(t))
		if _, err := db.Exec("CREATE TABLE iceberg_tables (catalog_name TEXT, table_namespace TEXT, table_name TEXT)"); err != nil {
			t.Fatal(err)
		}
		for _, err := range []error{database.Migrate(t.Context(), db), database.CheckMigrations(t.Context(), db)} {
			if err == nil || !strings.Contains(err.Error(), "JDBC catalog") {
				t.Errorf("%s: got error %v, want one that names the JDBC catalog", name, err)
			}
		}
		if _, err := db.Exec("DELETE FROM iceberg_catalog_migrations"); err == nil {
			t.Errorf("%s: Migrate created a table", name)
		}
	}
}

func TestReadsTolerateNewerColumns(t *testing.T) {
	t.Parallel()
	for name, dsn := range dsns {
		db := open(t, dsn(t))
		if err := database.Migrate(t.Context(), db); err != nil {
			t.Fatal(err)
		}
		for _, statement := range []string{
			"INSERT INTO iceberg_namespaces VALUES ('1', 'n', '{}')",
			"INSERT INTO iceberg_tables VALUES ('2', '1', 't', 'table', 'file:/t', '', 1)",
			"ALTER TABLE iceberg_namespaces ADD note TEXT", "ALTER TABLE iceberg_tables ADD note TEXT",
		} {
			if _, err := db.Exec(statement); err != nil {
				t.Fatal(err)
			}
		}
		d, err := database.New(database.Config{DB: db})
		if err != nil {
			t.Fatal(err)
		}
		write(t, d, func(ctx context.Context, tx *database.Tx) error {
			for _, lock := range []database.Lock{database.Unlocked, database.Shared, database.Exclusive} {
				n, errNamespace := tx.Namespace(ctx, []string{"n"}, lock)
				e, errEntry := tx.Entry(ctx, []string{"n"}, "t", lock)
				if n == nil || e == nil {
					t.Errorf("%s, lock %d: reading the namespace and entry returned errors %v and %v, want both found",
						name, lock, errNamespace, errEntry)
				}
			}
			return nil
		})
	}
}

// MySQL commits a change of a table before the migration is recorded. After a crash in between, the migration runs again.
func TestInterruptedMigration(t *testing.T) {
	t.Parallel()
	db := open(t, dsns["mysql"](t))
	for range 2 {
		if err := database.Migrate(t.Context(), db); err != nil {
			t.Fatal(err)
		}
		if _, err := db.Exec("DELETE FROM iceberg_catalog_migrations WHERE name = '0004'"); err != nil {
			t.Fatal(err)
		}
	}
}

// A backup keeps a lock on each table that it has read. If a migration waited for that lock, all queries would wait behind it.
func TestMigrationDuringBackup(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{"postgres": "lock timeout", "mysql": "Lock wait timeout"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db := open(t, dsns[name](t))
			check := func(_ any, err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			check(nil, database.Migrate(t.Context(), db))
			check(db.Exec("ALTER TABLE iceberg_claims DROP COLUMN check_result"))
			check(db.Exec("DELETE FROM iceberg_catalog_migrations WHERE name = '0004'"))
			backup, err := db.BeginTx(t.Context(), nil)
			check(nil, err)
			check(backup.Exec("SELECT id FROM iceberg_claims"))
			if err := database.Migrate(t.Context(), db); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("Migrate = %v, want an error containing %q", err, want)
			}
			check(nil, backup.Rollback())
			check(nil, database.Migrate(t.Context(), db))
			check(db.Exec("SELECT check_result FROM iceberg_claims"))
		})
	}
}
