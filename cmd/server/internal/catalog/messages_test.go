package catalog_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
	"github.com/onceberg/onceberg/generated"
)

// Clients and compatibility kits match on error types and messages. A missing namespace isn't
// reported as a missing table, and a rename reports which name is missing.
func TestMessages(t *testing.T) {
	t.Parallel()
	s := start(t, catalog.Config{}).withNamespace()
	table := s.must(200, s.createTable("table"))
	s.must(200, s.createTable("other"))
	view := s.must(200, s.createView("view"))
	s.must(200, s.createView("view2"))
	staged := creationOf(s.must(200, s.post(tablesPath, newTable("new", `"stage-create":true`))))

	to := func(from, namespace, name string) string {
		return `{"source":{"namespace":["ns"],"name":"` + from + `"},"destination":{"namespace":["` + namespace + `"],"name":"` + name + `"}}`
	}
	twoQueries := strings.Replace(newView("v"), `"dialect":"trino"}`, `"dialect":"trino"},{"type":"sql","sql":"select 2","dialect":"TRINO"}`, 1)
	const register, registerView = "/v1/namespaces/ns/register", "/v1/namespaces/ns/register-view"
	const post, get, del = http.MethodPost, http.MethodGet, http.MethodDelete
	for _, c := range []struct {
		method, path, body string
		status             int
		want               string
	}{
		{get, "/v1/namespaces?parent=non-existing", "", 404, "NoSuchNamespaceException: Namespace does not exist: non-existing"},
		{get, namespacePath("newdb"), "", 404, "NoSuchNamespaceException: Namespace does not exist: newdb"},
		{del, namespacePath("newdb"), "", 404, "NoSuchNamespaceException: Namespace does not exist: newdb"},
		{del, namespacePath("ns"), "", 409, "NamespaceNotEmptyException: Namespace is not empty: ns"},
		{post, "/v1/namespaces", `{"namespace":["ns"]}`, 409, "AlreadyExistsException: Namespace already exists: ns"},
		{post, "/v1/namespaces", `{"namespace":["` + strings.Repeat("x", 2049) + `"]}`, 400, "BadRequestException: Namespace is 2049 bytes long"},

		{get, namespacePath("none") + "/tables", "", 404, "NoSuchNamespaceException: Namespace does not exist: none"},
		{post, namespacePath("non-existing") + "/tables", newTable("t"), 404, "NoSuchNamespaceException: Namespace does not exist: non-existing"},
		{post, tablesPath, newTable("table"), 409, "AlreadyExistsException: Table already exists: ns.table"},
		{post, tablesPath, newTable("view"), 409, "AlreadyExistsException: View with same name already exists: ns.view"},
		{post, tablesPath, newTable(strings.Repeat("x", 1025)), 400, "BadRequestException: Name is 1025 bytes long"},
		{get, tablePath("tbl"), "", 404, "NoSuchTableException: Table does not exist: ns.tbl"},
		{get, namespacePath("ns", "tbl") + "/tables/files", "", 404, "NoSuchTableException: Table does not exist: ns.tbl.files"},
		{get, tablePath("view"), "", 404, "NoSuchTableException: Table does not exist: ns.view"},
		{del, tablePath("view"), "", 404, "NoSuchTableException: Table does not exist: ns.view"},
		{del, namespacePath("none") + "/tables/t", "", 404, "NoSuchTableException: Table does not exist: none.t"},
		{post, tablePath("tbl"), setProperty("a", "b"), 404, "NoSuchTableException: Table does not exist: ns.tbl"},
		{post, tablePath("view"), setProperty("a", "b"), 404, "NoSuchTableException: Table does not exist: ns.view"},
		{post, namespacePath("none") + "/tables/new", staged, 404, "NoSuchNamespaceException: Namespace does not exist: none"},
		{post, tablePath("view"), staged, 409, "AlreadyExistsException: View with same name already exists: ns.view"},
		{post, tablePath("table"), staged, 409, "CommitFailedException: Requirement failed: table already exists"},
		{
			post, tablePath("table"), `{"requirements":[{"type":"assert-table-uuid","uuid":"x"}],"updates":[]}`, 409,
			"CommitFailedException: Requirement failed: UUID does not match",
		},
		{post, tablePath("table"), update(`{"action":"frobnicate"}`), 400, "BadRequestException: "},
		{get, tablePath("tbl") + "/credentials", "", 404, "NoSuchTableException: Table does not exist: ns.tbl"},
		{post, tablePath("tbl") + "/unregister", "", 404, "NoSuchTableException: Table does not exist: ns.tbl"},

		{post, namespacePath("none") + "/register", registration("t", table.metadataLocation()), 404, "NoSuchNamespaceException: Namespace does not exist: none"},
		{post, register, registration("table", table.metadataLocation()), 409, "AlreadyExistsException: Table already exists: ns.table"},
		{post, register, registration("view", table.metadataLocation()), 409, "AlreadyExistsException: View with same name already exists: ns.view"},
		{post, register, registration("view", table.metadataLocation(), `"overwrite":true`), 409, "AlreadyExistsException: View with same name already exists: ns.view"},
		{post, register, registration("t", "file:/none/x.json"), 404, "NotFoundException: Failed to open input stream for file: file:/none/x.json"},
		{post, register, registration("t", view.metadataLocation()), 400, "BadRequestException: Invalid table metadata"},

		{post, "/v1/tables/rename", to("none", "ns", "t"), 404, "NoSuchTableException: Table does not exist: ns.none"},
		{post, "/v1/tables/rename", to("none", "non_existing", "t"), 404, "NoSuchTableException: Table does not exist: ns.none"},
		{post, "/v1/tables/rename", to("table", "non_existing", "t"), 404, "NoSuchNamespaceException: Namespace does not exist: non_existing"},
		{post, "/v1/tables/rename", to("table", "ns", "view"), 409, "AlreadyExistsException: Cannot rename ns.table to ns.view. View already exists"},
		{post, "/v1/tables/rename", to("table", "ns", "other"), 409, "AlreadyExistsException: Cannot rename ns.table to ns.other. Table already exists"},
		{post, "/v1/tables/rename", to("table", "ns", ""), 400, "BadRequestException: Field /destination/name must not be empty"},
		{post, "/v1/tables/rename", to("view", "ns", "t"), 404, "NoSuchTableException: Table does not exist: ns.view"},

		{get, namespacePath("none") + "/views", "", 404, "NoSuchNamespaceException: Namespace does not exist: none"},
		{post, namespacePath("none") + "/views", newView("v"), 404, "NoSuchNamespaceException: Namespace does not exist: none"},
		{post, viewsPath, newView("view"), 409, "AlreadyExistsException: View already exists: ns.view"},
		{post, viewsPath, newView("table"), 409, "AlreadyExistsException: Table with same name already exists: ns.table"},
		{post, viewsPath, twoQueries, 400, "IllegalArgumentException: Invalid view version: Cannot add multiple queries for dialect trino"},
		{get, viewPath("none"), "", 404, "NoSuchViewException: View does not exist: ns.none"},
		{get, namespacePath("none") + "/views/v", "", 404, "NoSuchViewException: View does not exist: none.v"},
		{get, viewPath("table"), "", 404, "NoSuchViewException: View does not exist: ns.table"},
		{del, viewPath("table"), "", 404, "NoSuchViewException: View does not exist: ns.table"},
		{post, viewPath("table"), setProperty("a", "b"), 404, "NoSuchViewException: View does not exist: ns.table"},
		{post, viewPath("view"), `{"requirements":[{"type":"assert-view-uuid","uuid":"x"}],"updates":[]}`, 409, "CommitFailedException: "},
		{post, registerView, registration("view", view.metadataLocation()), 409, "AlreadyExistsException: View already exists: ns.view"},
		{post, registerView, registration("table", view.metadataLocation()), 409, "AlreadyExistsException: Table with same name already exists: ns.table"},
		{post, namespacePath("none") + "/register-view", registration("v", view.metadataLocation()), 404, "NoSuchNamespaceException: Namespace does not exist: none"},
		{post, "/v1/views/rename", to("none", "non_existing", "v"), 404, "NoSuchNamespaceException: Namespace does not exist: non_existing"},
		{post, "/v1/views/rename", to("none", "ns", "v"), 404, "NoSuchViewException: View does not exist: ns.none"},
		{post, "/v1/views/rename", to("view", "ns", "table"), 409, "AlreadyExistsException: Cannot rename ns.view to ns.table. Table already exists"},
		{post, "/v1/views/rename", to("view", "ns", "view2"), 409, "AlreadyExistsException: Cannot rename ns.view to ns.view2. View already exists"},
	} {
		r := s.do(c.method, c.path, c.body)
		e, _ := r.body["error"].(map[string]any)
		if r.status != c.status || !strings.HasPrefix(r.message(), c.want) || e["code"] != float64(c.status) {
			t.Errorf("%s %s %.60s: %d %.300s\nwant %d %s", c.method, c.path, c.body, r.status, r.text, c.status, c.want)
		}
	}
	// The failed requests have not changed the catalog.
	for path, want := range map[string]string{
		tablesPath:         `{"identifiers":[{"name":"other","namespace":["ns"]},{"name":"table","namespace":["ns"]}],"next-page-token":null}`,
		viewsPath:          `{"identifiers":[{"name":"view","namespace":["ns"]},{"name":"view2","namespace":["ns"]}],"next-page-token":null}`,
		tablePath("table"): table.text,
	} {
		if r := s.get(path); r.text != want {
			t.Errorf("GET %s = %s, want %s", path, r.text, want)
		}
	}
	if files := s.metadataFiles(); len(files) != 4 {
		t.Errorf("metadata files = %q, want 4 with none left by failed requests", files)
	}
}

