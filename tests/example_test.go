package tests

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/client"
	"github.com/onceberg/onceberg/client/clienttest"
	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// TestInit creates a server with "gen init" for each router, as a new user does in a checkout. Then it starts the
// server, sends requests, and runs the conformance suite.
func TestInit(t *testing.T) {
	t.Parallel()
	for _, router := range []string{"http", "echo", "echo5"} {
		t.Run(router, func(t *testing.T) {
			t.Parallel()
			folder := filepath.Join(t.TempDir(), "team", "server")
			execute(t, "..", "go", "run", "./cmd/gen", "init", "--dir", folder, "--router", router)
			for _, dependency := range dependencies(t, folder, "./...") {
				if slices.ContainsFunc(slices.Concat(iceberg, clouds, generators), func(name string) bool { return includes(name, dependency) }) {
					t.Errorf("the server of a team must not depend on %s", dependency)
				}
			}
			binary := filepath.Join(folder, "catalog-server")
			execute(t, folder, "go", "build", "-ldflags=-s", "-o", binary, ".")
			data := t.TempDir()
			url := startServer(t, binary, data)
			checkConfig(t, url)
			checkRetries(t, url)
			checkInvalidRequests(t, url)
			checkClient(t, url)
			checkRepeatedCommit(t, url)
			checkPartialRepeats(t, url, data)
			checkLocations(t, url)
			checkUnknownMembers(t, url)
			if router == "echo" {
				checkLargeTable(t, url, data)
				checkStartWhileLocked(t, binary, data)
			}
			if router != "echo" { // examples/catalog has its own test
				conformance.Test(t, conformance.Target{URL: url}, conformance.Options{Strict: true})
			}
		})
	}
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
	checkConfig(t, startServer(t, binary, data))
}

// checkRetries sends a request with a key twice, and again with another key.
func checkRetries(t *testing.T, url string) {
	t.Helper()
	key := uuid.Must(uuid.NewV7()).String()
	first := create(t, url+"/v1/namespaces", key)
	if first.status != http.StatusOK || first.replayed != "" {
		t.Fatalf("the first request got %+v", first)
	}
	retry := create(t, url+"/v1/namespaces", key)
	if retry.status != http.StatusOK || retry.replayed != "true" || retry.body != first.body {
		t.Fatalf("the retry got %+v, the first request %+v", retry, first)
	}
	if other := create(t, url+"/v1/namespaces", uuid.Must(uuid.NewV7()).String()); other.status != http.StatusConflict {
		t.Fatalf("another key got %+v", other)
	}
	if got := send(t, http.MethodGet, url+"/v1/namespaces", "", ""); got.status != http.StatusOK || !strings.Contains(got.body, `["team"]`) {
		t.Fatalf("listing namespaces got %+v", got)
	}
	unimplemented := send(t, http.MethodGet, url+"/v1/namespaces/team/functions", "", "")
	var problem struct {
		Error struct{ Code int }
	}
	if err := json.Unmarshal([]byte(unimplemented.body), &problem); err != nil || unimplemented.status != http.StatusNotImplemented || problem.Error.Code != unimplemented.status {
		t.Fatalf("an operation without implementation got %+v (%v)", unimplemented, err)
	}
}

// checkInvalidRequests checks that the server responds with 400 to invalid names and schemas.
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
			t.Errorf("%s got %+v", body, got)
		}
	}
}

// checkClient drops the first response to package client, which must retry the request with its key.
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
	// net/http itself may retry on a connection that it used before.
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
		t.Errorf("after %d attempts: %s, %v", mutations.Load(), response.Status, response.Header)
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
		t.Fatalf("the configuration is %+v (%v)", a, err)
	}
	if config.Lifetime != "PT30M" || !slices.Contains(config.Endpoints, generated.FindOperation("createNamespace").Endpoint()) {
		t.Errorf("the configuration lacks the lifetime or an endpoint: %+v", a)
	}
	if config.Defaults == nil || config.Overrides == nil { // the example leaves them nil
		t.Errorf("required maps are null: %+v", a)
	}
}

// execute runs a command in a folder, without go.work.
func execute(t *testing.T, folder, name string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Dir = folder
	cmd.Env = append(os.Environ(), "GOWORK=off")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
}

// startServer runs a server until the test ends, and returns the URL that the server prints.
func startServer(t *testing.T, binary, folder string) string {
	t.Helper()
	cmd := exec.Command(binary, "-listen", "127.0.0.1:0", "-folder", folder)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := cmd.Process.Signal(os.Interrupt); err != nil {
			t.Error(err)
		}
		if err := cmd.Wait(); err != nil {
			t.Errorf("the server failed: %v\n%s", err, stderr.String())
		}
	})
	line, err := bufio.NewReader(stdout).ReadString('\n')
	if err != nil {
		t.Fatalf("the server did not print its address: %v\n%s", err, stderr.String())
	}
	return strings.TrimSpace(line)
}

type response struct {
	status         int
	replayed, body string
}

func create(t *testing.T, url, key string) response {
	t.Helper()
	return send(t, http.MethodPost, url, key, `{"namespace":["team"]}`)
}

func send(t *testing.T, method, url, key, body string) response {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	if key != "" {
		request.Header.Set("Idempotency-Key", key)
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("X-Iceberg-Access-Delegation", "future-mechanism") // an offer that a server may ignore
	resp, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response{resp.StatusCode, resp.Header.Get("Idempotency-Replayed"), string(text)}
}
