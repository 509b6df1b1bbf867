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
)

// Program returns a function that builds a command of this project at the first call and returns
// the path of the program. It passes the build flags to the go command:
//
//	var buildServer = testproc.Program("server", "-tags", "chaos")
//
// TestMain must call Main, which deletes the programs after the tests.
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
		path, err := buildOnce()
		if err != nil {
			tb.Fatal(err)
		}
		return path
	}
}

// Build builds a main package for one test, and returns the path of the program. It runs the go command in a
// folder, which may belong to another module.
func Build(tb testing.TB, dir, pkg string) (path string) {
	tb.Helper()
	path = filepath.Join(tb.TempDir(), "program")
	cmd := buildCommand(path, pkg)
	cmd.Dir = dir
	Output(tb, cmd)
	return path
}

// buildCommand returns a command that writes a program to path. It uses "go run", which keeps the linked program in
// the build cache, so that the tests of all packages share one build. With -exec, cp copies the program and nothing runs it.
// The build has the settings of the environment, as the demo and the tests themselves do.
func buildCommand(path, pkg string, flags ...string) *exec.Cmd {
	return exec.Command("go", slices.Concat([]string{"run", "-exec", "cp"}, flags, []string{pkg, path})...)
}

// binDir is the folder of the binDir. It exists while the tests run.
var binDir string

// Tests is implemented by *testing.M.
type Tests interface{ Run() int }

// Main is for TestMain. Run of the returned value runs the tests and then deletes the programs that
// they have built.
func Main(tests Tests) Tests { return runner{tests} }

type runner struct{ tests Tests }

// Run runs the tests, deletes the programs, and returns the exit code for os.Exit.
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
