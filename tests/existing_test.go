//go:build unix

package tests

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// TestExistingServer follows docs/library/existing-server.md with an Echo server from plain oapi-codegen, and runs the conformance suite.
func TestExistingServer(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	if err := os.CopyFS(folder, os.DirFS("testdata/existing")); err != nil {
		t.Fatal(err)
	}
	execute(t, folder, "go", "mod", "init", "acme/lake")
	execute(t, "..", "go", "run", "./cmd/gen", "init", "--dir", folder)
	execute(t, folder, "go", "build", "./...")

	_, diff, _ := strings.Cut(readFiles(t, ".md")["docs/library/existing-server.md"], "```diff\n")
	diff, _, _ = strings.Cut(diff, "```")
	if added := strings.Count(diff, "\n+"); added == 0 || added > 15 {
		t.Fatalf("the diff adds %d lines, want 1 to 15", added)
	}
	applyDiff(t, filepath.Join(folder, "main.go"), diff)
	execute(t, folder, "go", "mod", "tidy")

	cmd := exec.Command(testproc.Build(t, folder, "."))
	cmd.Dir = folder
	url, _ := testproc.Serve(t, cmd)
	conformance.Test(t, conformance.Target{URL: url, Token: "token-of-first", SecondToken: "token-of-second"}, conformance.Options{Strict: true})
}

// applyDiff inserts each added line of a diff after the unchanged line before it.
func applyDiff(t *testing.T, file, diff string) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	done, rest := "", string(text)
	for line := range strings.Lines(diff) {
		switch before, after, found := strings.Cut(rest, line[1:]); {
		case line[0] == '+':
			done += line[1:]
		case line[0] == ' ' && found:
			done, rest = done+before+line[1:], after
		case line[0] != '@':
			t.Fatalf("cannot apply %q", line)
		}
	}
	if err := os.WriteFile(file, []byte(done+rest), 0o600); err != nil {
		t.Fatal(err)
	}
}
