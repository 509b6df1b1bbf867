package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit"
)

// stubGo stands in for the go command. Its background build starts a child that holds the pipe
// "alive" open, and the generator's build waits for that child, so the two builds must overlap.
const stubGo = `#!/bin/sh
case "$*" in
  "list -m"*) echo "$STUB" ;;
  list*./cmd/gen) printf 'dep shared\ndep generator\n' ;;
  list*) printf 'dep shared\ndep server\n' ;;
  "build shared") ;;
  "build server") (exec 3>alive; echo >started; exec sleep 3600) >/dev/null 2>&1 & wait ;;
  run*./cmd/gen*) read -r _ <started; echo "stub failure"; exit 1 ;;
  *) echo "unexpected command: $*"; exit 1 ;;
esac
`

func TestFailedBuildStopsBackgroundCompilers(t *testing.T) {
	testkit.Need(t, "sh")
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "go"), []byte(stubGo), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"alive", "started"} {
		if err := syscall.Mkfifo(filepath.Join(dir, name), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("STUB", dir)
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	childExited := make(chan error, 1)
	go func() {
		_, err := os.ReadFile(filepath.Join(dir, "alive"))
		childExited <- err
	}()

	_, err := buildServer(t.Context(), io.Discard, t.TempDir())
	if err == nil || !strings.Contains(err.Error(), "stub failure") {
		t.Fatalf("got %v, want the failure of the generator's build", err)
	}
	if err := <-childExited; err != nil {
		t.Fatal(err)
	}
}
