package testkit

import (
	"fmt"
	"os/exec"
	"testing"
)

// installCommands maps programs to the commands that install them. Any other program is assumed to
// come from the Debian package of the same name.
var installCommands = map[string]string{
	"cp":     "apt-get install coreutils",
	"curl":   "scripts/deps quick",
	"jq":     "scripts/deps quick",
	"mkfifo": "apt-get install coreutils",
	"sh":     "apt-get install dash",
}

// Need calls [Missing] unless every program is in PATH.
func Need(tb testing.TB, programs ...string) {
	tb.Helper()
	for _, program := range programs {
		if _, err := exec.LookPath(program); err == nil {
			continue
		}
		install, ok := installCommands[program]
		if !ok {
			install = "apt-get install " + program
		}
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
	tb.Skip(err)
}
