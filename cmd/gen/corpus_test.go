//go:build corpus

package main

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/upstream"
)

// The server of gen init compiles with each proposed version of Iceberg's spec, and no schema becomes raw JSON.
func TestCorpusInit(t *testing.T) {
	t.Parallel()
	for _, name := range upstream.Find(t, "corpus/prs") {
		t.Run(name, func(t *testing.T) {
			folder := t.TempDir()
			if r := gen("", "init", "--dir", folder, "--spec", upstream.Path(t, name)); r.code != exitOK || strings.Contains(r.stderr, "raw JSON") {
				t.Fatalf("%+v", r)
			}
			build := exec.CommandContext(t.Context(), "go", "build", "./...")
			build.Dir, build.Env = folder, append(os.Environ(), "GOWORK=off")
			if out, err := build.CombinedOutput(); err != nil {
				t.Fatalf("go build: %v\n%s", err, out)
			}
		})
	}
}
