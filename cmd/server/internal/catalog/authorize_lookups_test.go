package catalog_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
)

// newLookupCatalog returns a catalog in which some tables share their name with a namespace.
func newLookupCatalog(t *testing.T, databaseKind string) catalog.Config {
	t.Helper()
	config := newConfig(t, catalog.Config{}, databaseKind)
	admin := newAuthorizedHandler(t, config, nil)
	for _, request := range []struct{ path, body string }{
		{"", `{"namespace":["n"]}`},
		{"", `{"namespace":["n","open_twin"]}`},
		{"", `{"namespace":["n","open_parent","files"]}`},
		{"/n/tables", newTable("open")},
		{"/n/tables", newTable("open_twin")},
		{"/n/tables", newTable("open_parent")},
		{"/n/tables", newTable("closed")},
		{"/n/views", newView("open_view")},
		{"/n%1Fopen_twin/tables", newTable("history")},
		{"/n%1Fopen_parent%1Ffiles/tables", newTable("tag_a")},
	} {
		if r := send(admin, "admin", "POST", "/v1/namespaces"+request.path, request.body); r.status != http.StatusOK {
			t.Fatalf("POST %s returned %d %s, want 200", request.body, r.status, r.text)
		}
	}
	return config
}

// allowOpen allows listing top-level namespaces, and reading the names that start with "open".
func allowOpen(_ string, a catalog.Access) (bool, error) {
	if a.Action == catalog.ActionList {
		return len(a.Namespace) == 1, nil
	}
	return a.Action == catalog.ActionRead && strings.HasPrefix(a.Name, "open"), nil
}

func TestDeniedLookups(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		request string
		status  int
		text    string
	}{
		"a metadata table":               {request: "GET n%1Fopen/tables/files", status: 404, text: "NoSuchTableException"},
		"a metadata table as a view":     {request: "GET n%1Fopen/views/files", status: 404, text: "NoSuchViewException"},
		"a metadata table of a branch":   {request: "GET n%1Fopen%1Ffiles/tables/branch_b", status: 404, text: "n.open.files.branch_b"},
		"a suffix with a readable name":  {request: "GET n%1Fopen%1Fopen/tables/branch_b", status: 404},
		"three levels below a table":     {request: "GET n%1Fopen%1Fa%1Fb/tables/c", status: 403},
		"below a forbidden table":        {request: "GET n%1Fclosed/tables/files", status: 403, text: "read table n.closed.files"},
		"below a missing table":          {request: "GET n%1Fopen_missing/tables/files", status: 403},
		"below a view":                   {request: "GET n%1Fopen_view/tables/files", status: 403},
		"a top-level namespace":          {request: "GET open/tables/files", status: 403},
		"a table in a table's namesake":  {request: "GET n%1Fopen_twin/tables/history", status: 403},
		"no table in a table's namesake": {request: "GET n%1Fopen_twin/tables/files", status: 403},
		"a namespace without its parent": {request: "GET n%1Fopen_parent%1Ffiles/tables/tag_a", status: 403},
		"another operation":              {request: "DELETE n%1Fopen/tables/files", status: 403},

		"a listable namespace":              {request: "HEAD n", status: 204},
		"a missing listable namespace":      {request: "HEAD missing", status: 404},
		"a listable namespace's properties": {request: "GET n", status: 403},
		"a forbidden namespace":             {request: "HEAD n%1Fopen_twin", status: 403},
	}
	for kind := range databases {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			handler := newAuthorizedHandler(t, newLookupCatalog(t, kind), &authorizer{allow: allowOpen})
			for name, test := range tests {
				method, path, _ := strings.Cut(test.request, " ")
				r := send(handler, "ann", method, "/v1/namespaces/"+path, "")
				if r.status != test.status || !strings.Contains(r.text, test.text) {
					t.Errorf("%s: got %d %s, want %d with %q", name, r.status, r.text, test.status, test.text)
				}
			}
		})
	}
}

func TestLookupWithAuthorizerError(t *testing.T) {
	t.Parallel()
	config := newLookupCatalog(t, "sqlite")
	for name, test := range map[string]struct {
		failingCall int
		err         error
		status      int
	}{
		"its own call fails":           {failingCall: 1, err: errors.New("failed"), status: 403},
		"its own call returns 403":     {failingCall: 1, err: runtime.Errorf(403, "", "Suspended"), status: 403},
		"its own call returns 401":     {failingCall: 1, err: runtime.Errorf(401, "", "Expired"), status: 401},
		"the extra call fails":         {failingCall: 2, err: errors.New("failed"), status: 403},
		"the extra call returns 404":   {failingCall: 2, err: runtime.Errorf(404, "", "No policy"), status: 403},
		"the extra call has an outage": {failingCall: 2, err: runtime.Errorf(503, "", "Later"), status: 503},
	} {
		for _, request := range []string{"HEAD n", "GET n%1Fopen/views/files", "GET n%1Fopen%1Ffiles/tables/branch_b"} {
			calls := 0
			failing := &authorizer{allow: func(principal string, a catalog.Access) (bool, error) {
				calls++
				if calls == test.failingCall {
					return true, test.err
				}
				return allowOpen(principal, a)
			}}
			method, path, _ := strings.Cut(request, " ")
			r := send(newAuthorizedHandler(t, config, failing), "ann", method, "/v1/namespaces/"+path, "")
			if r.status != test.status {
				t.Errorf("%s: %s returned %d %s, want %d", name, request, r.status, r.text, test.status)
			}
		}
	}
}

func TestLookupWithDatabaseError(t *testing.T) {
	t.Parallel()
	for _, damage := range []string{
		"ALTER TABLE iceberg_tables RENAME TO lost",
		"UPDATE iceberg_namespaces SET properties = '{'",
	} {
		config := newLookupCatalog(t, "sqlite")
		handler := newAuthorizedHandler(t, config, &authorizer{allow: allowOpen})
		if _, err := config.DB.ExecContext(t.Context(), damage); err != nil {
			t.Fatal(err)
		}
		r := send(handler, "ann", "GET", "/v1/namespaces/n%1Fopen_twin/tables/files", "")
		if r.status != 500 || !strings.HasSuffix(r.message(), "Internal server error") {
			t.Errorf("after %s, got %d %s, want a 500 without details", damage, r.status, r.text)
		}
	}
}

func TestLoadTableWithEmptyNamespace(t *testing.T) {
	t.Parallel()
	config := newConfig(t, catalog.Config{}, "sqlite")
	withoutRules, c := newHandler(t, config, "", nil, nil)
	for name, handler := range map[string]http.Handler{
		"with rules":      newAuthorizedHandler(t, config, &authorizer{allow: allowOpen}),
		"without rules":   withoutRules,
		"without a guard": generated.Handler(c.API(), nil),
	} {
		const path = "/v1/namespaces//tables/sales"
		if r := send(handler, "ann", "GET", path, ""); r.status != 404 || !strings.Contains(r.text, "NoSuchTableException") {
			t.Errorf("%s: the load returned %d %s, want 404 NoSuchTableException", name, r.status, r.text)
		}
		if r := send(handler, "ann", "DELETE", path, ""); r.status != 400 {
			t.Errorf("%s: the drop returned %d %s, want 400", name, r.status, r.text)
		}
	}
}
