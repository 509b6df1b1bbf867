//go:build interop

// Package production runs an ordinary day in production: four engines use a catalog while tokens expire, and while
// nodes and the database restart. Each statement runs once and must succeed, and each query must return the exact rows.
//
//	engine -> cmd/proxy -> load balancer -> two nodes -> PostgreSQL (10 ms) and MinIO (30 ms)
//
// A request causes each fault, and a phase ends only after each engine has made progress. So a slow machine
// makes the day longer, but no fault can miss the engines.
package production

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/testkit/interop"
	"github.com/onceberg/onceberg/internal/testkit/keycloak"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

const (
	databaseDelay = 10 * time.Millisecond
	storageDelay  = 30 * time.Millisecond
	tokenLifetime = 40 * time.Second
	// The four phases last at least three lifetimes of a token.
	shortestPhase = 3 * tokenLifetime / 4
)

// Deployment describes the programs under test.
type Deployment struct {
	// Keycloak is a result of StartKeycloak.
	Keycloak *keycloak.Server
	// MinIO is the URL of a store with the empty bucket "lake". Tables must be allowed below s3://lake/warehouse.
	MinIO string
	// Proxy is the path of cmd/proxy.
	Proxy string
	// Migrate prepares the database. It is optional.
	Migrate func(Addresses)
	// Node returns the command for a node, which prints its URL.
	Node func(Addresses) *exec.Cmd
	// VendsCredentials is true if the nodes give the engines their credentials for MinIO.
	VendsCredentials bool
}

// Addresses has the distant systems of a node.
type Addresses struct {
	DSN string
	// Storage is the URL of MinIO for this node, and EngineStorage that for the engines.
	Storage, EngineStorage string
}

// day is the state of a run.
type day struct {
	Deployment
	t        *testing.T
	database *testdb.Server
	nodes    []*node
	engines  []*engine
	history  *history
	// tables has the tables that exist at the end of the day.
	tables []*table
	// logs has the logs of all nodes and proxies by name.
	logs map[string]*testproc.Log
}

// Run runs the day. It writes the logs to a folder with the name of the test, below interop.OutFolder.
func Run(t *testing.T, deployment Deployment) {
	d := &day{Deployment: deployment, t: t, logs: map[string]*testproc.Log{}}
	if err := errors.Join(os.RemoveAll(d.logDir()), os.MkdirAll(d.logDir(), 0o755)); err != nil {
		t.Fatal(err)
	}
	storage := d.startSlowStorage(new(trigger))
	d.startNodes(storage)
	for _, client := range clients {
		d.engines = append(d.engines, d.startEngine(client, storage))
	}
	d.createTables()
	var firstTokens []string
	for _, e := range d.engines {
		firstTokens = append(firstTokens, e.balancer.token.Header(t))
	}

	d.runPhase("no fault", d.raceAppends)
	d.checkNoErrors()
	d.runPhase("rolling restart", d.restartNodes)
	d.runPhase("kill -9", d.killNodes)
	d.runPhase("restart of the database", d.restartDatabase)

	for _, token := range firstTokens {
		interop.WaitForExpiry(t, d.nodes[0].url(), token)
	}
	d.onEachEngine(d.checkAllTables)
}

// runPhase runs the events of a phase. Then each engine runs all its statements at least once more.
func (d *day) runPhase(name string, events func()) {
	d.t.Logf("phase %q", name)
	began := time.Now()
	events()
	d.workDuring(func(s *shift) {
		s.waitFor("the end of the phase", func() bool { return time.Since(began) >= shortestPhase })
	})
	for _, e := range d.engines {
		d.t.Logf("%10s: %3d statements and %2d responses with 5xx so far", e.session.Client, e.statements, e.balancer.failures.Load())
	}
}

// warningOrError matches a warning or an error in both text formats of slog.
var warningOrError = regexp.MustCompile(`(?m)^.*\b(WARN|ERROR)\b.*$`)

// checkNoErrors checks that no node has responded with 5xx, and that no node or proxy has logged a warning.
func (d *day) checkNoErrors() {
	for _, e := range d.engines {
		if count := e.balancer.failures.Load(); count > 0 {
			d.t.Errorf("without a fault, %s has got %d responses with 5xx", e.session.Client, count)
		}
	}
	for name, log := range d.logs {
		for _, line := range warningOrError.FindAllString(log.String(), 5) {
			d.t.Errorf("without a fault, %s has logged: %s", name, line)
		}
	}
}

// serve starts a node or a proxy, and returns its URL.
func (d *day) serve(name string, cmd *exec.Cmd) (string, *testproc.Process) {
	url, process := testproc.Serve(d.t, cmd)
	d.logs[name] = &process.Log
	d.saveAtEnd(name+".log", &process.Log)
	return url, process
}

func (d *day) logDir() string { return filepath.Join(interop.OutFolder(), d.t.Name()) }

func (d *day) saveAtEnd(file string, log *testproc.Log) {
	d.t.Cleanup(func() {
		if err := os.WriteFile(filepath.Join(d.logDir(), file), []byte(log.String()), 0o644); err != nil {
			d.t.Error(err)
		}
	})
}

// must ends the test after an error.
func (d *day) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatalf("%v\nthe logs are in %s", err, d.logDir())
	}
}
