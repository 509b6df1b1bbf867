package deployments

import (
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/testkit/specwatch"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

const (
	startTimeout = 90 * time.Second
	maxLog       = 8 << 10 // bytes of a log in the output of a test

	// Bearer tokens of two principals.
	token      = "token-of-alice"
	otherToken = "token-of-bob"
)

var buildServer = testproc.Program("server")

// prepare creates the databases, and returns the program and the arguments of each server.
func (d deployment) prepare(t *testing.T, args ...string) (binary string, allArgs []string) {
	t.Helper()
	binary, err := buildServer()
	if err != nil {
		t.Fatal(err)
	}
	tokens := filepath.Join(t.TempDir(), "tokens")
	lines := fmt.Sprintf("%x alice\n%x bob\n", sha256.Sum256([]byte(token)), sha256.Sum256([]byte(otherToken)))
	if err := os.WriteFile(tokens, []byte(lines), 0o600); err != nil {
		t.Fatal(err)
	}
	args = append(args, "--idempotency.enabled", "--auth.type", "tokens", "--auth.tokens-file", tokens, "--data-folder", t.TempDir(),
		"--catalog.dsn", d.database(t), "--catalog.warehouse", "file://"+t.TempDir(), "--log.level", "warn")
	switch d.mode {
	case inMemory:
		args = append(args, "--idempotency.store-type", "in-memory")
	case twoPhase:
		args = append(args, "--idempotency.sql.dsn", d.database(t))
		fallthrough
	case transactional:
		args = append(args, "--idempotency.store-type", "sql")
	}
	ctx, cancel := context.WithTimeout(t.Context(), startTimeout)
	defer cancel()
	if output, err := exec.CommandContext(ctx, binary, append([]string{"migrate"}, args...)...).CombinedOutput(); err != nil {
		t.Fatalf("server migrate: %v\n%s", err, output)
	}
	return binary, args
}

// start starts the servers with additional arguments and returns their common URL. All
// requests and responses are compared with Iceberg's specification.
func (d deployment) start(t *testing.T, args ...string) string {
	t.Helper()
	binary, args := d.prepare(t, args...)
	var urls []*url.URL
	for range d.servers {
		address, _ := startServer(t, binary, args)
		u, err := url.Parse(specwatch.Proxy(t, address))
		if err != nil {
			t.Fatal(err)
		}
		urls = append(urls, u)
	}
	if len(urls) == 1 {
		return urls[0].String()
	}
	return startBalancer(t, urls)
}

// startServer starts a server and returns its URL.
func startServer(t *testing.T, binary string, args []string) (string, *testproc.Process) {
	t.Helper()
	listening := make(chan string, 1)
	cmd := exec.Command(binary, append([]string{"serve", "--listen", "127.0.0.1:0"}, args...)...)
	process := startProcess(t, cmd, func(line string) {
		if _, u, found := strings.Cut(line, "listening on "); found {
			listening <- u
		}
	})
	select {
	case u := <-listening:
		return u, process
	case <-process.Done():
		t.Fatal(process.Err())
	case <-time.After(startTimeout):
		t.Fatal("the server does not start")
	}
	return "", nil
}

// startProcess starts a program, which is killed at the end of the test. If the test fails,
// its output contains the program's log.
func startProcess(t *testing.T, cmd *exec.Cmd, onLine func(string)) *testproc.Process {
	t.Helper()
	var log testproc.Log
	process, err := testproc.Start(cmd, &log, onLine)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := process.Kill(); err != nil {
			t.Error(err)
		}
		if text := log.String(); t.Failed() {
			t.Logf("log of %s:\n%s", cmd.Args[0], text[max(0, len(text)-maxLog):])
		}
	})
	return process
}

// startBalancer starts a proxy that sends each request to the next server. A retry therefore reaches
// another server than the first attempt.
func startBalancer(t *testing.T, servers []*url.URL) string {
	t.Helper()
	var requests atomic.Int64
	return startProxy(t, func() *url.URL { return servers[int(requests.Add(1))%len(servers)] })
}

// startProxy starts a proxy that calls next for the server of each request.
func startProxy(t *testing.T, next func() *url.URL) string {
	t.Helper()
	transport := &http.Transport{MaxIdleConnsPerHost: 64, DisableCompression: true}
	s := httptest.NewServer(&httputil.ReverseProxy{
		Transport: transport,
		ErrorLog:  slog.NewLogLogger(slog.DiscardHandler, slog.LevelWarn), // clients disconnect on purpose
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(next())
			r.Out.Host = r.In.Host
		},
	})
	t.Cleanup(func() {
		s.Close()
		transport.CloseIdleConnections()
	})
	return s.URL
}
