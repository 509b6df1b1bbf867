//go:build unix

package testproc

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"
)

// Output runs a command and returns its standard output. If the command fails, the test ends.
func Output(tb testing.TB, cmd *exec.Cmd) string {
	tb.Helper()
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		tb.Fatalf("%s: %v\n%s%s", cmd, err, out, &stderr)
	}
	return string(out)
}

var loopbackURL = regexp.MustCompile(`http://127\.0\.0\.1:\d+`)

// Serve runs a server until the test ends. It returns the first URL on 127.0.0.1 in the server's standard output.
func Serve(tb testing.TB, cmd *exec.Cmd) (url string, process *Process) {
	tb.Helper()
	log, urls := new(Log), make(chan string, 1)
	process, err := Start(cmd, log, func(line string) {
		if found := loopbackURL.FindString(line); found != "" && len(urls) == 0 {
			urls <- found
		}
	})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = process.Kill() }) // the test may have stopped it
	select {
	case url = <-urls:
	case <-process.Done():
		tb.Fatalf("%s has ended: %v", cmd.Path, process.Err())
	case <-time.After(2 * time.Minute):
		tb.Fatalf("%s prints no URL\n%s", cmd.Path, log)
	}
	return url, process
}
