package testdb

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

var errNotInstalled = errors.New("not installed")

// find locates a binary in PATH or in its usual installation directories.
func (k *kind) find(binary string) (string, error) {
	if path, err := exec.LookPath(binary); err == nil {
		return path, nil
	}
	for _, pattern := range k.binaries[binary] {
		matches, _ := filepath.Glob(pattern)
		for _, match := range slices.Backward(matches) { // the newest version sorts last
			if info, err := os.Stat(match); err == nil && info.Mode()&0o111 != 0 {
				return match, nil
			}
		}
	}
	return "", fmt.Errorf("%s is %w (%s not found); run `%s`, or set %s",
		k.name, errNotInstalled, binary, k.setup, k.variable)
}

// findSystemUser returns the credentials of the first of users that exists, because PostgreSQL and
// MariaDB won't run as root. It returns nil if the tests aren't running as root or users is empty.
func findSystemUser(users []string) (*syscall.Credential, error) {
	if os.Geteuid() != 0 || len(users) == 0 {
		return nil, nil
	}
	for _, name := range users {
		u, err := user.Lookup(name)
		if err != nil {
			continue
		}
		uid, errUID := strconv.ParseUint(u.Uid, 10, 32)
		gid, errGID := strconv.ParseUint(u.Gid, 10, 32)
		if errUID == nil && errGID == nil && uid != 0 {
			return &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}, nil
		}
	}
	return nil, fmt.Errorf("testdb: database servers cannot run as root, and none of the users %v exists", users)
}

// chown transfers a file or directory to the user that the server runs as.
func (s *Server) chown(path string) error {
	if s.credential == nil {
		return nil
	}
	return os.Chown(path, int(s.credential.Uid), int(s.credential.Gid))
}

// command returns a command that runs as the server's user, in the server's directory and with a
// clean environment.
func (s *Server) command(ctx context.Context, binary string, args ...string) (*exec.Cmd, error) {
	path, err := s.kind.find(binary)
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.Dir = s.dir
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + s.dir, "TMPDIR=" + s.dir, "LC_ALL=C", "TZ=UTC"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: s.credential, Setpgid: true}
	return cmd, nil
}

// run runs a binary. If it fails, the error includes its output.
func (s *Server) run(ctx context.Context, binary string, args ...string) error {
	cmd, err := s.command(ctx, binary, args...)
	if err != nil {
		return err
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", binary, err, out)
	}
	return nil
}

func (s *Server) startProcess() (*testproc.Process, error) {
	binary, args := s.kind.command(s)
	args = append(args, s.flags...)
	cmd, err := s.command(context.Background(), binary, args...)
	if err != nil {
		return nil, err
	}
	log, err := os.OpenFile(s.logFile(), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	cmd.Stdout, cmd.Stderr = log, log
	testproc.SignalWithParent(cmd.SysProcAttr, s.kind.abort)
	return testproc.Start(cmd)
}

const dirPrefix = "onceberg-testdb-"

// newServerDir creates a server's directory. The name includes this process's ID, which
// removeStaleDirs relies on.
func newServerDir() (string, error) {
	removeStaleDirsOnce()
	dir, err := os.MkdirTemp("", fmt.Sprintf("%s%d-", dirPrefix, os.Getpid()))
	if err != nil {
		return "", err
	}
	return dir, os.Chmod(dir, 0o700)
}

var removeStaleDirsOnce = sync.OnceFunc(removeStaleDirs)

// removeStaleDirs deletes the directories left behind by processes that no longer exist.
func removeStaleDirs() {
	dirs, _ := filepath.Glob(filepath.Join(os.TempDir(), dirPrefix+"*"))
	for _, dir := range dirs {
		id, _, _ := strings.Cut(strings.TrimPrefix(filepath.Base(dir), dirPrefix), "-")
		pid, err := strconv.Atoi(id)
		if err == nil && errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) {
			_ = os.RemoveAll(dir) // it may belong to another user
		}
	}
}
