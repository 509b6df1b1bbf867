package main

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/uuid"
)

// TestRestartWithMemoryStore checks a retry after a restart that has deleted the records. The
// response must not be a conflict with the namespace that the first attempt created.
func TestRestartWithMemoryStore(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "50%20 #1?") // special characters in DSNs
	create := func(p *process, key string) httpResponse {
		return p.do(http.MethodPost, "/v1/namespaces", `{"namespace":["ns"]}`, "Idempotency-Key", key)
	}
	key := uuid.Must(uuid.NewV7()).String()
	first := start(t, "--data-folder", dir, "--idempotency.enabled", memoryStore)
	if a := create(first, key); a.status != 200 {
		t.Fatalf("first create returned %d %s, want 200", a.status, a.text)
	}
	if code := first.stop(); code != 0 || !strings.Contains(first.stderr.String(), "records are kept in memory") {
		t.Errorf("exit code %d, want 0 and a warning about the in-memory store\n%s", code, first.stderr)
	}
	if _, err := os.Stat(filepath.Join(dir, "catalog.db")); err != nil {
		t.Error(err)
	}
	second := start(t, "--data-folder", dir, "--idempotency.enabled", memoryStore)
	if a := create(second, key); !a.isServerError("CommitStateUnknownException", "attempt of this request was lost") {
		t.Errorf("retry returned %d %s, want CommitStateUnknownException for a lost attempt", a.status, a.text)
	}
	if a := create(second, uuid.Must(uuid.NewV7()).String()); a.status != 409 || a.errorType() != "AlreadyExistsException" {
		t.Errorf("create with a new key returned %d %s, want 409 AlreadyExistsException", a.status, a.text)
	}
}
