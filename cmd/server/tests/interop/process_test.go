//go:build interop

package interop

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"
	"time"
)

const (
	startTimeout = 10 * time.Minute // Trino needs minutes on a busy machine
	stopTimeout  = 30 * time.Second
	pollEvery    = 50 * time.Millisecond
)

// process is a running program. It ends with the test.
type process struct {
	cmd  *exec.Cmd
	log  string
	done chan struct{} // closed when it has ended
}

// launch starts a program and writes its output to a log in dir. The program gets only a few
// variables of the environment.
func launch(t *testing.T, dir, name string, env []string, program string, args ...string) *process {
	t.Helper()
	p := &process{cmd: exec.Command(program, args...), log: filepath.Join(dir, name+".log"), done: make(chan struct{})}
	log, err := os.Create(p.log)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	p.cmd.Stdout, p.cmd.Stderr = log, log
	p.cmd.Env = append([]string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + os.Getenv("HOME"), "TMPDIR=" + t.TempDir(),
		"LC_ALL=C.UTF-8",
	}, env...)
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	dieWithParent(p.cmd.SysProcAttr)
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		defer close(p.done)
		_ = p.cmd.Wait() // the status after a signal does not matter
	}()
	t.Cleanup(func() { p.stop(t) })
	return p
}

// stop sends SIGTERM, and then SIGKILL.
func (p *process) stop(t *testing.T) {
	for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
		if err := p.cmd.Process.Signal(signal); err != nil && !errors.Is(err, os.ErrProcessDone) {
			t.Error(err)
		}
		select {
		case <-p.done:
			return
		case <-time.After(stopTimeout):
			t.Errorf("%s did not end on %v", p.cmd.Path, signal)
		}
	}
}

// waitUntil waits until the condition is true. If the process ends before, the test fails with the
// message unmet.
func (p *process) waitUntil(t *testing.T, unmet string, condition func() bool) {
	t.Helper()
	deadline := time.After(startTimeout)
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	for !condition() {
		select {
		case <-p.done:
			text, _ := os.ReadFile(p.log)
			t.Fatalf("%s has ended; it %s:\n%s", p.cmd.Path, unmet, text)
		case <-deadline:
			t.Fatalf("timeout: %s %s; see %s", p.cmd.Path, unmet, p.log)
		case <-tick.C:
		}
	}
}

// awaitLog waits until the log matches a pattern, and returns the text of the pattern's group.
func (p *process) awaitLog(t *testing.T, pattern *regexp.Regexp) string {
	t.Helper()
	var found string
	p.waitUntil(t, "has not printed "+pattern.String(), func() bool {
		text, err := os.ReadFile(p.log)
		if err != nil {
			return false
		}
		m := pattern.FindSubmatch(text)
		if m != nil {
			found = string(m[1])
		}
		return m != nil
	})
	return found
}

// command returns a command whose process group is killed when ctx ends.
func command(ctx context.Context, folder, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir = folder
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	dieWithParent(cmd.SysProcAttr)
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = stopTimeout
	return cmd
}

// runToFile runs a command and writes its output to a file. An error contains the end of the output.
func runToFile(cmd *exec.Cmd, output string) error {
	file, err := os.Create(output)
	if err != nil {
		return err
	}
	defer file.Close()
	cmd.Stdout = file
	if cmd.Stderr == nil {
		cmd.Stderr = file
	}
	if err := cmd.Run(); err != nil {
		text, _ := os.ReadFile(output)
		return fmt.Errorf("%s: %w\n%s", cmd.Path, err, text[max(0, len(text)-2000):])
	}
	return nil
}
