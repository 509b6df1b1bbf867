package testdb

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// find returns the path of a program.
func (k *kind) find(binary string) (string, error) {
	if path, err := exec.LookPath(binary); err == nil {
		return path, nil
	}
	for _, pattern := range k.binaries[binary] {
		matches, _ := filepath.Glob(pattern)
		for i := len(matches) - 1; i >= 0; i-- { // the newest version is the last one
			if info, err := os.Stat(matches[i]); err == nil && info.Mode()&0o111 != 0 {
				return matches[i], nil
			}
		}
	}
	return "", fmt.Errorf("this test needs %s, and its program %q was not found: "+
		"run `make deps` or `%s`, or set %s", k.name, binary, k.setup, k.variable)
}

// findSystemUser returns the first of the users that exists. If the tests do not run as root, or the list is empty, it
// returns nil. PostgreSQL and MariaDB refuse to run as root.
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
	return nil, fmt.Errorf("testdb: the tests run as root, and a database server cannot; none of the users %v exists", users)
}

// chown makes the user of the server the owner of a file or folder.
func (s *Server) chown(path string) error {
	if s.credential == nil {
		return nil
	}
	return os.Chown(path, int(s.credential.Uid), int(s.credential.Gid))
}

// command returns a command that runs as the user of the server, in its folder and without the
// environment of the tests.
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

// run runs a program. If it fails, the error contains its output.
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

// newServerDir creates the folder of a server. Its name contains the ID of this process.
func newServerDir() (string, error) {
	removeStaleDirsOnce()
	dir, err := os.MkdirTemp("", fmt.Sprintf("%s%d-", dirPrefix, os.Getpid()))
	if err != nil {
		return "", err
	}
	return dir, os.Chmod(dir, 0o700)
}

var removeStaleDirsOnce = sync.OnceFunc(removeStaleDirs)

// removeStaleDirs deletes the folders of processes that no longer exist.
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
