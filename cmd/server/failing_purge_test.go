package main

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit"
)

// A failing purge appears in the log and in the metrics, until an attempt succeeds.
func TestFailingPurge(t *testing.T) {
	t.Parallel()
	warehouse := t.TempDir()
	p := start(t, "--catalog.warehouse", warehouse)
	p.createNamespace("a", newKey(t))
	create := func() {
		p.do(http.MethodPost, "/v1/namespaces/a/tables", `{"name":"t","location":"`+warehouse+`/t","schema":{"type":"struct","fields":[]}}`)
	}
	awaitCount := func(count string) {
		testkit.Wait(t, "the count "+count, func() bool {
			return strings.Contains(p.do(http.MethodGet, "/metrics", "").text, "\nonceberg_catalog_failing_deletions "+count+"\n")
		})
	}
	create()
	files, err := filepath.Glob(warehouse + "/t/metadata/*.json")
	if len(files) != 1 {
		t.Fatalf("found files %v, %v, want exactly one", files, err)
	}
	if err := os.WriteFile(files[0], []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}
	p.do(http.MethodDelete, "/v1/namespaces/a/tables/t?purgeRequested=true", "")
	p.waitForLog("failed to delete files")
	awaitCount("1")

	os.Remove(files[0])
	create()
	awaitCount("0")
}
