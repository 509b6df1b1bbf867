//go:build interop

// Package storage tests the catalog server on MinIO: object store faults, the metadata cache, and
// vended credentials. The tests need the interop build tag; ".ci/run storage" installs MinIO and
// runs them.
package storage

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/cmd/server/internal/testkit/testminio"
	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

func TestMain(m *testing.M) { os.Exit(testproc.Main(m).Run()) }

// TestMinIO runs all tests with one MinIO. Each test has its own bucket and proxy.
func TestMinIO(t *testing.T) {
	minio := testminio.Start(t)
	for name, test := range map[string]func(*testing.T, *lake){
		"conformance": testConformance, "encryption": testEncryption,

		"outages": testOutages, "stall": testStall, "lost upload": testLostUpload, "unconditional": testUnconditional,
		"missing file": testMissingFile, "purge": testPurge, "names": testNames, "seek": testSeek, "no deadline": testNoDeadline,

		"requests": testRequests, "two nodes": testTwoNodes, "cache size": testCacheSize, "shared read": testSharedRead,
		"work limit": testWorkLimit,

		"credentials": testCredentials, "special characters": testSpecialCharacters, "without STS": testWithoutSTS,
		"random changes": testRandomChanges, "folders": testDirs, "check of folders": testDirCheck,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, &lake{t: t, minio: minio, proxy: minio.Proxy(t), warehouse: minio.Bucket(t) + "/w", dir: t.TempDir()})
		})
	}
}

