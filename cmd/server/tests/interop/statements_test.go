//go:build interop

package interop_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/internal/faultproxy"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/interop"
)

// statement is a kind of statement in tests/clients/engines/statements.py. Each runs in a new
// namespace.
type statement struct {
	kind  string
	isDDL bool
	after []string // the statements that run before it, without a fault
	state string   // the namespace's state if the statement is applied once
}

var (
	withSchema = []string{"CREATE SCHEMA"}
	withTable  = []string{"CREATE SCHEMA", "CREATE TABLE AS"}
	statements = []statement{
		{"INSERT", false, withTable, "t: [[1, 10], [2, 20], [3, 30]]"},
		{"UPDATE", false, withTable, "t: [[1, 10], [2, 21]]"},
		{"DELETE", false, withTable, "t: [[2, 20]]"},
		{"CREATE SCHEMA", true, nil, ""},
		{"CREATE TABLE", true, withSchema, "t: []"},
		{"CREATE TABLE AS", true, withSchema, "t: [[1, 10], [2, 20]]"},
		{"CREATE OR REPLACE", true, withTable, "t: [[3, 30]]"},
		{"ADD COLUMN", true, withTable, "t: [[1, 10, null], [2, 20, null]]"},
		{"RENAME", true, withTable, "renamed: [[1, 10], [2, 20]]"},
		{"DROP TABLE", true, withTable, ""},
	}
)

// session is a running engine: statements.py, or flink/Jobs.java.
type session struct {
	requests *json.Encoder
	results  *json.Decoder
}

// startSession starts an engine that runs until the test ends.
func startSession(t *testing.T, e interop.Engine) *session {
	python, err := interop.PreparePython(e.Requirements)
	if err != nil {
		t.Fatal(err)
	}
	cmd := interop.Command(t.Context(), t.TempDir(), python, "-B", interop.ClientPath("engines/statements.py"), e.Script())
	cmd.Env = append(os.Environ(), "SPARK_LOCAL_IP=127.0.0.1", "JAVA_TOOL_OPTIONS="+strings.Join(interop.JavaFlags, " "))
	return startSessionWith(t, e.Name, cmd)
}

// startSessionWith starts a command that reads requests from standard input and writes results to
// file descriptor 3.
func startSessionWith(t *testing.T, name string, cmd *exec.Cmd) *session {
	if err := os.MkdirAll(interop.OutFolder(), 0o755); err != nil {
		t.Fatal(err)
	}
	logFile, err := os.Create(filepath.Join(interop.OutFolder(), name+"-statements.log"))
	if err != nil {
		t.Fatal(err)
	}
	defer logFile.Close()
	results, resultsEnd, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer resultsEnd.Close()
	cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = logFile, logFile, []*os.File{resultsEnd}
	requests, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Wait() // already killed by the test's context
		results.Close()
	})
	return &session{json.NewEncoder(requests), json.NewDecoder(results)}
}

// statementResult holds a statement's sorted rows, or the error that the engine reported.
type statementResult struct {
	Rows  json.RawMessage
	Error string
}

// run runs a statement against the catalog at url. An error means that the session has exited.
func (s *session) run(url, kind, namespace, table string) (result statementResult, err error) {
	err = s.exchange(map[string]string{"url": url, "kind": kind, "namespace": namespace, "table": table}, &result)
	return result, err
}

// exchange sends a JSON request and decodes the result. An error means that the session has exited.
func (s *session) exchange(request map[string]string, result any) error {
	err := s.requests.Encode(request)
	if err == nil {
		err = s.results.Decode(result)
	}
	if err != nil {
		return fmt.Errorf("the engine has ended, see its log in %s: %w", interop.OutFolder(), err)
	}
	return nil
}

// lossyPath is a network path from an engine to a catalog that can lose responses.
type lossyPath struct {
	url     string // for the engine
	catalog string // without faults
	network *testkit.HTTPProxy
}

func newLossyPath(t *testing.T, catalog string, hasProxy bool) lossyPath {
	network := testkit.StartHTTPProxy(t, catalog)
	path := lossyPath{url: network.URL, catalog: catalog, network: network}
	if hasProxy {
		path.url = interop.StartProxy(t, network.URL)
	}
	return path
}

// loseNextResponse lets the catalog apply the next matching mutation, then injects fault in place
// of the response. The result becomes true once that has happened.
func (p lossyPath) loseNextResponse(matches func(*http.Request) bool, fault faultproxy.Fault) *atomic.Bool {
	var isLost atomic.Bool
	p.network.SetFaultFor(matches, func(w http.ResponseWriter, r *http.Request, next faultproxy.Upstream) {
		response, err := next.Fetch(r)
		switch {
		case err != nil:
			faultproxy.DropRequest(w, r, next)
		case response.Status/100 == 2 && isLost.CompareAndSwap(false, true):
			fault(w, r, next)
		default:
			response.Send(w)
		}
	})
	return &isLost
}

