package testkit

import (
	"cmp"
	"fmt"
	"os/exec"
	"runtime"
	"testing"
)

// packages maps programs to the packages that provide them, if their names differ.
var packages = map[string]string{"cp": "coreutils", "etcd": "etcd-server", "mkfifo": "coreutils", "sh": "dash"}

// InstallCommand returns the command that installs a Debian package or, on macOS, a Homebrew
// formula.
func InstallCommand(name string) string {
	if runtime.GOOS == "darwin" {
		return "brew install " + name
	}
	return "sudo apt-get install " + name
}

// Need calls [Missing] unless every program is in PATH.
func Need(tb testing.TB, programs ...string) {
	tb.Helper()
	for _, program := range programs {
		if _, err := exec.LookPath(program); err == nil {
			continue
		}
		install := InstallCommand(cmp.Or(packages[program], program))
		Missing(tb, fmt.Errorf("%s is not installed; run `%s`", program, install))
	}
}

// Missing ends a test that needs a program that isn't installed. It fails the test in a full run,
// even under -short, and skips it otherwise. The error should name the installation command.
func Missing(tb testing.TB, err error) {
	tb.Helper()
	if isFullRun() {
		tb.Fatal(err)
	}
	tb.Skip("missing program: " + err.Error()) // scripts/test-quick looks for this prefix
}
