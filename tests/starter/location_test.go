package starter

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/testproc"
	"github.com/onceberg/onceberg/store/sqlstore"
)

func TestStarterFollowsNamespaceLocation(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	outside := t.TempDir()
	url := serveUntilInterrupt(t, testproc.Build(t, root, "./examples/catalog"), data) + "/v1/namespaces"
	db, err := sqlstore.OpenDB(t.Context(), "sqlite:"+filepath.Join(data, "catalog.db"), sqlstore.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	// Earlier servers have stored each location without a check.
	if _, err := db.ExecContext(t.Context(), "INSERT INTO namespaces VALUES ('old', ?)", `{"location": "`+outside+`"}`); err != nil {
		t.Fatal(err)
	}

	const view = `"properties": {}, "view-version": {"version-id": 1, "timestamp-ms": 1, "schema-id": 0, "summary": {},
		"default-namespace": [], "representations": [{"type": "sql", "dialect": "spark", "sql": "SELECT 1"}]}`
	expand := strings.NewReplacer("DATA", "file://"+data, "OUTSIDE", outside, "SCHEMA", oneColumn, "VIEW", view).Replace
	for _, step := range []struct {
		path, body string
		status     int
		want       string
	}{
		{"", `{"namespace": ["n"], "properties": {"location": "OUTSIDE"}}`, 400, "of a namespace must be below"},
		{"", `{"namespace": ["n"], "properties": {"location": "DATA/own/"}}`, 200, ""},
		{"/n/properties", `{"updates": {"location": "OUTSIDE"}}`, 400, "of a namespace must be below"},
		{"/n/tables", `{"name": "table", SCHEMA}`, 200, `"location":"DATA/own/`},
		{"/n/tables", `{"name": "staged", "stage-create": true, SCHEMA}`, 200, `"location":"DATA/own/`},
		{"/n/views", `{"name": "view", SCHEMA, VIEW}`, 200, `"location":"DATA/own/`},
		{"/n/tables", `{"name": "chosen", "location": "DATA/chosen", SCHEMA}`, 200, `"location":"DATA/chosen"`},
		{"/old/properties", `{"updates": {"owner": "ana"}}`, 200, ""},
		{"/old/properties", `{"updates": {"owner": "ben", "location": "OUTSIDE"}}`, 200, ""},
		{"/old/tables", `{"name": "before", SCHEMA}`, 200, `"location":"DATA/`},
		{"/old/properties", `{"updates": {"location": "DATA/moved"}}`, 200, ""},
		{"/old/tables", `{"name": "after", SCHEMA}`, 200, `"location":"DATA/moved/`},
	} {
		got := send(t, http.MethodPost, url+step.path, "", expand(step.body))
		if got.status != step.status || !strings.Contains(got.body, expand(step.want)) {
			t.Errorf("POST %s returned %+v, want %d containing %q", url+step.path, got, step.status, step.want)
		}
	}
}