// changesCatalog is false for reads, logins, metrics, and the staged create that precedes a commit.
func changesCatalog(r *http.Request) bool {
	if r.Method == http.MethodGet || r.Method == http.MethodHead || strings.HasSuffix(r.URL.Path, "/metrics") || strings.HasSuffix(r.URL.Path, "/tokens") {
		return false
	}
	return !isStagedCreation(r)
}

func isStagedCreation(r *http.Request) bool {
	var body struct {
		IsStaged bool `json:"stage-create"`
	}
	return json.Unmarshal(faultproxy.ReadBody(r), &body) == nil && body.IsStaged
}

// startApacheWithDirs starts Apache's server and creates each staged table's metadata directory,
// which DuckDB's CREATE TABLE AS needs on a local disk but not in an object store.
func startApacheWithDirs(t *testing.T, r interop.Run) interop.Server {
	front := testkit.StartHTTPProxy(t, interop.StartApache(t, r).URL)
	front.SetFaultFor(isStagedCreation, func(w http.ResponseWriter, request *http.Request, next faultproxy.Upstream) {
		var table struct{ Metadata struct{ Location string } }
		response, err := next.Fetch(request)
		if err == nil && response.Status == http.StatusOK {
			err = json.Unmarshal(response.Body, &table)
		}
		if dir, isLocal := strings.CutPrefix(table.Metadata.Location, "file:"); isLocal {
			err = os.MkdirAll(filepath.Join(dir, "metadata"), 0o755)
		}
		if err != nil {
			t.Errorf("stage a table: %v", err)
			faultproxy.DropRequest(w, request, next)
			return
		}
		response.Send(w)
	})
	return interop.Server{URL: front.URL}
}

// missingFile matches the errors that Spark, Trino and DuckDB report when a table's file is gone.
var missingFile = regexp.MustCompile(`Failed to open input stream for file|ICEBERG_MISSING_METADATA|No such file`)

// disturbance replaces the response to one applied statement.
type disturbance struct {
	fault faultproxy.Fault
	end   func() // optional; runs when the engine has reported its result
}

// outcomeOf runs a statement and loses its response. It derives the outcome from what the engine
// reports and from the rows that it then reads over a separate connection to the catalog.
func (s *session) outcomeOf(ctx context.Context, st statement, path lossyPath, namespace string, d disturbance) (outcome conformance.Outcome, detail string, err error) {
	for _, kind := range st.after {
		if result, err := s.run(path.url, kind, namespace, ""); err != nil || result.Error != "" {
			return conformance.NotTested, kind + " without a fault: " + result.Error, err
		}
	}
	isLost := path.loseNextResponse(changesCatalog, d.fault)
	written, err := s.run(path.url, st.kind, namespace, "")
	path.network.Restore()
	if d.end != nil {
		d.end()
	}
	if err != nil || !isLost.Load() {
		return conformance.NotTested, "the catalog has applied no change: " + written.Error, err
	}
	return s.judge(ctx, st, written, path.catalog, namespace)
}

// judge compares the engine's report of a statement with the state of the namespace.
func (s *session) judge(ctx context.Context, st statement, written statementResult, catalog, namespace string) (outcome conformance.Outcome, detail string, err error) {
	tables, err := listTables(ctx, catalog, namespace)
	if err != nil {
		return conformance.NotTested, "", err
	}
	var state []string
	for _, table := range tables {
		read, err := s.run(catalog, "SELECT", namespace, table)
		if missingFile.MatchString(read.Error) {
			return conformance.Unreadable, read.Error, nil
		}
		if err != nil || read.Error != "" {
			return conformance.NotTested, "SELECT: " + read.Error, err
		}
		state = append(state, table+": "+string(read.Rows))
	}
	switch got := strings.Join(state, ", "); {
	case got != st.state:
		return "a wrong state", fmt.Sprintf("the namespace has %q, want %q", got, st.state), nil
	case written.Error != "":
		return conformance.FailedAlthoughWritten, written.Error, nil
	}
	return conformance.WrittenOnce, "", nil
}

func listTables(ctx context.Context, catalog, namespace string) (names []string, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, catalog+"/v1/namespaces/"+namespace+"/tables", nil)
	if err != nil {
		return nil, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, errors.New("list the tables of " + namespace + ": " + response.Status)
	}
	var list struct{ Identifiers []struct{ Name string } }
	err = json.NewDecoder(response.Body).Decode(&list)
	for _, table := range list.Identifiers {
		names = append(names, table.Name)
	}
	return names, err
}
