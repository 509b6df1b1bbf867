package main

import (
	"database/sql"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/testdb"
)

// TestMigrateWithRoleSchema migrates after an administrator has given the server's role a schema
// of the same name, which the default search path puts ahead of the existing tables in public.
func TestMigrateWithRoleSchema(t *testing.T) {
	t.Parallel()
	const catalog, records = "--catalog.dsn=", "--idempotency.sql.dsn="
	const rejected, unchanged, created = "rejected", "unchanged", "created"
	for name, test := range map[string]struct {
		flag       string
		setup      string // @ stands for the role and its schema
		searchPath string
		want       string
	}{
		"default path":         {flag: catalog, want: rejected},
		"separate records":     {flag: records, want: rejected},
		"pending migrations":   {flag: catalog, setup: "DELETE FROM iceberg_catalog_migrations WHERE name > '0001'", want: rejected},
		"after missing schema": {flag: catalog, searchPath: "missing, $user, public", want: rejected},
		"named after $user":    {flag: catalog, searchPath: `"$user",@,public`, want: rejected},
		"old schema selected":  {flag: catalog, searchPath: "public", want: unchanged},
		"no CREATE privilege":  {flag: catalog, setup: "REVOKE CREATE ON SCHEMA @ FROM @", want: unchanged},
		"new schema selected":  {flag: catalog, searchPath: "@", want: created},
		"explicit path":        {flag: catalog, searchPath: "@,public", want: created},
		"named before $user":   {flag: catalog, searchPath: `"@","$user",public`, want: created},
		"read-only catalog":    {flag: catalog, setup: "REVOKE INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public FROM @", want: created},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			adminDSN := testdb.Postgres(t).Database(t)
			migrate := func(dsn string) (code int, stderr string) {
				args := []string{"migrate", "--idempotency.enabled", test.flag + dsn}
				if test.flag == records {
					args = append(args, sqlStore)
				}
				code, _, stderr = run(t, args...)
				return code, stderr
			}
			if code, stderr := migrate(adminDSN); code != exitOK {
				t.Fatalf("first migrate: exit code %d, want 0\n%s", code, stderr)
			}

			dsn, errParse := url.Parse(adminDSN)
			admin, errOpen := sql.Open("pgx", adminDSN)
			if errParse != nil || errOpen != nil {
				t.Fatalf("parse the DSN: %v; open the database: %v", errParse, errOpen)
			}
			defer admin.Close()
			role := dsn.Path[1:]
			execute := func(statements string) {
				if _, err := admin.ExecContext(t.Context(), strings.ReplaceAll(statements, "@", role)); err != nil {
					t.Fatal(err)
				}
			}
			execute("CREATE ROLE @ LOGIN PASSWORD 'secret'; CREATE SCHEMA AUTHORIZATION @; GRANT ALL ON ALL TABLES IN SCHEMA public TO @;" + test.setup)
			defer execute("DROP OWNED BY @; DROP ROLE @")
			dsn.User = url.UserPassword(role, "secret")
			if test.searchPath != "" {
				dsn.RawQuery += "&search_path=" + url.QueryEscape(strings.ReplaceAll(test.searchPath, "@", role))
			}

			code, stderr := migrate(dsn.String())
			var hasTables bool
			if err := admin.QueryRowContext(t.Context(), "SELECT count(*) > 0 FROM pg_tables WHERE schemaname = $1", role).Scan(&hasTables); err != nil {
				t.Fatal(err)
			}
			if hasTables != (test.want == created) || (code == exitOK) == (test.want == rejected) {
				t.Errorf("migrate: exit code %d, new tables: %t, want %s\n%s", code, hasTables, test.want, stderr)
			}
			advice := fmt.Sprintf("search_path=public to keep using the existing tables, or search_path=%s to create", role)
			if test.want == rejected && !strings.Contains(stderr, advice) {
				t.Errorf("migrate printed %q, want %q", stderr, advice)
			}

			if test.want == created { // a second catalog stays usable with the default path
				dsn.RawQuery, _, _ = strings.Cut(dsn.RawQuery, "&search_path=")
				if code, stderr := migrate(dsn.String()); code != exitOK {
					t.Errorf("migrate of the second catalog: exit code %d, want 0\n%s", code, stderr)
				}
			}
		})
	}
}
