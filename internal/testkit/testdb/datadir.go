package testdb

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// createDataDir initializes the server's data directory. Initialization takes seconds of CPU time,
// so only the first server in a go test invocation does it. Later servers, including those in other
// packages, copy the result.
func (s *Server) createDataDir() error {
	run := goTestWorkDir()
	if run == "" || s.durable {
		return s.install()
	}
	template := filepath.Join(run, dirPrefix+s.kind.name)
	lock, err := os.Create(template + ".lock")
	if err != nil {
		return err
	}
	defer lock.Close() // releases the lock
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return err
	}
	if _, err := os.Stat(template); err == nil {
		return s.copyData(template)
	}
	// Rename the template into place last, so that a killed process can't leave a partial one.
	incomplete := template + ".new"
	if err := errors.Join(s.install(), os.RemoveAll(incomplete)); err != nil {
		return err
	}
	if err := os.CopyFS(incomplete, os.DirFS(s.dataDir())); err != nil {
		return err
	}
	return os.Rename(incomplete, template)
}

func (s *Server) install() error {
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	return s.kind.install(ctx, s)
}

// copyData creates the data directory from a template.
func (s *Server) copyData(template string) error {
	if err := os.Mkdir(s.dataDir(), 0o700); err != nil { // PostgreSQL requires this mode
		return err
	}
	if err := os.CopyFS(s.dataDir(), os.DirFS(template)); err != nil {
		return err
	}
	return filepath.WalkDir(s.dataDir(), func(path string, _ fs.DirEntry, err error) error {
		return errors.Join(err, s.chown(path))
	})
}

// goTestWorkDir returns the temporary directory in which go test built the test binaries, and which
// it deletes on exit. It returns "" if this binary wasn't started by go test.
func goTestWorkDir() string {
	binary, err := os.Executable() // such as /tmp/go-build123/b001/store.test
	dir := filepath.Dir(filepath.Dir(binary))
	if err != nil || !strings.HasPrefix(filepath.Base(dir), "go-build") {
		return ""
	}
	return dir
}
