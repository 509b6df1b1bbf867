package main

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// Both migrate and serve warn once about a database that can't store all of Unicode, and continue.
// A catalog can be there only if it predates the check in TestNoNewCatalogWithoutUnicode.
func TestEncodingWarning(t *testing.T) {
	t.Parallel()
	for encoding, want := range map[string]int{"UTF8": 0, "SQL_ASCII": 0, "LATIN1": 1, "WIN1252": 1} {
		for _, setting := range []string{"catalog.dsn", "idempotency.sql.dsn"} {
			t.Run(encoding+"/"+setting, func(t *testing.T) {
				t.Parallel()
				dsn := testdb.Postgres(t).EncodedDatabase(t, encoding)
				if want > 0 && setting == "catalog.dsn" {
					if err := database.Migrate(t.Context(), openDatabase(t, dsn)); err != nil {
						t.Fatal(err)
					}
				}
				code, _, stderr := run(t, "migrate", "--"+setting, dsn)
				if code != exitOK {
					t.Fatalf("migrate: exit code %d, want 0\n%s", code, stderr)
				}
				for command, log := range map[string]string{"migrate": stderr, "serve": start(t, "--"+setting, dsn).stderr.String()} {
					if got := strings.Count(log, "encoding="+encoding); got != want {
						t.Errorf("%s named the encoding %d times, want %d:\n%s", command, got, want, log)
					}
				}
			})
		}
	}
}

func TestNoNewCatalogWithoutUnicode(t *testing.T) {
	t.Parallel()
	for _, encoding := range []string{"LATIN1", "WIN1252"} {
		dsn := testdb.Postgres(t).EncodedDatabase(t, encoding)
		code, _, stderr := run(t, "migrate", "--catalog.dsn", dsn)
		if code != exitFailure || !strings.Contains(stderr, "catalog.dsn: the database's encoding is "+encoding) {
			t.Errorf("migrate: exit code %d, want a failure that names %s:\n%s", code, encoding, stderr)
		}
		var tables int
		err := openDatabase(t, dsn).NewRaw("SELECT count(*) FROM pg_tables WHERE schemaname = 'public'").Scan(t.Context(), &tables)
		if err != nil || tables != 0 {
			t.Errorf("%s: got %d tables and the error %v, want neither", encoding, tables, err)
		}
	}
}

func openDatabase(t *testing.T, dsn string) *bun.DB {
	t.Helper()
	db, err := sqlstore.OpenDB(t.Context(), dsn, sqlstore.Options{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	return db
}
