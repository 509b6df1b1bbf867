package server

import (
	"net/http"
	"path/filepath"
	"testing"

	"github.com/onceberg/onceberg/store/sqlstore"
)

// TestCreateNamespaceIsReplayed uses the helpers that gen stubs writes to server_test.go.
func TestCreateNamespaceIsReplayed(t *testing.T) {
	db, err := sqlstore.OpenDB(t.Context(), "sqlite:"+filepath.Join(t.TempDir(), "test.db"), sqlstore.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	s, err := New(t.Context(), db)
	if err != nil {
		t.Fatal(err)
	}
	req := newKeyedRequest(t, http.MethodPost, startTestServer(t, s)+"/v1/namespaces", `{"namespace":["sales"]}`)

	resp, first := sendRequest(t, req)
	if resp.StatusCode != http.StatusOK {
		t.Fatalf("got %d %s, want 200", resp.StatusCode, first)
	}
	resp, second := sendRequest(t, req)
	if resp.Header.Get("Idempotency-Replayed") != "true" || second != first {
		t.Errorf("got %d %s, want a replay of %s", resp.StatusCode, second, first)
	}
}
