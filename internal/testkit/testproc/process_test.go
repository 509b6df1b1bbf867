//go:build unix

package testproc_test

import (
	"os/exec"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(testproc.Main(m)) }

func TestProcess(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		script string
		kill   bool
		want   string // in the error; empty for none
	}{
		"killed":   {"echo here; exec sleep 60", true, ""},
		"failed":   {"echo here; echo trouble >&2; exit 3", false, "trouble"},
		"finished": {"echo here", false, "before it was killed"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lines := make(chan string, 1)
			var log testproc.Log
			p, err := testproc.Start(exec.Command("sh", "-c", test.script), &log, func(line string) { lines <- line })
			if err != nil {
				t.Fatal(err)
			}
			if line := <-lines; line != "here" {
				t.Errorf("the output is %q", line)
			}
			if test.kill {
				err = p.Kill()
			} else {
				<-p.Done()
				err = p.Err()
			}
			if test.want == "" && err != nil || test.want != "" && (err == nil || !strings.Contains(err.Error(), test.want)) {
				t.Errorf("error %v, want %q", err, test.want)
			}
			if second := p.Kill(); (second == nil) != (err == nil) {
				t.Errorf("the second Kill returns %v", second)
			}
			if err := p.Signal(9); err != nil {
				t.Errorf("Signal after the end: %v", err)
			}
			if text := log.Take(); strings.Contains(test.script, "trouble") != (text == "trouble\n") || log.String() != "" {
				t.Errorf("the log is %q, then %q", text, log.String())
			}
		})
	}
}
