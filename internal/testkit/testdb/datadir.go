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

// createDataDir gives a server new data. The installation takes seconds of CPU time, so only the first server in a run
// of go test installs its data. The other servers, also those of other packages, get a copy.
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
	defer lock.Close() // it releases the lock
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return err
	}
	if _, err := os.Stat(template); err == nil {
		return s.copyData(template)
	}
	// The template gets its name last, so that a process that is killed leaves no incomplete template.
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

// copyData creates the data folder from a template.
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

// goTestWorkDir returns the folder in which go test has built the test programs, and which it deletes at its end.
// If go test has not started this program, goTestWorkDir returns an empty string.
func goTestWorkDir() string {
	binary, err := os.Executable() // such as /tmp/go-build123/b001/store.test
	dir := filepath.Dir(filepath.Dir(binary))
	if err != nil || !strings.HasPrefix(filepath.Base(dir), "go-build") {
		return ""
	}
	return dir
}
