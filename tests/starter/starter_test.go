package starter

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/client"
	"github.com/onceberg/onceberg/client/clienttest"
	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/imports"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// root is the repository's root directory.
const root = "../.."

var buildGen = testproc.Program("gen")

func TestMain(m *testing.M) { os.Exit(testproc.Main(m).Run()) }

// TestHeavyInit creates a starter server for each router that TestReadmeGeneratedServer doesn't
// use, sends it requests, and runs the conformance suite. Short runs try one router, and leave the
// suite to examples/catalog, which is the same server on Echo.
func TestHeavyInit(t *testing.T) {
	t.Parallel()
	for _, router := range []string{"http", "echo5"} {
		t.Run(router, func(t *testing.T) {
			if router != "http" {
				testkit.SkipIfShort(t, "builds another starter server")
			}
			t.Parallel()
			dir, data := filepath.Join(testproc.StableDir(t), "team", "server"), t.TempDir()
			execute(t, root, buildGen(t), "init", "--dir", dir, "--router", router)
			url := serveUntilInterrupt(t, buildProject(t, dir), data)
			checkStarter(t, dir, url, data)
			if !testkit.Short() {
				conformance.Test(t, conformance.Target{URL: url}, conformance.Options{Strict: true, Pause: time.Millisecond})
			}
		})
	}
}

// checkStarter checks a running starter server whose source is in folder and whose tables are in
// data.
func checkStarter(t *testing.T, dir, url, data string) {
	t.Helper()
	forbidden := slices.Concat(imports.Iceberg, imports.Clouds, imports.Generators)
	for _, dependency := range imports.All(t, dir, "./...") {
		if slices.ContainsFunc(forbidden, func(name string) bool { return imports.Includes(name, dependency) }) {
			t.Errorf("the starter server must not depend on %s", dependency)
		}
	}
	checkConfig(t, url)
	checkRetries(t, url)
	checkInvalidRequests(t, url)
	checkClient(t, url)
	checkRepeatedCommit(t, url)
	checkPartialRepeats(t, url, data)
	checkLocations(t, url)
	checkNamespaceLocation(t, url, data)
	checkUnknownMembers(t, url)
}

// checkStartWhileLocked starts a server while another process writes to its SQLite database.
func checkStartWhileLocked(t *testing.T, binary, data string) {
	t.Helper()
	db, err := sqlstore.OpenDB(t.Context(), "sqlite:"+filepath.Join(data, "catalog.db"), sqlstore.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	tx, err := db.BeginTx(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer tx.Rollback()
	checkConfig(t, serveUntilInterrupt(t, binary, data))
}

// checkRetries sends a request twice with one key, and then with a different key.
func checkRetries(t *testing.T, url string) {
	t.Helper()
	key := uuid.Must(uuid.NewV7()).String()
	first := create(t, url+"/v1/namespaces", key)
	if first.status != http.StatusOK || first.replayed != "" {
		t.Fatalf("first request returned %+v, want 200 without a replay", first)
	}
	retry := create(t, url+"/v1/namespaces", key)
	if retry.status != http.StatusOK || retry.replayed != "true" || retry.body != first.body {
		t.Fatalf("retry returned %+v, want a replay of %+v", retry, first)
	}
	if other := create(t, url+"/v1/namespaces", uuid.Must(uuid.NewV7()).String()); other.status != http.StatusConflict {
		t.Fatalf("the same request with another key returned %+v, want 409", other)
	}
	if got := send(t, http.MethodGet, url+"/v1/namespaces", "", ""); got.status != http.StatusOK || !strings.Contains(got.body, `["team"]`) {
		t.Fatalf("listNamespaces returned %+v, want 200 with the new namespace", got)
	}
	unimplemented := send(t, http.MethodGet, url+"/v1/namespaces/team/functions", "", "")
	var problem struct {
		Error struct{ Code int }
	}
	if err := json.Unmarshal([]byte(unimplemented.body), &problem); err != nil || unimplemented.status != http.StatusNotImplemented || problem.Error.Code != unimplemented.status {
		t.Fatalf("an unimplemented operation returned %+v (decode error: %v), want a 501 error response", unimplemented, err)
	}
}

// checkInvalidRequests checks that invalid names and schemas get a 400.
func checkInvalidRequests(t *testing.T, url string) {
	t.Helper()
	for body, path := range map[string]string{
		`{"namespace":[""]}`:                                 "/v1/namespaces",
		`{"namespace":["\u0000"]}`:                           "/v1/namespaces",
		`{"name":"","schema":{"type":"struct","fields":[]}}`: "/v1/namespaces/team/tables",
		`{"name":"t","schema":{"type":"struct","fields":[{"id":1,"name":"a","required":true,"type":"text"}]}}`: "/v1/namespaces/team/tables",
		`{"name":"t","schema":{"type":"struct","fields":[{"id":1,"name":"a","required":true,"type":"int"},
			{"id":1,"name":"b","required":true,"type":"int"}]}}`: "/v1/namespaces/team/tables",
	} {
		if got := send(t, http.MethodPost, url+path, uuid.Must(uuid.NewV7()).String(), body); got.status != http.StatusBadRequest {
			t.Errorf("POST %s returned %+v, want 400", body, got)
		}
	}
}

// checkClient drops the first response to package client, which must retry with the same key.
func checkClient(t *testing.T, url string) {
	t.Helper()
	var mutations atomic.Int32
	proxy, err := clienttest.NewProxy(url, func(r *http.Request) clienttest.Fault {
		if r.Method == http.MethodPost && mutations.Add(1) == 1 {
			return clienttest.Fault{Kind: clienttest.DropResponse}
		}
		return clienttest.Fault{}
	})
	if err != nil {
		t.Fatal(err)
	}
	defer proxy.Close()
	// net/http might retry by itself on a reused connection.
	transport, err := client.NewTransport(client.Options{
		Operations: generated.Operations, Base: &http.Transport{DisableKeepAlives: true},
	})
	if err != nil {
		t.Fatal(err)
	}
	catalog := http.Client{Transport: transport}
	response, err := catalog.Post(proxy.URL+"/v1/namespaces", "application/json", strings.NewReader(`{"namespace":["lost"]}`))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK || response.Header.Get("Idempotency-Replayed") != "true" || mutations.Load() != 2 {
		t.Errorf("after %d attempts the client got %s %v, want a replayed 200 after 2", mutations.Load(), response.Status, response.Header)
	}
}

// checkConfig checks the configuration that clients read before they send keys.
func checkConfig(t *testing.T, url string) {
	t.Helper()
	a := send(t, http.MethodGet, url+"/v1/config", "", "")
	var config struct {
		Lifetime            string `json:"idempotency-key-lifetime"`
		Endpoints           []string
		Defaults, Overrides map[string]string
	}
	if err := json.Unmarshal([]byte(a.body), &config); err != nil || a.status != http.StatusOK {
		t.Fatalf("getConfig returned %+v (decode error: %v), want 200 with JSON", a, err)
	}
	if config.Lifetime != "PT30M" || !slices.Contains(config.Endpoints, generated.FindOperation("createNamespace").Endpoint()) {
		t.Errorf("getConfig returned %+v, want lifetime PT30M and the createNamespace endpoint", a)
	}
	if config.Defaults == nil || config.Overrides == nil { // the example leaves them nil
		t.Errorf("getConfig returned %+v, want non-null defaults and overrides", a)
	}
}

// execute runs a command in folder with GOWORK=off, and returns its standard output.
func execute(t *testing.T, dir, name string, args ...string) string {
	t.Helper()
	testkit.Need(t, name)
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), "GOWORK=off")
	return testproc.Output(t, cmd)
}

