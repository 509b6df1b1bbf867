//go:build gcs && azure

package clouds

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/internal/testkit/pyenv"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

var buildServer = testproc.Program("server", "-tags", "gcs,azure")

// serve starts a catalog server whose warehouse is a directory in the bucket. The cache is
// disabled, so every load reads from the store.
func (s *objectStore) serve(t *testing.T, dir string, flags ...string) conformance.Target {
	cmd := isolated(t, buildServer(t), append([]string{
		"--listen=127.0.0.1:0", "--idempotency.enabled", "--idempotency.store-type=sql", "--data-folder=data", "--log.level=warn",
		"--auth.type=tokens", "--auth.tokens-file=tokens",
		"--catalog.warehouse", s.root + "/" + dir, "--catalog.io", toJSON(t, s.goProperties), "--catalog.cache-size=0",
	}, flags...)...)
	tokens := fmt.Appendf(nil, "%x alice\n%x bob\n", sha256.Sum256([]byte("alice")), sha256.Sum256([]byte("bob")))
	check(t, os.WriteFile(filepath.Join(cmd.Dir, "tokens"), tokens, 0o600))
	url, _ := testproc.Serve(t, cmd)
	return conformance.Target{URL: url, Token: "alice", SecondToken: "bob"}
}

func toJSON(t *testing.T, properties map[string]string) string {
	text, err := json.Marshal(properties)
	check(t, err)
	return string(text)
}

func testCatalogSuite(t *testing.T, s *objectStore) {
	runSuite(t, s, "catalog", conformance.RunCatalog)
}

func testSuiteForKeys(t *testing.T, s *objectStore) { runSuite(t, s, "keys", conformance.Run) }

func runSuite(t *testing.T, s *objectStore, dir string, run func(context.Context, conformance.Target, conformance.Options) (*conformance.Report, error)) {
	const timeout = 5 * time.Minute // an emulator can stall on a busy machine
	report, err := run(t.Context(), s.serve(t, dir), conformance.Options{Strict: true, Timeout: timeout, RetryTimeout: timeout, Pause: time.Millisecond})
	check(t, err)
	t.Logf("%+v", report.Summary())
	for _, r := range report.Results {
		if r.Status != conformance.Pass && r.Status != conformance.Skipped {
			t.Errorf("case %s/%s has status %s, want pass or skipped: %s", r.Operation, r.Case, r.Status, r.Finding)
		}
	}
	if report.Summary().Pass < 100 || len(s.keys(t, dir+"/")) == 0 {
		t.Error("the suite did not use the object store")
	}
}

const pythonTests = "../../../../tests/clients/clouds"

var preparePython = sync.OnceValues(func() (string, error) {
	return pyenv.Prepare(context.Background(), pythonTests+"/requirements.txt")
})

func testPyIceberg(t *testing.T, s *objectStore) {
	python, err := preparePython()
	check(t, err)
	dir, err := filepath.Abs(pythonTests)
	check(t, err)
	cmd := isolated(t, python, "-B", "-m", "pytest", "--tb=short", "-p", "no:cacheprovider", dir)
	cmd.Env = append(cmd.Env, "ONCEBERG_TEST_URL="+s.serve(t, "python").URL, "ONCEBERG_TEST_WAREHOUSE="+s.root+"/python",
		"ONCEBERG_TEST_STORAGE_KEYS="+toJSON(t, s.pythonProperties))
	if output := testproc.Output(t, cmd); !strings.Contains(output, " 2 passed") {
		t.Errorf("want 2 passed PyIceberg tests, got:\n%s", output)
	}
	// PyArrow creates marker objects for directories.
	if left := slices.DeleteFunc(s.keys(t, "python/"), func(key string) bool { return strings.HasSuffix(key, "/") }); len(left) > 0 {
		t.Errorf("the purge left %q behind", left)
	}
}

// The server returns the statuses documented in docs/server/storage.md.
func testStatuses(t *testing.T, s *objectStore) {
	inBucket := func(name string) string { return strings.Replace(s.root, bucketName, name, 1) }
	rejections := map[string]string{inBucket("mistyped"): "the bucket does not exist", inBucket("x"): "Cannot", inBucket("Mis_typed"): "Cannot"}
	url := s.serve(t, "statuses", "--catalog.locations", strings.Join(slices.Collect(maps.Keys(rejections)), ",")).URL
	post := func(path, body string, status int, message string) {
		t.Helper()
		send(t, http.MethodPost, url+"/v1/namespaces"+path, body, status, message)
	}
	const create, register = `{"name":"t","location":"%s/t","schema":{"type":"struct","fields":[]}}`, `{"name":"t","metadata-location":"%s/t/1.metadata.json"}`
	post("", `{"namespace":["ns"]}`, http.StatusOK, "")
	post("/ns/register", fmt.Sprintf(register, s.root+"/statuses"), http.StatusNotFound, "Failed to open")
	post("/ns/tables", fmt.Sprintf(create, s.root+"/statuses"+strings.Repeat("/long", 210)), http.StatusBadRequest, "rejects this name")
	for dir, message := range rejections {
		post("/ns/tables", fmt.Sprintf(create, dir), http.StatusBadRequest, message)
		post("/ns/register", fmt.Sprintf(register, dir), http.StatusBadRequest, message)
	}
}

// send sends a request as alice, and checks that the response has the status and contains message.
func send(t *testing.T, method, url, body string, status int, message string) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	check(t, err)
	request.Header = http.Header{"Authorization": {"Bearer alice"}, "Content-Type": {"application/json"}}
	response, err := http.DefaultClient.Do(request)
	check(t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	check(t, err)
	if response.StatusCode != status || !strings.Contains(string(text), message) {
		t.Errorf("%s %s %.100s: got %d %.300s; want %d %s", method, url, body, response.StatusCode, text, status, message)
	}
}
