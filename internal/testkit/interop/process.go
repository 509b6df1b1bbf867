//go:build interop

package interop

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/testkit/specwatch"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// ServerCommand returns a command with a minimal environment.
func ServerCommand(t *testing.T, program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	cmd.Env = []string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + os.Getenv("HOME"), "TMPDIR=" + t.TempDir(),
		"LC_ALL=C.UTF-8", "AWS_EC2_METADATA_DISABLED=true",
	}
	return cmd
}

// Serve runs a server until the test ends. It returns the URL of a proxy that validates requests
// and responses against the Iceberg spec.
func (r Run) Serve(t *testing.T, program string, args ...string) string {
	t.Helper()
	url, process := testproc.Serve(t, ServerCommand(t, program, args...))
	r.keepLog(t, process)
	return specwatch.Proxy(t, url)
}

// keepLog stops the server when the test ends and saves its log in r.Dir.
func (r Run) keepLog(t *testing.T, server *testproc.Process) {
	t.Cleanup(func() {
		if err := errors.Join(server.Stop(syscall.SIGTERM), os.WriteFile(filepath.Join(r.Dir, "server.log"), []byte(server.Log.String()), 0o644)); err != nil {
			t.Error(err)
		}
	})
}

// Command returns a command whose entire process group is killed when ctx is done.
func Command(ctx context.Context, dir, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir = dir
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	testproc.SignalWithParent(cmd.SysProcAttr, syscall.SIGKILL)
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = 30 * time.Second
	return cmd
}

// RunToFile runs a command with its output redirected to a file. If the command fails, the error
// includes the tail of the output.
func RunToFile(cmd *exec.Cmd, output string) error {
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