// quickBuild compiles a project's own packages without debug information or optimization, which
// saves a third of the time. Its dependencies still come from the build cache.
const quickBuild = "-gcflags=./...=-dwarf=false -N -l"

// buildProject is like testproc.Build for the main package in dir, but uses quickBuild.
func buildProject(t *testing.T, dir string) (binary string) {
	t.Helper()
	testkit.Need(t, "cp")
	binary = filepath.Join(t.TempDir(), "server")
	execute(t, dir, "go", "run", "-exec", "cp", quickBuild, ".", binary)
	return binary
}

func starterCommand(binary, data string) *exec.Cmd {
	return exec.Command(binary, "-listen", "127.0.0.1:0", "-folder", data)
}

// serveUntilInterrupt starts a starter server and returns its URL. When the test ends, the server
// must shut down cleanly on SIGINT.
func serveUntilInterrupt(t *testing.T, binary, data string) string {
	t.Helper()
	url, process := testproc.Serve(t, starterCommand(binary, data))
	t.Cleanup(func() {
		if err := errors.Join(process.Stop(syscall.SIGINT), process.Err()); err != nil {
			t.Error(err)
		}
	})
	return url
}

type response struct {
	status         int
	replayed, body string
}

// has reports whether the response has the given status. A 500 counts only if it means "commit
// state unknown", so that a panic or another server failure can't pass.
func (r response) has(status int) bool {
	return r.status == status && (status != http.StatusInternalServerError || r.errorType() == "CommitStateUnknownException")
}

// errorType returns the response's Iceberg error type, or "" if it has none.
func (r response) errorType() string {
	var body struct{ Error struct{ Type string } }
	_ = json.Unmarshal([]byte(r.body), &body) // not every response is an error
	return body.Error.Type
}

func create(t *testing.T, url, key string) response {
	t.Helper()
	return send(t, http.MethodPost, url, key, `{"namespace":["team"]}`)
}

func send(t *testing.T, method, url, key, body string) response {
	t.Helper()
	got, err := sendAs(t.Context(), validToken, method, url, key, body)
	if err != nil {
		t.Fatal(err)
	}
	return got
}

// validToken is accepted by the servers in testdata.
const validToken = "token-of-first"

func sendAs(ctx context.Context, token, method, url, key, body string) (response, error) {
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return response{}, err
	}
	if key != "" {
		request.Header.Set("Idempotency-Key", key)
	}
	request.Header.Set("Authorization", "Bearer "+token)
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("X-Iceberg-Access-Delegation", "future-mechanism") // an offer that a server may ignore
	resp, err := http.DefaultClient.Do(request)
	if err != nil {
		return response{}, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return response{resp.StatusCode, resp.Header.Get("Idempotency-Replayed"), string(text)}, err
}
