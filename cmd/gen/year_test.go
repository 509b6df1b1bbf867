//go:build corpus

package main

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/upstream"
)

// TestCorpusSuccessiveSpecUpdates starts with Iceberg 1.11.0, adds an endpoint in an overlay, and
// updates the spec twice. The maintainer runs only go generate and gen stubs. After each step, the
// code in testdata/year retries every keyed operation.
func TestCorpusSuccessiveSpecUpdates(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	r := gen("", "init", "--generate", "--dir", dir, "--spec", upstream.Path(t, "iceberg-1.11.0.yaml"))
	if r.code != exitOK {
		t.Fatalf("gen init --generate = %+v, want success", r)
	}
	copyFile := func(from, to string) { writeFile(t, filepath.Join(dir, to), readText(t, from)) }
	copyFile("testdata/year/main.go", "main.go")
	config := filepath.Join(dir, "onceberg.yaml")

	var known []string
	for _, step := range []struct {
		name   string
		change func()
		added  string // a keyed operation that the step adds
	}{
		{"Iceberg 1.11.0", func() {}, "updateTable"},
		{"own endpoint", func() {
			copyFile("testdata/year/ours.yaml", "ours.yaml")
			writeFile(t, config, readText(t, config)+"\noverlays: [ours.yaml]\n")
		}, "compactTable"},
		{"today's spec", func() { copyFile(upstream.Path(t, upstream.Files[0]), "rest-catalog-open-api.yaml") }, "unregisterTable"},
		{"proposal 17543", func() { copyFile(upstream.Path(t, "corpus/prs/pr17543.yaml"), "rest-catalog-open-api.yaml") }, "dropTableV2"},
	} {
		step.change()
		runGo(t, dir, "generate", "./...")
		runGo(t, dir, "tool", "gen", "stubs", "--dir", "server", "--all")
		runGo(t, dir, "test", "-vet=off", "./server")
		replayed := strings.Fields(runGo(t, dir, "run", "-ldflags=-s", "."))
		if keyed := keyedOperations(t, config); !slices.Equal(replayed, keyed) {
			t.Fatalf("%s: replayed %v, want %v", step.name, replayed, keyed)
		}
		if slices.Contains(known, step.added) {
			t.Errorf("%s: %s is not new", step.name, step.added)
		}
		for _, id := range append(known, step.added) {
			if !slices.Contains(replayed, id) {
				t.Errorf("%s: %s is not replayed", step.name, id)
			}
		}
		known = replayed
	}
}

// keyedOperations returns the IDs of the operations that gen report lists as idempotent.
func keyedOperations(t *testing.T, config string) (ids []string) {
	t.Helper()
	var report struct {
		Operations []struct {
			ID         string
			Idempotent bool
		}
	}
	r := gen("", "report", "--format", "json", "--config", config)
	if err := json.Unmarshal([]byte(r.stdout), &report); err != nil {
		t.Fatalf("decoding the output of gen report: %v; result: %+v", err, r)
	}
	for _, op := range report.Operations {
		if op.Idempotent {
			ids = append(ids, op.ID)
		}
	}
	return ids
}
