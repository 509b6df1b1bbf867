//go:build unix

package testproc_test

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

var (
	gen     = testproc.Program("gen")
	unknown = testproc.Program("no-such-command")
)

func TestProgram(t *testing.T) {
	t.Parallel()
	path := gen(t)
	if out, err := exec.Command(path, "--help").CombinedOutput(); err != nil || !strings.Contains(string(out), "generate") {
		t.Errorf("--help: got error %v and this output, want the usage:\n%s", err, out)
	}
	before, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	second := gen(t)
	if after, err := os.Stat(second); err != nil || !os.SameFile(before, after) {
		t.Errorf("the program was built twice: %v", err)
	}
	failed := &fatalRecorder{TB: t}
	if unknown(failed); !strings.Contains(failed.message, "no-such-command") {
		t.Errorf("building an unknown command failed with %q", failed.message)
	}
}

type fatalRecorder struct {
	testing.TB
	message string
}

func (r *fatalRecorder) Fatal(args ...any) { r.message = fmt.Sprint(args...) }
