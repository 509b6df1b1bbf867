//go:build unix

package testproc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/onceberg/onceberg/internal/testkit"
	_ "github.com/onceberg/onceberg/internal/testkit/testenv" // children inherit a clean environment
)

const (
	startTimeout = 10 * time.Minute // Trino needs minutes on a busy machine
	stopTimeout  = time.Minute
)

// Process is a command running in the background.
type Process struct {
	// Log captures standard output and standard error, unless the command sets its own writers.
	Log Log

	cmd     *exec.Cmd
	stdout  Log
	stopped atomic.Bool // set by Stop
	done    chan struct{}
	err     error // result of cmd.Wait; set before done is closed
}

// Start starts a process, which the caller must stop. Most tests should use Run or Serve instead.
// On Linux, the process is killed when the test process dies.
func Start(cmd *exec.Cmd) (*Process, error) {
	p := &Process{cmd: cmd, done: make(chan struct{})}
	if cmd.Stdout == nil {
		cmd.Stdout = io.MultiWriter(&p.Log, &p.stdout)
	}
	if cmd.Stderr == nil {
		cmd.Stderr = &p.Log
	}
	cmd.SysProcAttr = cmp.Or(cmd.SysProcAttr, &syscall.SysProcAttr{})
	SignalWithParent(cmd.SysProcAttr, syscall.SIGKILL)
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	go func() {
		defer close(p.done)
		p.err = cmd.Wait()
	}()
	return p, nil
}

// WaitUntil polls until ready returns true. It returns an error if the process exits, ctx is done
// or startTimeout passes first.
func (p *Process) WaitUntil(ctx context.Context, ready func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	if err := testkit.Poll(ctx, func() bool { return p.exited() || ready() }); err != nil {
		return fmt.Errorf("%s is not ready: %w", p.cmd.Path, err)
	}
	if p.exited() {
		return fmt.Errorf("%s exited before it was ready: %v", p.cmd.Path, p.cmd.ProcessState)
	}
	return nil
}

var loopbackURL = regexp.MustCompile(`(http://127\.0\.0\.1:\d+)\D`)

// WaitForURL waits for the first 127.0.0.1 URL on standard output and returns it.
func (p *Process) WaitForURL(ctx context.Context) (url string, err error) {
	err = p.WaitUntil(ctx, func() bool {
		if match := loopbackURL.FindStringSubmatch(p.stdout.String()); match != nil {
			url = match[1]
		}
		return url != ""
	})
	return url, err
}

func (p *Process) exited() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// PID returns the process ID.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Done returns a channel that is closed when the process exits.
func (p *Process) Done() <-chan struct{} { return p.done }

// Err waits for the process to exit, and returns nil if the exit status is 0.
func (p *Process) Err() error {
	<-p.done
	return p.err
}

// Stop sends sig and waits for the process to exit. After a minute, it kills the process and
// returns an error.
func (p *Process) Stop(sig syscall.Signal) error {
	if p.exited() {
		return nil
	}
	p.stopped.Store(true)
	if err := p.Signal(sig); err != nil {
		return err
	}
	select {
	case <-p.done:
		return nil
	case <-time.After(stopTimeout):
		return errors.Join(fmt.Errorf("%s did not stop within %v", p.cmd.Path, stopTimeout), p.Kill())
	}
}

// Kill sends SIGKILL and waits for the process to exit. It returns an error if the process had
// already exited on its own.
func (p *Process) Kill() error {
	if err := p.Signal(syscall.SIGKILL); err != nil {
		return err
	}
	<-p.done
	if status, _ := p.cmd.ProcessState.Sys().(syscall.WaitStatus); status.Signal() == syscall.SIGKILL || p.stopped.Load() {
		return nil
	}
	return fmt.Errorf("%s exited before it was killed: %v", p.cmd.Path, p.cmd.ProcessState)
}

// Signal sends sig to the process. It does nothing if the process has exited.
func (p *Process) Signal(sig syscall.Signal) error {
	if err := p.cmd.Process.Signal(sig); !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	return nil
}
