package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"syscall"

	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// startServer starts the server on a free port and returns its URL and a function that stops it.
func startServer(ctx context.Context, binary, dir string) (url string, stop func() error, err error) {
	server, err := testproc.Start(exec.Command(binary, "-listen", "127.0.0.1:0", "-folder", filepath.Join(dir, "data")))
	if err != nil {
		return "", nil, err
	}
	stop = func() error {
		if err := errors.Join(server.Stop(syscall.SIGINT), server.Err()); err != nil {
			return fmt.Errorf("stop the server: %w\n%s", err, &server.Log)
		}
		return nil
	}
	if url, err = server.WaitForURL(ctx); err != nil {
		return "", nil, errors.Join(err, stop())
	}
	return url, stop, nil
}
