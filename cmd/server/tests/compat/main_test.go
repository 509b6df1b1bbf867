//go:build compat

package compat

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/onceberg/onceberg/internal/testdb"
	"github.com/onceberg/onceberg/internal/testproc"
)

const (
	module         = "github.com/onceberg/onceberg"
	baselineCommit = "a6b550e"
)

// release has the folders with the source and the programs of a version of onceberg.
type release struct{ source, programs string }

var baseline, current release

func TestMain(m *testing.M) {
	os.Unsetenv("ONCEBERG_SPEC_DIR") // the baseline's server refuses unknown variables
	folder, err := os.MkdirTemp("", "onceberg-compat-")
	if err == nil {
		err = buildReleases(folder)
	}
	code := 1
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
	} else {
		code = testdb.Main(m).Run()
	}
	os.RemoveAll(folder)
	os.Exit(code)
}

func buildReleases(folder string) error {
	root, err := filepath.Abs("../../../..")
	if err != nil {
		return err
	}
	baseline = release{filepath.Join(folder, "source"), filepath.Join(folder, "baseline")}
	current = release{root, filepath.Join(folder, "current")}
	commands := []*exec.Cmd{
		command(root, "bash", "-eo", "pipefail", "-c", `mkdir "$1"; git archive "$0" | tar -x -C "$1"`, baselineCommit, baseline.source),
	}
	for _, r := range []release{baseline, current} {
		commands = append(commands, command(r.source, "go", "build", "-ldflags=-s", "-o", r.programs+"/", "./cmd/gen", "./cmd/conform", "./cmd/server"))
	}
	for _, cmd := range commands {
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w\n%s", cmd, err, out)
		}
	}
	return nil
}

func command(folder, program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	cmd.Dir = folder
	return cmd
}

// run runs a program in a folder and returns its standard output.
func run(t *testing.T, folder, program string, args ...string) string {
	t.Helper()
	return testproc.Output(t, command(folder, program, args...))
}

func (r release) program(name string) string { return filepath.Join(r.programs, name) }

// serve runs the migrations of a catalog server, starts it, and returns its URL.
func serve(t *testing.T, server string, flags ...string) string {
	t.Helper()
	folder := t.TempDir()
	flags = append([]string{"--listen=127.0.0.1:0", "--idempotency.enabled", "--idempotency.store-type=sql"}, flags...)
	run(t, folder, server, append([]string{"migrate"}, flags...)...)
	url, _ := testproc.Serve(t, command(folder, server, flags...))
	return url
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	check(t, err)
	return string(content)
}

func writeFile(t *testing.T, path, content string) {
	t.Helper()
	check(t, os.MkdirAll(filepath.Dir(path), 0o700))
	check(t, os.WriteFile(path, []byte(content), 0o600))
}
