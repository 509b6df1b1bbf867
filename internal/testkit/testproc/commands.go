//go:build unix

package testproc

import (
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// Output runs a command and returns its standard output, failing the test on error.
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

// Run runs a command in the background until the test ends. The test fails if the process exits on
// its own. A failed test logs the tail of the process's output.
func Run(tb testing.TB, cmd *exec.Cmd) *Process {
	tb.Helper()
	process, err := Start(cmd)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		if err := process.Kill(); err != nil {
			tb.Error(err)
		}
		if tb.Failed() {
			tb.Logf("log of %s:\n%s", cmd.Path, process.Log.Tail())
		}
	})
	return process
}

// Serve is like Run but waits for the server to print a 127.0.0.1 URL to standard output, and
// returns that URL.
func Serve(tb testing.TB, cmd *exec.Cmd) (url string, process *Process) {
	tb.Helper()
	process = Run(tb, cmd)
	url, err := process.WaitForURL(tb.Context())
	if err != nil {
		tb.Fatal(err)
	}
	return url, process
}

// ServeAt is like Serve for servers that don't print a URL. It waits until GET readyURL returns
// 200.
func ServeAt(tb testing.TB, cmd *exec.Cmd, readyURL string) *Process {
	tb.Helper()
	process := Run(tb, cmd)
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 10 * time.Second}
	err := process.WaitUntil(tb.Context(), func() bool {
		response, err := client.Get(readyURL)
		if err != nil {
			return false
		}
		defer response.Body.Close()
		return response.StatusCode == http.StatusOK
	})
	if err != nil {
		tb.Fatal(err)
	}
	return process
}
