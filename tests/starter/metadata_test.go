package starter

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/internal/metadata/metadatatest"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// checkUnknownMembers checks that fields from a newer spec survive the generated types.
func checkUnknownMembers(t *testing.T, url string) {
	t.Helper()
	url += "/v1/namespaces/team/tables"
	const unknown = `"future":9007199254740993`
	for _, step := range [][2]string{
		{"", `{"name": "newer", "properties": {"format-version": "1", "write.metadata.compression-codec": "gzip"},
			"schema": {"type": "struct", X, "fields": [{"id": 1, "name": "a", "type": "int", "required": false, X}]},
			"partition-spec": {"fields": [{"name": "a", "transform": "identity", "source-id": 1}]},
			"write-order": {X, "fields": [{"transform": "identity", "source-id": 1, "direction": "asc", "null-order": "nulls-last", X}]}}`},
		{"/newer", `{"requirements": [], "updates": [{"action": "upgrade-format-version", "format-version": 3},
			{"action": "add-encryption-key", "encryption-key": {"key-id": "k", "encrypted-key-metadata": "AAAA", X}}]}`},
	} {
		if got := send(t, http.MethodPost, url+step[0], "", strings.ReplaceAll(step[1], "X", unknown)); got.status != 200 {
			t.Fatalf("POST %s returned %+v, want 200", url+step[0], got)
		}
	}
	if got := send(t, http.MethodGet, url+"/newer", "", ""); strings.Count(got.body, unknown) != 5 {
		t.Errorf("loadTable returned %+v, want 5 unknown fields", got)
	}
}

// checkLargeTable commits to a table with many snapshots, and checks that the idempotency records
// stay small. folder is the server's data directory.
func checkLargeTable(t *testing.T, url, dir string) {
	t.Helper()
	url += "/v1/namespaces/team"
	file := filepath.Join(dir, "large.json")
	if err := os.WriteFile(file, metadatatest.WithSnapshots(dir+"/large", 2, 5000), 0o600); err != nil {
		t.Fatal(err)
	}
	send(t, http.MethodPost, url+"/register", uuid.Must(uuid.NewV7()).String(), fmt.Sprintf(`{"name": "large", "metadata-location": %q}`, file))
	key, commit := uuid.Must(uuid.NewV7()).String(), `{"requirements": [], "updates": [{"action": "add-snapshot", "snapshot":
		{"snapshot-id": 1, "sequence-number": 5001, "timestamp-ms": 1, "manifest-list": "new.avro", "summary": {"operation": "append"}}}]}`
	for _, replayed := range []string{"", "true"} {
		if got := send(t, http.MethodPost, url+"/tables/large", key, commit); got.replayed != replayed || !strings.Contains(got.body, "new.avro") {
			t.Fatalf("commit returned %d with replayed = %q, want %q and new.avro in the body: %.300s", got.status, got.replayed, replayed, got.body)
		}
	}
	db, err := sqlstore.OpenDB(t.Context(), "sqlite:"+filepath.Join(dir, "catalog.db"), sqlstore.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	var rows []map[string]any
	if err := db.NewRaw("SELECT * FROM iceberg_idempotency_key_meta").Scan(t.Context(), &rows); err != nil || len(rows) == 0 {
		t.Fatalf("found %d idempotency records (error: %v), want at least one", len(rows), err)
	}
	largest := 0
	for _, row := range rows {
		size := 0
		for _, value := range row {
			size += len(fmt.Sprintf("%s", value))
		}
		largest = max(largest, size)
	}
	if t.Logf("the largest record has %d bytes", largest); largest >= 4000 {
		t.Fail()
	}
}
