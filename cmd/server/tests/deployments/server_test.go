package deployments

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/onceberg/onceberg/internal/faultproxy"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/specwatch"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

const (
	// Bearer tokens of two principals.
	token      = "token-of-alice"
	otherToken = "token-of-bob"
	// The client credentials with which the first principal obtains more tokens.
	clientID     = "client-of-alice"
	clientSecret = "secret-of-alice"
)

var buildServer = testproc.Program("server")

// writeFile writes a temporary file and returns its name.
func writeFile(t *testing.T, content string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// prepare creates the databases, and returns the arguments of each server.
func (d deployment) prepare(t *testing.T, args ...string) []string {
	t.Helper()
	tokens := writeFile(t, fmt.Sprintf("%x alice\n%x bob\n", sha256.Sum256([]byte(token)), sha256.Sum256([]byte(otherToken))))
	clients := writeFile(t, fmt.Sprintf("%s %x alice\n", clientID, sha256.Sum256([]byte(clientSecret))))
	args = append(args, "--auth.clients-file", clients, "--auth.token-key-file", writeFile(t, rand.Text()+rand.Text()))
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
	testproc.Output(t, exec.Command(buildServer(t), append([]string{"migrate"}, args...)...))
	return append([]string{"serve", "--listen", "127.0.0.1:0"}, args...)
}

// start starts the servers with additional arguments and returns their shared URL. All traffic is
// validated against the Iceberg spec.
func (d deployment) start(t *testing.T, args ...string) string {
	t.Helper()
	args = d.prepare(t, args...)
	var urls []string
	for range d.servers {
		url, server := testproc.Serve(t, exec.Command(buildServer(t), args...))
		t.Cleanup(func() { testproc.CheckUsesTransactions(t, server) })
		urls = append(urls, url)
	}
	pooled, separate := specwatch.Transport(t, newPool(t)), specwatch.Transport(t, &http.Transport{DisableCompression: true, DisableKeepAlives: true})
	var requests atomic.Int64
	return testkit.Intercept(t, "", func(w http.ResponseWriter, r *http.Request, next faultproxy.Upstream) {
		// Use round-robin, so that a retry reaches a different server than the first attempt.
		next.URL, next.Transport = urls[int(requests.Add(1))%len(urls)], pooled
		if needsOwnConnection(r) {
			next.Transport = separate
		}
		next.ServeHTTP(w, r)
	})
}

// newPool returns a transport that reuses its connections.
func newPool(t *testing.T) *http.Transport {
	pool := &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 64}
	t.Cleanup(pool.CloseIdleConnections)
	return pool
}

// needsOwnConnection reports whether the proxy must forward r on a new connection. On a reused one,
// net/http could resend a request that has a key and no body, and one client's disconnect could
// abort another's request. The suite sends "Connection: close" before it disconnects.
func needsOwnConnection(r *http.Request) bool {
	return r.Close || r.Header["Idempotency-Key"] != nil && r.ContentLength == 0
}
