//go:build corpus

package main

import (
	"os/exec"
	"slices"
	"testing"

	"github.com/onceberg/onceberg/internal/upstream"
)

// TestCorpusInitCompiles compiles the server of "gen init" with Iceberg's specs that have keys, and with proposed changes.
func TestCorpusInitCompiles(t *testing.T) {
	for _, name := range slices.Concat(upstream.Files[:2], upstream.Find(t, "corpus/prs")) {
		t.Run(name, func(t *testing.T) {
			folder := t.TempDir()
			if r := gen("", "init", "--dir", folder, "--spec", upstream.Path(t, name)); r.code != exitOK {
				t.Fatalf("%+v", r)
			}
			build := exec.CommandContext(t.Context(), "go", "build", "./...")
			build.Dir = folder
			build.Env = append(build.Environ(), "GOWORK=off")
			if text, err := build.CombinedOutput(); err != nil {
				t.Errorf("%v\n%s", err, text)
			}
		})
	}
}
