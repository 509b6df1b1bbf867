package backend

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"strings"

	"github.com/onceberg/onceberg/cmd/server/internal/settings"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// These tables have existed since the first release, and identify a catalog and its records.
const (
	catalogTable = "iceberg_namespaces"
	recordsTable = "iceberg_idempotency_key_meta"
)

// selectHiddenSchema returns the search path, the role's own schema, and the first later schema in
// which the role can write to the table. It returns no row unless a migration would create that
// table in the role's own schema.
const selectHiddenSchema = `
	SELECT current_setting('search_path'), current_schema(), quote_ident(current_schema()), quote_ident(n.nspname)
	FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
	WHERE c.relname = ?0 AND n.nspname = ANY (current_schemas(false))
		AND has_table_privilege(c.oid, 'INSERT, UPDATE, DELETE')
		AND current_schema() = current_user AND has_schema_privilege(current_schema(), 'CREATE')
		AND NOT EXISTS (SELECT FROM pg_tables WHERE schemaname = current_schema() AND tablename = ?0)
	ORDER BY array_position(current_schemas(false), n.nspname)
	LIMIT 1`

// checkNotHiding returns an error if a migration would hide an existing table behind an empty one.
// PostgreSQL's default search path starts with "$user", so creating a schema with the role's name
// changes where new tables go. A search path that names the schema asks for a second catalog.
func checkNotHiding(ctx context.Context, s settings.SQL, table string) error {
	if databaseType(s.DSN) != "postgres" {
		return nil
	}
	db, err := sqlstore.OpenDB(ctx, s.DSN, migrationOptions(s, slog.New(slog.DiscardHandler))) // Migrate logs the same warnings
	if err != nil {
		return err
	}
	defer db.Close()

	var path, schema, first, later string
	err = db.QueryRowContext(ctx, selectHiddenSchema, table).Scan(&path, &schema, &first, &later)
	switch {
	case errors.Is(err, sql.ErrNoRows):
		return nil
	case err != nil:
		return fmt.Errorf("look for existing tables on the search path: %w", err)
	case namesSchemaExplicitly(path, schema):
		return nil
	}
	return fmt.Errorf(`new tables in schema %[1]s, which "$user" puts first on the search path, would hide those in schema %[2]s, `+
		"so nothing was changed; set search_path=%[2]s to keep using the existing tables, or search_path=%[1]s to create new ones, "+
		"in the DSN or with ALTER ROLE", first, later)
}

// searchPathEntry matches a quoted or unquoted name in a search path.
var searchPathEntry = regexp.MustCompile(`"(?:[^"]|"")*"|[^,\s]+`)

// namesSchemaExplicitly reports whether a search path lists schema before any "$user".
func namesSchemaExplicitly(path, schema string) bool {
	for _, entry := range searchPathEntry.FindAllString(path, -1) {
		name := strings.ToLower(entry)
		if strings.HasPrefix(entry, `"`) {
			name = strings.ReplaceAll(entry[1:len(entry)-1], `""`, `"`)
		}
		if name == "$user" {
			return false
		}
		if name == schema {
			return true
		}
	}
	return true
}