func testConformance(t *testing.T, l *lake) {
	s := l.start(vendingFlag)
	target := conformance.Target{URL: s.url, Token: "admin", SecondToken: "deputy"}
	conformance.TestCatalog(t, target)
	report, err := conformance.Run(t.Context(), target, conformance.Options{Pause: time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%+v", report.Summary())
	for _, r := range report.Results {
		if r.Status != conformance.Pass && r.Status != conformance.Skipped {
			t.Errorf("case %s/%s has status %s, want pass or skipped: %s", r.Operation, r.Case, r.Status, r.Finding)
		}
	}
	if report.Summary().Pass < 100 || len(l.minio.Objects(t, l.warehouse)) == 0 {
		t.Error("the suite did not use the object store")
	}
}

// testTimeout limits each wait, and is long enough for a busy machine.
const testTimeout = 2 * time.Minute

// lake is a warehouse and database shared by one or more servers.
type lake struct {
	t              *testing.T
	minio          *testminio.Server
	proxy          *testminio.Proxy
	warehouse, dir string
}

// rules defines the principals' permissions. A principal's token is its name.
const rules = `rules:
  - {principal: admin, actions: ["*"], namespace: "**"}
  - {principal: deputy, actions: ["*"], namespace: "**"}
  - {principal: reader, actions: [read], namespace: "**"}
  - {principal: red, actions: ["*"], namespace: red}
  - {principal: green, actions: ["*"], namespace: green}
  - {principal: blue, actions: ["*"], namespace: blue}
`

var buildServer = testproc.Program("server")

// server is a running catalog server with a client.
type server struct {
	t       *testing.T
	url     string
	process *testproc.Process
	log     *testproc.Log
}

// start starts a server, and creates the namespace ns.
func (l *lake) start(flags ...string) server {
	t := l.t
	t.Helper()
	binary := buildServer(t)
	var tokens []byte
	for _, name := range append([]string{"admin", "deputy", "reader"}, teams...) {
		tokens = fmt.Appendf(tokens, "%x %s\n", sha256.Sum256([]byte(name)), name)
	}
	home := t.TempDir()
	check(t, os.WriteFile(filepath.Join(home, "tokens"), tokens, 0o600))
	check(t, os.WriteFile(filepath.Join(home, "rules"), []byte(rules), 0o600))
	cmd := exec.Command(binary, append([]string{
		"--listen=127.0.0.1:0", "--idempotency.enabled", "--idempotency.store-type=sql", "--data-folder", l.dir,
		"--catalog.warehouse", l.warehouse, l.proxy.Flag(), "--auth.type=tokens", "--auth.tokens-file=tokens", "--auth.rules-file=rules",
	}, flags...)...)
	cmd.Dir = home
	cmd.Env = []string{"HOME=" + home, "AWS_EC2_METADATA_DISABLED=true"}
	// SDK retries would slow down the fault tests, but STS calls need them, as in production: if a
	// response arrives before the SDK has finished sending, the SDK can close its own connection.
	if !slices.Contains(flags, vendingFlag) {
		cmd.Env = append(cmd.Env, "AWS_MAX_ATTEMPTS=1")
	}
	url, process := testproc.Serve(t, cmd)
	s := server{t: t, url: url, process: process, log: &process.Log}
	t.Cleanup(func() {
		if strings.Contains(s.log.String(), testminio.SecretKey) {
			t.Error("the log contains the secret key")
		}
	})
	s.do("POST", "/v1/namespaces", `{"namespace":["ns"]}`)
	return s
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// response is a catalog response. If none was received, status is 0 and text is the error.
type response struct {
	status int
	header http.Header
	text   string

	File     string `json:"metadata-location"`
	Metadata struct {
		Location   string
		Properties map[string]string
	}
	Error       struct{ Type, Message string }
	Credentials []generated.StorageCredential `json:"storage-credentials"`
	PlanID      string                        `json:"plan-id"`
}

// do sends a request as admin. Headers have the form "name: value".
func (s server) do(method, path, body string, headers ...string) response {
	request, err := http.NewRequest(method, s.url+path, strings.NewReader(body))
	if err != nil {
		return response{text: err.Error()}
	}
	for _, header := range append([]string{"Content-Type: application/json", "Authorization: Bearer admin"}, headers...) {
		name, value, _ := strings.Cut(header, ": ")
		request.Header.Set(name, value)
	}
	got, err := (&http.Client{Timeout: testTimeout}).Do(request)
	if err != nil {
		return response{text: err.Error()}
	}
	defer got.Body.Close()
	text, err := io.ReadAll(got.Body)
	r := response{status: got.StatusCode, header: got.Header, text: string(text)}
	if err != nil || len(text) > 0 && json.Unmarshal(text, &r) != nil {
		return response{text: fmt.Sprintf("invalid response %s: %v", text, err)}
	}
	return r
}

// storageRejection matches the messages for a request that the object store rejected.
var storageRejection = regexp.MustCompile(`^Cannot \w+ file: s3://.*: (the server was denied access|.*bucket does not exist)`)

// must is like do, but fails the test unless the response has the given status. A 500 must report
// an object store rejection, so that a panic cannot pass for one.
func (s server) must(status int, method, path, body string, headers ...string) response {
	s.t.Helper()
	r := s.do(method, path, body, headers...)
	if r.status != status {
		s.t.Fatalf("%s %s: got %d %.500s; want %d", method, path, r.status, r.text, status)
	}
	if status == http.StatusInternalServerError && (r.Error.Type != "InternalServerException" || !storageRejection.MatchString(r.Error.Message)) {
		s.t.Fatalf("%s %s: the 500 is not about the object store: %s", method, path, r.text)
	}
	return r
}

const (
	tables   = "/v1/namespaces/ns/tables"
	register = "/v1/namespaces/ns/register"
)

func (s server) create(name string, fields ...string) response {
	s.t.Helper()
	return s.must(200, "POST", tables, newTable(name, fields...))
}

// newTable returns a createTable body. The extra fields are JSON such as `"stage-create":true`.
func newTable(name string, fields ...string) string {
	const schema = `"schema":{"type":"struct","fields":[{"id":1,"name":"id","required":false,"type":"long"}]}`
	return fmt.Sprintf(`{"name":%q,%s}`, name, strings.Join(append(fields, schema), ","))
}

func at(location string) string { return fmt.Sprintf(`"location":%q`, location) }

func registration(name, file string) string {
	return fmt.Sprintf(`{"name":%q,"metadata-location":%q,"overwrite":true}`, name, file)
}

// setProperty returns a commit that sets the property p.
func setProperty(value string) string {
	return fmt.Sprintf(`{"requirements":[],"updates":[{"action":"set-properties","updates":{"p":%q}}]}`, value)
}

func newKey() string { return "Idempotency-Key: " + uuid.Must(uuid.NewV7()).String() }
