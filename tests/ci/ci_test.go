// Package ci_test tests the CI scripts against loopback servers and stubbed tools.
package ci_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit"
)

const root = "../.."

// checkout is a temporary directory with copies of the scripts under test. Copying them also
// invalidates cached test results when they change.
//
// The tests aren't parallel, because forking while a script is being written can cause ETXTBSY.
type checkout struct {
	t   *testing.T
	dir string
	env []string
}

func newCheckout(t *testing.T, scripts ...string) *checkout {
	t.Helper()
	testkit.Need(t, "bash", "curl")
	c := &checkout{t: t, dir: t.TempDir()}
	c.env = []string{"PATH=" + filepath.Join(c.dir, "bin") + ":" + os.Getenv("PATH")}
	for _, name := range scripts {
		c.write(name, read(t, root, name))
	}
	return c
}

func (c *checkout) write(name, text string) {
	c.t.Helper()
	file := filepath.Join(c.dir, name)
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		c.t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o700); err != nil {
		c.t.Fatal(err)
	}
}

// run runs a shell command, checks its exit code and expected messages, and returns its output.
func (c *checkout) run(command string, code int, messages ...string) string {
	c.t.Helper()
	cmd := exec.CommandContext(c.t.Context(), "bash", "-c", command)
	cmd.Dir = c.dir
	cmd.Env = c.env
	out, err := cmd.CombinedOutput()
	c.t.Logf("$ %s\n%s", command, out)
	if got := cmd.ProcessState.ExitCode(); got != code {
		c.t.Errorf("exit code = %d (%v), want %d", got, err, code)
	}
	for _, message := range messages {
		if !strings.Contains(string(out), message) {
			c.t.Errorf("output lacks %q", message)
		}
	}
	return string(out)
}

func read(t *testing.T, dir, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
