package main

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"testing"
	"time"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/runtime"

	"github.com/onceberg/onceberg/examples/internal/catalog"
)

func newTestServer(t *testing.T, dsn string) *server {
	t.Helper()
	s, err := openServer(t.Context(), dsn, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

// testToken returns the bearer token that the tests use.
func testToken() string {
	for token := range users { // any user
		return token
	}
	return ""
}

// TestConformance runs the conformance suites on every operation that the server advertises. It
// uses SQLite unless CATALOG_TEST_DSN is set.
func TestConformance(t *testing.T) {
	listener := httptest.NewServer(newTestServer(t, os.Getenv("CATALOG_TEST_DSN")).handler())
	defer listener.Close()
	target := conformance.Target{URL: listener.URL, Token: testToken()}
	// The short pause keeps the test quick. By default, the suite waits 45 seconds to see whether
	// keys expire too early.
	t.Run("keys", func(t *testing.T) {
		conformance.Test(t, target, conformance.Options{Strict: true, Pause: time.Millisecond})
	})
	t.Run("catalog", func(t *testing.T) {
		conformance.TestCatalog(t, target, conformance.Options{Strict: true, Only: catalogCases()})
	})
}

// repeatedCase matches the cases that repeat another one with a different format version, different
// fields, or a random order.
var repeatedCase = regexp.MustCompile(`^(v\d|omit|values|sequence)-`)

// catalogCases returns the names of the cases to run. With -short, it keeps only one variation of
// each kind.
func catalogCases() []string {
	if !testing.Short() {
		return nil // all cases
	}
	names := []string{"updateTable/v1-add-schema", "createTable/omit-properties", "updateTable/values-add-snapshot", "server/sequence-names"}
	for _, c := range conformance.CatalogCases() {
		if !repeatedCase.MatchString(c.ID) {
			names = append(names, c.Operation+"/"+c.ID)
		}
	}
	return names
}

// TestStagedTable shows how to test handlers by calling them directly, without HTTP.
func TestStagedTable(t *testing.T) {
	s := newTestServer(t, "")
	ctx := t.Context()
	sales := catalog.CreateNamespaceRequest{Namespace: []string{"sales"}}
	if _, err := s.createNamespace(ctx, catalog.CreateNamespaceInput{Body: sales}); err != nil {
		t.Fatal(err)
	}
	orders := catalog.CreateTableRequest{Name: "orders", StageCreate: new(true)}
	if _, err := s.createTable(ctx, catalog.CreateTableInput{Namespace: "sales", Body: orders}); err != nil {
		t.Fatal(err)
	}
	if err := s.tableExists(ctx, catalog.TableExistsInput{Namespace: "sales", Table: "orders"}); !isNotFound(err) {
		t.Errorf("a staged table must not exist: %v", err)
	}
}

// TestTimeout checks that a request that times out gets a 503, which clients can retry.
func TestTimeout(t *testing.T) {
	s := newTestServer(t, "")
	ctx, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	_, lookup := s.findNamespace(ctx, "sales")
	_, listing := s.childNamespaces(ctx, "")
	creation := s.insertNamespace(ctx, &namespaceRow{Name: "sales"})
	for _, err := range []error{lookup, listing, creation, s.drop(ctx, entry{kindTable, "sales", "orders"}), s.exec(ctx, "SELECT 1")} {
		if e, ok := errors.AsType[*runtime.Error](err); !ok || e.Status != http.StatusServiceUnavailable {
			t.Errorf("got %v, want a 503", err)
		}
	}
}
