//go:build compat

package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// TestStarterDataSurvivesUpgrades commits to one table with the server that 865bd0a's "gen init" wrote, then with that server after the
// steps "Keep your code" of the upgrade page of 0.4, and then with a new server.
func TestStarterDataSurvivesUpgrades(t *testing.T) {
	t.Parallel()
	baseline, data, commits := releaseOf(t, "865bd0a"), t.TempDir(), 0
	use := func(name, source string) {
		t.Run(name, func(t *testing.T) {
			server := filepath.Join(t.TempDir(), "server")
			run(t, source, "go", "build", "-ldflags=-s", "-o", server, ".")
			url, _ := testproc.Serve(t, command(data, server, "--listen=127.0.0.1:0"))
			post := func(path, body string) string {
				return run(t, data, "curl", "-sS", "--fail-with-body", url+"/v1/namespaces"+path, "-HContent-Type: application/json", "-d", body)
			}
			if commits++; commits == 1 {
				post("", `{"namespace":["n"]}`)
				post("/n/tables", `{"name":"t","schema":{"type":"struct","fields":[{"id":1,"name":"a","type":"int","required":true}]}}`)
			}
			got := post("/n/tables/t", fmt.Sprintf(`{"requirements":[],"updates":[
				{"action":"add-spec","spec":{"fields":[{"name":"b","source-id":1,"transform":"bucket[%d]"}]}},{"action":"set-default-spec","spec-id":-1},
				{"action":"add-snapshot","snapshot":{"snapshot-id":%[1]d,"sequence-number":%[1]d,"timestamp-ms":1,"manifest-list":"%[1]d.avro",
				"summary":{"operation":"append"}}},{"action":"set-snapshot-ref","ref-name":"main","type":"branch","snapshot-id":%[1]d}]}`, commits))
			if strings.Count(got, ".avro") != commits || strings.Count(got, "bucket[") != commits {
				t.Errorf("want %d snapshots and bucket partition fields, one per commit, in %s", commits, got)
			}
		})
	}
	dir := newStarterModule(t, baseline)
	use("released", filepath.Join(baseline.source, "examples/catalog"))

	// The manual no longer has these steps, but a server that has followed them must keep working.
	page := readFile(t, filepath.Join(releaseOf(t, "86d6441").source, "docs/upgrade.md"))
	_, functions, _ := strings.Cut(page, "## A server of gen init")
	_, functions, _ = strings.Cut(functions, "```go\n")
	functions, _, _ = strings.Cut(functions, "```")
	head, _, _ := strings.Cut(readFile(t, dir+"/metadata.go"), "\nfunc ")
	writeFile(t, dir+"/metadata.go", strings.Replace(head, "example.com/catalog/internal", module, 1)+functions)
	check(t, os.RemoveAll(dir+"/internal/metadata"))
	run(t, dir, current.binary("gen"), "--raw=TableMetadata", "--spec", filepath.Join(baseline.source, "spec/rest-catalog-open-api.yaml"),
		"--summaries", filepath.Join(baseline.source, "spec/summaries.yaml"))
	use("with the library's engine", dir)
	run(t, dir, "go", "test", "-vet=off", ".")
	use("new", filepath.Join(current.source, "examples/catalog"))
}
