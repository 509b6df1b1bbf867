package deployments

import (
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// When a node crashes, deploy/haproxy.cfg turns the 502 into a 503 only for DuckDB's POST requests.
func TestHAProxyAfterCrash(t *testing.T) {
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
		if status, _ := sendWithHeader(t, c.method, url+c.path, "User-Agent", c.userAgent); status != c.status {
			t.Errorf("%s %s from %q returned %d, want %d", c.method, c.path, c.userAgent, status, c.status)
		}
	}
}

// When no node is ready, HAProxy's own 503 must not make older Java delete a commit's files. It
// must agree with our servers about which clients may be old; these are TestEngineQuirks's.
func TestHAProxyWithoutNodes(t *testing.T) {
	t.Parallel()
	testkit.SkipIfShort(t, "needs HAProxy")
	url := startHAProxy(t, "127.0.0.1:"+testkit.FreePort(t))
	for _, client := range []string{
		"Apache Iceberg 2.0.0",
		"Apache Iceberg 1.12.0",
		"Apache Iceberg 1.11.0-SNAPSHOT (commit 0123456)",
		"Apache Iceberg 1.10.1 (commit 0123456)",
		"Apache Iceberg 1.9.1 (commit 0123456)",
		"Apache Iceberg unspecified (commit 0123456)",
		"Apache Iceberg unknown (commit unknown)",
		"Apache Iceberg 1.5.2-amzn-0 (commit 0123456)",
		"Apache Iceberg 1.4.3 (commit 0123456)",
		"Apache Iceberg 0.14.1 (commit 0123456)",
		"PyIceberg 0.12.0",
		"",
	} {
		for _, method := range []string{"GET", "POST"} {
			want := http.StatusServiceUnavailable
			if method == "POST" && iceberg.EngineOf(http.Header{"X-Client-Version": {client}}).DeletesAfterUnavailable() {
				want = http.StatusInternalServerError
			}
			status, code := sendWithHeader(t, method, url+"/v1/namespaces/n/tables/t", "X-Client-Version", client)
			if status != http.StatusServiceUnavailable || code != want {
				t.Errorf("%s from %q returned %d with code %d, want 503 with %d", method, client, status, code, want)
			}
		}
	}
}

// Java 1.11 caches a table only if the header is spelled "ETag", which net/http's client would hide.
func TestHAProxyKeepsETagSpelling(t *testing.T) {
	t.Parallel()
	testkit.SkipIfShort(t, "needs HAProxy")
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("ETag", `"1"`)
	}))
	t.Cleanup(node.Close)
	url := startHAProxy(t, node.Listener.Addr().String())
	conn, err := net.Dial("tcp", strings.TrimPrefix(url, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	io.WriteString(conn, "GET / HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
	if response, err := io.ReadAll(conn); !strings.Contains(string(response), `ETag: "1"`) {
		t.Errorf("got %q and error %v, want an ETag header in that spelling", response, err)
	}
}

// sendWithHeader returns the response's status, and its code if it is an Iceberg error.
func sendWithHeader(t *testing.T, method, url, name, value string) (status, code int) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set(name, value)
	response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	var body struct{ Error struct{ Code int } }
	_ = json.NewDecoder(response.Body).Decode(&body)
	return response.StatusCode, body.Error.Code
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
