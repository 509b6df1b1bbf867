//go:build unix

package testproc_test

import (
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"go.uber.org/goleak"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(testproc.Main(m)) }

func TestProcess(t *testing.T) {
	t.Parallel()
	testkit.Need(t, "sh")
	for name, test := range map[string]struct {
		script string
		kill   bool
		want   string // in the error; empty for none
	}{
		"killed":   {"echo here; exec sleep 3600", true, ""},
		"failed":   {"echo here; echo trouble >&2; exit 3", false, "exit status 3"},
		"finished": {"echo here", false, "before it was killed"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p, err := testproc.Start(exec.Command("sh", "-c", test.script))
			if err != nil {
				t.Fatal(err)
			}
			testkit.Wait(t, "the output", func() bool { return strings.Contains(p.Log.String(), "here\n") })
			if !test.kill {
				if _, err := p.WaitForURL(t.Context()); err == nil || (p.Err() == nil) != (name == "finished") {
					t.Errorf("WaitForURL() = %v, Err() = %v", err, p.Err())
				}
			}
			err = p.Kill()
			if test.want == "" && err != nil || test.want != "" && (err == nil || !strings.Contains(err.Error(), test.want)) {
				t.Errorf("error %v, want %q", err, test.want)
			}
			if second := p.Kill(); (second == nil) != (err == nil) {
				t.Errorf("second Kill() = %v, want the same outcome as the first", second)
			}
			if err := p.Signal(9); err != nil {
				t.Errorf("Signal() after exit = %v, want nil", err)
			}
			if text := p.Log.Take(); strings.Contains(test.script, "trouble") != strings.Contains(text, "trouble\n") || p.Log.String() != "" {
				t.Errorf("the log is %q, then %q", text, p.Log.String())
			}
		})
	}
}

// Serve ignores the standard error, and waits for the whole URL. A stopped server is no failure.
func TestServe(t *testing.T) {
	t.Parallel()
	testkit.Need(t, "sh")
	url, p := testproc.Serve(t, exec.Command("sh", "-c", "echo http://127.0.0.1:1 >&2; printf 'on http://127.0.0.1:2'; sleep 0.1; echo 3; exec sleep 3600"))
	if err := p.Stop(syscall.SIGTERM); url != "http://127.0.0.1:23" || err != nil {
		t.Errorf("Serve() = %s, Stop() = %v; want http://127.0.0.1:23, nil", url, err)
	}
}
