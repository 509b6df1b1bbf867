//go:build unix

package testproc

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit"
)

// Program returns a function that builds cmd/<command> on first use and returns the binary's path.
// flags are passed to the go command:
//
//	var buildServer = testproc.Program("server", "-tags", "chaos")
//
// TestMain must call Main, which deletes the binaries after the tests.
func Program(command string, flags ...string) func(testing.TB) (path string) {
	buildOnce := sync.OnceValues(func() (string, error) {
		if binDir == "" {
			return "", errors.New("testproc: TestMain must call testproc.Main")
		}
		dir, err := os.MkdirTemp(binDir, "")
		if err != nil {
			return "", fmt.Errorf("testproc: %w", err)
		}
		path := filepath.Join(dir, command)
		if output, err := buildCommand(path, "github.com/onceberg/onceberg/cmd/"+command, flags...).CombinedOutput(); err != nil {
			return "", fmt.Errorf("go build cmd/%s: %w\n%s", command, err, output)
		}
		return path, nil
	})
	return func(tb testing.TB) string {
		tb.Helper()
		testkit.Need(tb, "cp")
		path, err := buildOnce()
		if err != nil {
			tb.Fatal(err)
		}
		return path
	}
}

// Build builds a main package for one test and returns the binary's path. The go command runs in
// dir, which may belong to another module.
func Build(tb testing.TB, dir, pkg string) (path string) {
	tb.Helper()
	testkit.Need(tb, "cp")
	path = filepath.Join(tb.TempDir(), "program")
	cmd := buildCommand(path, pkg)
	cmd.Dir = dir
	Output(tb, cmd)
	return path
}

// buildCommand returns a command that writes pkg's binary to path. It uses "go run", which keeps
// the linked binary in the build cache, so that the tests of all packages share one build. With
// "-exec cp", the binary is copied instead of run. The build inherits the environment's settings,
// as the demo and the tests themselves do.
func buildCommand(path, pkg string, flags ...string) *exec.Cmd {
	return exec.Command("go", slices.Concat([]string{"run", "-exec", "cp"}, flags, []string{pkg, path})...)
}

// binDir holds the binaries built by Program. It exists only while the tests run.
var binDir string

// Tests is implemented by *testing.M.
type Tests interface{ Run() int }

// Main wraps tests for TestMain, so that Run also deletes the binaries that the tests built.
func Main(tests Tests) Tests { return runner{tests} }

type runner struct{ tests Tests }

// Run runs the tests, deletes the binaries, and returns the exit code for os.Exit.
func (r runner) Run() (code int) {
	dir, err := os.MkdirTemp("", "onceberg-programs-")
	if err != nil {
		fmt.Fprintln(os.Stderr, "testproc:", err)
		return 1
	}
	binDir = dir
	defer func() {
		if err := os.RemoveAll(dir); err != nil {
			fmt.Fprintln(os.Stderr, "testproc:", err)
			code = max(code, 1)
		}
	}()
	return r.tests.Run()
}
