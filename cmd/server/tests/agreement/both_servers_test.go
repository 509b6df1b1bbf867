package agreement

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

const (
	jobToken    = "the-token-of-the-nightly-job-0123456789"
	salesTables = "/v1/namespaces/sales/tables"
)

// deployed is a running server that accepts jobToken and has the namespace "sales".
type deployed struct{ url string }

// deployer starts a server binary. An empty DSN selects SQLite.
type deployer func(t *testing.T, dsn string) deployed

// binaries returns the starter, and the catalog server with idempotency enabled. Package servertest
// is no substitute, because it sets fewer hooks than the binary does.
func binaries() map[string]deployer {
	return map[string]deployer{"starter": deployStarter, "server": deployServer("--idempotency.enabled")}
}

func deployServer(flags ...string) deployer {
	return func(t *testing.T, dsn string) deployed {
		binary := testproc.Build(t, "../..", ".")
		tokens := tempFile(t, "tokens", fmt.Appendf(nil, "%x job\n", sha256.Sum256([]byte(jobToken))))
		args := append([]string{"--auth.type=tokens", "--auth.tokens-file=" + tokens}, flags...)
		if dsn != "" {
			migrate := exec.Command(binary, "migrate", "--catalog.dsn="+dsn)
			migrate.Dir = t.TempDir()
			testproc.Output(t, migrate)
			args = append(args, "--catalog.dsn="+dsn)
		}
		return deploy(t, binary, args...)
	}
}

// deployStarter adds a user through an overlay, because the starter defines its users in code.
func deployStarter(t *testing.T, dsn string) deployed {
	testkit.Need(t, "cp")
	source, err := filepath.Abs("../../../../examples/catalog")
	if err != nil {
		t.Fatal(err)
	}
	users := tempFile(t, "users.go", fmt.Appendf(nil, "package main\nfunc init() { users[%q] = `job` }\n", jobToken))
	overlay, _ := json.Marshal(map[string]map[string]string{"Replace": {filepath.Join(source, "users.go"): users}})
	binary := filepath.Join(t.TempDir(), "starter")
	// Like testproc.Build, this uses "go run" to keep the linked binary in the build cache.
	build := exec.Command("go", "run", "-exec=cp", "-overlay="+tempFile(t, "overlay.json", overlay), ".", binary)
	build.Dir = source
	testproc.Output(t, build)
	return deploy(t, binary, "-dsn="+dsn)
}

func deploy(t *testing.T, binary string, args ...string) deployed {
	cmd := exec.Command(binary, append(args, "--listen=127.0.0.1:0")...)
	cmd.Dir = t.TempDir()
	url, _ := testproc.Serve(t, cmd)
	d := deployed{url}
	d.post(t, "/v1/namespaces", `{"namespace":["sales"]}`)
	return d
}

func tempFile(t *testing.T, name string, content []byte) string {
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// post sends an authenticated request that must succeed.
func (d deployed) post(t *testing.T, path, body string, headers ...string) string {
	t.Helper()
	return testkit.CallOK(t, "POST", d.url+path, body, withToken(jobToken, headers)...)
}

func (d deployed) createTable(t *testing.T, name string) string {
	t.Helper()
	return d.post(t, salesTables, fmt.Sprintf(`{"name":%q,"schema":%s}`, name, schema))
}

func (d deployed) moveAway(t *testing.T, name string) {
	t.Helper()
	const rename = `{"source":{"namespace":["sales"],"name":%q},"destination":{"namespace":["sales"],"name":%q}}`
	d.post(t, "/v1/tables/rename", fmt.Sprintf(rename, name, name+"_moved"))
}

func withToken(token string, headers []string) []string {
	return append([]string{"Authorization", "Bearer " + token, "Content-Type", "application/json"}, headers...)
}
