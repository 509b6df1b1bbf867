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

// After a purge, a large commit is replayed from its file, and a creation even without one if its
// record has the metadata. Without keys, the purge keeps no file.
func TestReplayOfLargeCommitAfterPurge(t *testing.T) {
	t.Parallel()
	const tables = "/v1/namespaces/a/tables"
	commit := `{"requirements":[],"updates":[{"action":"set-properties","updates":{"b":"c"}}]}`
	for flags, wantCreation := range map[string]int{
		"": 200,
		"--idempotency.max-stored-metadata=32KiB":                                     500,
		"--idempotency.max-stored-metadata=1MiB --idempotency.max-stored-body=256KiB": 500,
		"--idempotency.enabled=false":                                                 0,
	} {
		warehouse, creationKey, commitKey := t.TempDir(), newKey(t), newKey(t)
		p := start(t, append(strings.Fields(flags), "--catalog.warehouse", warehouse)...)
		p.createNamespace("a", newKey(t))
		creation := `{"name":"t","location":"file://` + warehouse + `/t","schema":{"type":"struct","fields":[]},` +
			`"properties":{"a":"` + strings.Repeat("x", 200_000) + `"}}`
		created := p.do(http.MethodPost, tables, creation, "Idempotency-Key", creationKey)
		first := p.do(http.MethodPost, tables+"/t", commit, "Idempotency-Key", commitKey)
		p.do(http.MethodDelete, tables+"/t?purgeRequested=true", "")
		recreated := p.do(http.MethodPost, tables, creation) // waits for the purge
		if first.status != 200 || recreated.status != 200 {
			t.Fatalf("the commit returned %d and the second creation %d, want 200", first.status, recreated.status)
		}
		if wantCreation == 0 {
			if _, err := os.Stat(strings.TrimPrefix(first.body["metadata-location"].(string), "file://")); !os.IsNotExist(err) {
				t.Errorf("with flags %q, stat of the purged file returned %v, want a missing file", flags, err)
			}
			continue
		}

		if retry := p.do(http.MethodPost, tables+"/t", commit, "Idempotency-Key", commitKey); retry.text != first.text {
			t.Errorf("with flags %q, the commit's retry returned %d %.200s, want the first response", flags, retry.status, retry.text)
		}
		if err := os.RemoveAll(warehouse + "/t"); err != nil {
			t.Fatal(err)
		}
		retry := p.do(http.MethodPost, tables, creation, "Idempotency-Key", creationKey)
		if retry.status != wantCreation || wantCreation == 200 && retry.text != created.text {
			t.Errorf("with flags %q, the creation's retry returned %d %.200s, want %d", flags, retry.status, retry.text, wantCreation)
		}
	}
}

// With default settings, the retry of a drop must not delete the table that was created in between.
func TestKeysAreHonoredByDefault(t *testing.T) {
	t.Parallel()
	const tables = "/v1/namespaces/a/tables"
	const create = `{"name":"t","schema":{"type":"struct","fields":[]}}`
	for flags, want := range map[string]int{"": http.StatusOK, "--idempotency.enabled=false": http.StatusNotFound} {
		p := start(t, strings.Fields(flags)...)
		key := newKey(t)
		p.createNamespace("a", newKey(t))
		for range 2 {
			if got := p.do(http.MethodPost, tables, create); got.status != http.StatusOK {
				t.Fatalf("%q: createTable returned %d", flags, got.status)
			}
			if got := p.do(http.MethodDelete, tables+"/t", "", "Idempotency-Key", key); got.status != http.StatusNoContent {
				t.Fatalf("%q: dropTable returned %d", flags, got.status)
			}
		}
		if got := p.do(http.MethodGet, tables+"/t", ""); got.status != want {
			t.Errorf("%q: loading the second table returned %d, want %d", flags, got.status, want)
		}
	}
}
