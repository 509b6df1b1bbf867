package docs

import (
	"database/sql"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/manual"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/sqlguard"
)

const troubleshootingPage = "docs/troubleshooting.md"

// TestDocumentedSharedStoreCheck runs the check from docs/tasks/deploy.md against two nodes that
// share a database and one that doesn't.
func TestDocumentedSharedStoreCheck(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for i, database := range []string{"shared.db", "shared.db", "own.db"} {
		guard, closeGuard, err := sqlguard.Open(t.Context(), "sqlite:"+filepath.Join(dir, database), runtime.Config{HideLifetime: true})
		if err != nil {
			t.Fatal(err)
		}
		node := runtime.Protect(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(http.StatusNotFound)
			w.Write([]byte(`{"error":{"message":"missing","type":"NoSuchNamespaceException","code":404}}`))
		}), guard)
		request, response := httptest.NewRequest(http.MethodDelete, "/v1/namespaces/no-such-namespace", nil), httptest.NewRecorder()
		request.Header = http.Header{"Authorization": {"Bearer token"}, "Idempotency-Key": {"00000000-0000-7000-8000-0123456789ab"}}
		node.ServeHTTP(response, request)
		closeGuard()
		if isReplayed := response.Header().Get("Idempotency-Replayed") == "true"; response.Code != http.StatusNotFound || isReplayed != (i == 1) {
			t.Errorf("node %d returned %d %v, want 404 with replayed = %t", i, response.Code, response.Header(), i == 1)
		}
	}
}

// TestTroubleshootingQueries checks that each query on the page finds the record for the page's
// example commit.
func TestTroubleshootingQueries(t *testing.T) {
	t.Parallel()
	page, file := repositoryFiles(t)[troubleshootingPage], filepath.Join(t.TempDir(), "records.db")
	guard, closeGuard, err := sqlguard.Open(t.Context(), "sqlite:"+file, runtime.Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer closeGuard()
	server := runtime.Protect(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.Write([]byte("{}"))
	}), guard)
	request := httptest.NewRequest(http.MethodPost, "/v1/namespaces/sales/tables/orders", strings.NewReader(`{"requirements":[],"updates":[]}`))
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Idempotency-Key", regexp.MustCompile(`key=([\w-]{36})`).FindStringSubmatch(page)[1])
	response := httptest.NewRecorder()
	if server.ServeHTTP(response, request); response.Code != http.StatusOK {
		t.Fatalf("the request returned %d %s, want 200", response.Code, response.Body)
	}

	db, err := sql.Open("sqlite", file)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	count := 0
	for _, block := range manual.CodeBlock.FindAllStringSubmatch(page, -1) {
		if block[1] != "sql" {
			continue
		}
		count++
		var status int
		query := "SELECT http_status FROM (" + strings.TrimSuffix(block[2], ";\n") + ")"
		if err := db.QueryRowContext(t.Context(), query).Scan(&status); err != nil || status != http.StatusOK {
			t.Errorf("query returned status %d (error: %v), want 200:\n%s", status, err, block[2])
		}
	}
	if count == 0 {
		t.Error("the page has no queries")
	}
}
