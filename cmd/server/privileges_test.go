package main

import (
	"database/sql"
	"fmt"
	"os"
	"regexp"
	"testing"

	"github.com/go-sql-driver/mysql"

	"github.com/onceberg/onceberg/internal/testkit/testdb"
)

// TestDocumentedMySQLGrants migrates and serves with the privileges that the manual lists for each of the two.
func TestDocumentedMySQLGrants(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/server/databases.md")
	if err != nil {
		t.Fatal(err)
	}
	grants := regexp.MustCompile(`(?m)^GRANT (.+) ON catalog\.\*`).FindAllSubmatch(page, -1)
	if len(grants) != 2 {
		t.Fatalf("the manual has %d grants, want one to serve and one to migrate", len(grants))
	}
	server := testdb.MySQL(t)
	config, err := mysql.ParseDSN(server.Database(t))
	if err != nil {
		t.Fatal(err)
	}
	admin, err := sql.Open("mysql", config.FormatDSN())
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	execute := func(format string, args ...any) {
		if _, err := admin.ExecContext(t.Context(), fmt.Sprintf(format, args...)); err != nil {
			t.Fatal(err)
		}
	}
	name := config.DBName
	account := "'" + name + "'@'127.0.0.1'"
	execute("CREATE USER %s IDENTIFIED BY 'secret'", account)
	defer execute("DROP USER %s", account)
	sslMode := "PREFERRED"
	if !server.IsMariaDB(t) { // only MySQL creates a certificate at its installation
		sslMode = "REQUIRED"
		execute("ALTER USER %s REQUIRE SSL", account)
	}
	args := []string{"--idempotency.enabled", fmt.Sprintf("--catalog.dsn=mysql://%[1]s:secret@%[2]s/%[1]s?ssl-mode=%[3]s", name, config.Addr, sslMode)}

	execute("GRANT %s, %s ON %s.* TO %s", grants[0][1], grants[1][1], name, account)
	migrateDatabase(t, args)
	execute("REVOKE %s ON %s.* FROM %s", grants[1][1], name, account)
	p := start(t, args...)
	p.expectReady()
	for _, request := range [][3]string{
		{"POST", "/v1/namespaces", `{"namespace":["a"]}`},
		{"POST", "/v1/namespaces/a/tables", `{"name":"t","schema":{"type":"struct","fields":[]}}`},
		{"POST", "/v1/namespaces/a/tables/t", `{"requirements":[],"updates":[{"action":"set-properties","updates":{"a":"b"}}]}`},
		{"DELETE", "/v1/namespaces/a/tables/t?purgeRequested=true", ""},
	} {
		if r := p.do(request[0], request[1], request[2], "Idempotency-Key", newKey(t)); r.status >= 300 {
			t.Errorf("request %v returned %d %s, want success", request, r.status, r.text)
		}
	}
}
