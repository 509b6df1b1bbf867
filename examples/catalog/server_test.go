package main

import (
	"encoding/json"
	"net/http/httptest"
	"os"
	"testing"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/runtime"

	"github.com/onceberg/onceberg/examples/catalog/catalog"
)

func newTestServer(t *testing.T, dsn string) *server {
	t.Helper()
	s, err := openServer(t.Context(), t.TempDir(), dsn)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

// TestConformance tests all operations that the server advertises. It uses SQLite, or the database
// in CATALOG_TEST_DSN.
func TestConformance(t *testing.T) {
	listener := httptest.NewServer(newTestServer(t, os.Getenv("CATALOG_TEST_DSN")).handler())
	defer listener.Close()
	target := conformance.Target{URL: listener.URL}
	for target.Token = range users { // any user
		break
	}
	t.Run("keys", func(t *testing.T) { conformance.Test(t, target) })
	t.Run("catalog", func(t *testing.T) { conformance.TestCatalog(t, target) })
}

// TestStagedTable calls handlers without HTTP.
func TestStagedTable(t *testing.T) {
	s, ctx := newTestServer(t, ""), t.Context()
	sales := catalog.CreateNamespaceRequest{Namespace: []string{"sales"}}
	if _, err := s.createNamespace(ctx, catalog.CreateNamespaceInput{Body: sales}); err != nil {
		t.Fatal(err)
	}
	body := []byte(`{"name": "orders", "stage-create": true,
		"schema": {"type": "struct", "fields": [{"id": 1, "name": "id", "type": "long", "required": true}]}}`)
	in := catalog.CreateTableInput{Namespace: "sales"}
	if err := json.Unmarshal(body, &in.Body); err != nil {
		t.Fatal(err)
	}
	if _, err := s.createTable(runtime.WithRawBody(ctx, body), in); err != nil {
		t.Fatal(err)
	}
	if err := s.tableExists(ctx, catalog.TableExistsInput{Namespace: "sales", Table: "orders"}); !isNotFound(err) {
		t.Errorf("a staged table must not exist: %v", err)
	}
}
