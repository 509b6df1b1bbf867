package deployments

import (
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// When a node crashes, deploy/haproxy.cfg turns the 502 into a 503 only for DuckDB's POST requests.
func TestHAProxy(t *testing.T) {
	t.Parallel()
	testkit.SkipIfShort(t, "needs HAProxy")
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/crash":
			panic(http.ErrAbortHandler)
		case "/conflict":
			w.WriteHeader(http.StatusConflict)
		}
	}))
	t.Cleanup(node.Close)
	url := startHAProxy(t, node.Listener.Addr().String())

	const duckDB = "duckdb/v1.5.5(linux_amd64) python/3.11"
	for _, c := range []struct {
		method, path, userAgent string
		status                  int
	}{
		{"POST", "/crash", duckDB, 503},
		{"POST", "/crash", "cpp-httplib (a, b) DuckDB", 503},
		{"POST", "/crash", "Apache-HttpClient/5.3", 502},
		{"POST", "/crash", "", 502},
		{"DELETE", "/crash", duckDB, 502},
		{"POST", "/conflict", duckDB, 409},
	} {
		r, err := http.NewRequestWithContext(t.Context(), c.method, url+c.path, nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("User-Agent", c.userAgent)
		response, err := node.Client().Do(r)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		if response.StatusCode != c.status {
			t.Errorf("%s %s from %q returned %d, want %d", c.method, c.path, c.userAgent, response.StatusCode, c.status)
		}
	}
}

// startHAProxy runs deploy/haproxy.cfg on loopback, with one address for all of its nodes.
func startHAProxy(t *testing.T, node string) (url string) {
	t.Helper()
	binary, err := exec.LookPath("haproxy")
	if err != nil {
		binary, err = exec.LookPath("/usr/sbin/haproxy")
	}
	if err != nil {
		testkit.Missing(t, errors.New("HAProxy is not installed; run `scripts/deps gateway`"))
	}
	shipped, err := os.ReadFile("../../../../deploy/haproxy.cfg")
	if err != nil {
		t.Fatal(err)
	}
	address := "127.0.0.1:" + testkit.FreePort(t)
	config := strings.NewReplacer(
		"bind :8181", "bind "+address,
		"parse-resolv-conf", "nameserver unused "+node,
	).Replace(string(shipped))
	config = regexp.MustCompile(`node\d:8181`).ReplaceAllString(config, node)
	file := filepath.Join(t.TempDir(), "haproxy.cfg")
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}

	process := testproc.Run(t, exec.Command(binary, "-db", "-f", file))
	err = process.WaitUntil(t.Context(), func() bool {
		conn, failure := net.Dial("tcp", address)
		return failure == nil && conn.Close() == nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return "http://" + address
}
