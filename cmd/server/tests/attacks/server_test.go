//go:build linux

package attacks

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// timeout limits server startup and each request.
const timeout = 2 * time.Minute

// The principals of a server with authorization. Their tokens are their names.
const (
	owner    = "owner"
	stranger = "stranger"
)

// server is a running server, and a client of it.
type server struct {
	t         *testing.T
	process   *testproc.Process
	url       string
	client    *http.Client
	principal string
}

// startServer starts a server that is killed when the test ends.
func startServer(t *testing.T, a attack) *server {
	t.Helper()
	testkit.Need(t, "sh")
	dir := t.TempDir()
	args := append([]string{"serve", "--listen", "127.0.0.1:0", "--data-folder", dir + "/data"}, a.settings...)
	if a.authorization {
		tokens, rules := filepath.Join(dir, "tokens"), filepath.Join(dir, "rules")
		writeFile(t, tokens, fmt.Sprintf("%x %s\n%x %s\n", sha256.Sum256([]byte(owner)), owner, sha256.Sum256([]byte(stranger)), stranger))
		writeFile(t, rules, `rules: [{principal: owner, actions: ["*"], namespace: "**"}, `+a.rules+`]`)
		args = append(args, "--auth.type=tokens", "--auth.tokens-file", tokens, "--auth.rules-file", rules)
	}
	binary, flag, separator := a.starter, "-locations", ":"
	if binary == "" {
		binary, flag, separator = buildServer(t), "--catalog.locations", ","
	} else {
		args = []string{"-listen", "127.0.0.1:0", "-folder", dir}
	}
	if len(a.locations) > 0 {
		args = append(args, flag, strings.Join(a.locations, separator))
	}
	// With Expect: 100-continue, a client sends the body only if the server reads it.
	transport := &http.Transport{ExpectContinueTimeout: timeout}
	s := &server{t: t, client: &http.Client{Transport: transport, Timeout: timeout}, principal: owner}
	s.url, s.process = testproc.Serve(t, exec.Command("sh", append([]string{"-c", `umask 002; exec "$@"`, "sh", binary}, args...)...))
	t.Cleanup(transport.CloseIdleConnections)
	return s
}

func writeFile(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

// as returns a client of the same server for another principal.
func (s *server) as(principal string) *server {
	other := *s
	other.principal = principal
	return &other
}

// response is an HTTP response with its body.
type response struct {
	request string
	status  int
	header  http.Header
	body    string
	// sent is how many bytes of the request's body the client sent, or 0 if the server didn't read it.
	sent int64
}

// do sends a request with a JSON body. headers alternates names and values.
func (s *server) do(method, path, body string, headers ...string) response {
	s.t.Helper()
	r := response{request: method + " " + path}
	var sent atomic.Int64
	request, err := http.NewRequest(method, s.url+path, &watchedReader{strings.NewReader(body), &sent})
	if err != nil {
		s.t.Fatal(err)
	}
	request.ContentLength = int64(len(body))
	request.Header.Set("Authorization", "Bearer "+s.principal)
	if body != "" {
		request.Header.Set("Content-Type", "application/json")
		request.Header.Set("Expect", "100-continue")
	}
	for i := 0; i+1 < len(headers); i += 2 {
		request.Header.Set(headers[i], headers[i+1])
	}
	resp, err := s.client.Do(request)
	if err != nil {
		s.t.Fatalf("%s failed: %v", r.request, err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		s.t.Fatalf("read the response to %s: %v", r.request, err)
	}
	r.status, r.header, r.body, r.sent = resp.StatusCode, resp.Header, string(text), sent.Load()
	return r
}

// watchedReader counts the bytes that are read from it.
type watchedReader struct {
	io.Reader
	count *atomic.Int64
}

// Read implements io.Reader.
func (w *watchedReader) Read(p []byte) (int, error) {
	n, err := w.Reader.Read(p)
	w.count.Add(int64(n))
	return n, err
}

// want fails the test unless the response has the status.
func (s *server) want(status int, r response) response {
	s.t.Helper()
	if r.status != status {
		s.t.Fatalf("%s: status %d, want %d: %s", r.request, r.status, status, r.body[:min(len(r.body), 1000)])
	}
	return r
}

// createTable creates a table of one column in the namespace ns.
func (s *server) createTable(name string) response {
	s.t.Helper()
	return s.want(200, s.do("POST", "/v1/namespaces/ns/tables",
		`{"name":"`+name+`","schema":{"type":"struct","fields":[{"id":1,"name":"id","type":"long","required":false}]}}`))
}

// peakMemory returns the server's peak resident memory so far, in bytes.
func (s *server) peakMemory() int64 {
	s.t.Helper()
	for line := range strings.Lines(s.proc("status")) {
		if text, found := strings.CutPrefix(line, "VmHWM:"); found {
			return s.parseNumber(strings.TrimSuffix(strings.TrimSpace(text), " kB")) << 10
		}
	}
	s.t.Fatal("/proc/PID/status has no VmHWM")
	return 0
}

// cpuTime returns the CPU time that the server has used so far.
func (s *server) cpuTime() time.Duration {
	s.t.Helper()
	stat := s.proc("stat")
	// The command name is in parentheses. The 12th and 13th fields after it are user and system
	// time, in hundredths of a second.
	fields := strings.Fields(stat[strings.LastIndex(stat, ")")+1:])
	return time.Duration(s.parseNumber(fields[11])+s.parseNumber(fields[12])) * 10 * time.Millisecond
}

// proc reads a file from the server's /proc directory.
func (s *server) proc(file string) string {
	s.t.Helper()
	text, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(s.process.PID()), file))
	if err != nil {
		s.t.Fatal(err)
	}
	return string(text)
}

// parseNumber fails the test if text is not an integer.
func (s *server) parseNumber(text string) int64 {
	s.t.Helper()
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		s.t.Fatal(err)
	}
	return n
}