// The catalog advertises exactly the operations that it implements.
func TestAdvertisedOperations(t *testing.T) {
	t.Parallel()
	s := start(t, catalog.Config{})
	advertised := map[string]bool{}
	for _, endpoint := range s.get("/v1/config").body["endpoints"].([]any) {
		advertised[endpoint.(string)] = true
	}
	if len(advertised) != 31 {
		t.Errorf("advertised endpoints = %v, want 31", advertised)
	}
	for _, op := range generated.Operations {
		i := 0
		for accessCases[i].operation != op.ID {
			i++
		}
		c := accessCases[i]
		if status := s.do(c.method, c.path, c.body).status; (status == 501) == advertised[op.Endpoint()] {
			t.Errorf("%s: advertised = %v and status = %d, want 501 only if it is not advertised", op.Endpoint(), advertised[op.Endpoint()], status)
		}
	}
}

func TestWarehouses(t *testing.T) {
	t.Parallel()
	s := start(t, catalog.Config{Warehouses: []string{"main", "my lake"}})
	for query, status := range map[string]int{
		"": 200, "?warehouse=": 200, "?warehouse=main": 200, "?warehouse=my+lake": 200, "?warehouse=my%20lake": 200, "?warehouse=Main": 404,
	} {
		s.must(status, s.get("/v1/config"+query))
	}
	if r := s.get("/v1/config?warehouse=other"); r.message() != "NoSuchWarehouseException: Warehouse does not exist: other" {
		t.Errorf("GET /v1/config for another warehouse returned %s, want NoSuchWarehouseException", r.text)
	}
	s = start(t, catalog.Config{}) // accepts every name
	s.must(200, s.get("/v1/config?warehouse=any"))
}
