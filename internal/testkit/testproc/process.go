//go:build unix

package testproc

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
)

// Process is a program that was started by Start.
type Process struct {
	cmd  *exec.Cmd
	log  *Log
	done chan struct{}
	err  error // set before done is closed
}

// Start starts a program. It calls onLine for each line of the standard output, and writes the standard
// error to log. On Linux the program ends with the test process.
func Start(cmd *exec.Cmd, log *Log, onLine func(line string)) (*Process, error) {
	p := &Process{cmd: cmd, log: log, done: make(chan struct{})}
	cmd.Stderr = log
	cmd.SysProcAttr = &syscall.SysProcAttr{}
	killWithParent(cmd.SysProcAttr)
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	go p.wait(out, onLine)
	return p, nil
}

// wait passes each line of the output to onLine, waits for the end of the program, and sets err.
func (p *Process) wait(out io.Reader, onLine func(line string)) {
	defer close(p.done)
	lines := bufio.NewScanner(out)
	for lines.Scan() {
		onLine(lines.Text())
	}
	if err := p.cmd.Wait(); !isKill(err) {
		p.err = fmt.Errorf("the program ended before it was killed: %w", errors.Join(err, errors.New(p.log.String())))
	}
}

// isKill reports whether the error of exec.Cmd.Wait means that the program was killed by SIGKILL.
func isKill(err error) bool {
	exit, ok := errors.AsType[*exec.ExitError](err)
	if !ok {
		return false
	}
	status, ok := exit.Sys().(syscall.WaitStatus)
	return ok && status.Signaled() && status.Signal() == syscall.SIGKILL
}

// PID returns the ID of the process.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Done returns a channel that is closed when the program has ended.
func (p *Process) Done() <-chan struct{} { return p.done }

// Err returns nil if the program was ended by SIGKILL, and otherwise an error with the log. It may
// be called only after Done is closed.
func (p *Process) Err() error { return p.err }

// Kill sends SIGKILL, waits for the end of the program, and returns Err.
func (p *Process) Kill() error {
	if err := p.Signal(syscall.SIGKILL); err != nil {
		return err
	}
	<-p.done
	return p.err
}

// Signal sends a signal. It has no effect if the program has ended.
func (p *Process) Signal(sig syscall.Signal) error {
	if err := p.cmd.Process.Signal(sig); !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	return nil
}
