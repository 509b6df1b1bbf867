//go:build interop

// Package production simulates a few minutes of production use: four engines use a catalog while
// tokens expire and the nodes and the database restart. Each statement runs once and must succeed,
// and each query must return exactly the expected rows. Start with [Run].
//
//	engine -> cmd/proxy -> load balancer -> two nodes -> PostgreSQL (10 ms) and MinIO (30 ms)
//
// Faults are triggered by requests rather than timers, and a phase ends only after every engine has
// made progress. A slow machine therefore lengthens the run but can't make a fault miss the
// engines.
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
	// Together, the four phases span at least three token lifetimes.
	shortestPhase = 3 * tokenLifetime / 4
)

// Deployment describes the system under test.
type Deployment struct {
	// Keycloak is a server returned by StartKeycloak.
	Keycloak *keycloak.Server
	// MinIO is the URL of an object store with an empty bucket named "lake". The nodes must allow
	// tables under s3://lake/warehouse.
	MinIO string
	// Proxy is the path of the cmd/proxy binary.
	Proxy string
	// Migrate, if set, prepares the database.
	Migrate func(Addresses)
	// Node returns the command that starts a node. The node must print its URL.
	Node func(Addresses) *exec.Cmd
	// VendsCredentials is true if the nodes vend MinIO credentials to the engines.
	VendsCredentials bool
}

// Addresses locates the remote services that a node uses.
type Addresses struct {
	DSN string
	// Storage is this node's MinIO URL, and EngineStorage is the one that the engines use.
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
	// tables lists the tables that exist at the end of the run.
	tables []*table
	// logs holds the log of every node and proxy by name.
	logs map[string]*testproc.Log
}

// Run runs the simulation. Logs go to a directory named after the test, under interop.OutFolder.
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

// runPhase runs a phase's events, then has each engine run at least one more full round.
func (d *day) runPhase(name string, events func()) {
	d.t.Logf("phase %q", name)
	began := time.Now()
	events()
	d.workDuring(func(s *shift) {
		s.waitFor("the end of the phase", func() bool { return time.Since(began) >= shortestPhase })
	})
	for _, e := range d.engines {
		d.t.Logf("%10s: %3d statements and %2d 5xx responses so far", e.session.Client, e.statements, e.balancer.failures.Load())
	}
}

// warningOrError matches warnings and errors in both of slog's text formats.
var warningOrError = regexp.MustCompile(`(?m)^.*\b(WARN|ERROR)\b.*$`)

// checkNoErrors checks that no engine request returned a 5xx, and that no node or proxy logged
// a warning or an error.
func (d *day) checkNoErrors() {
	for _, e := range d.engines {
		if count := e.balancer.failures.Load(); count > 0 {
			d.t.Errorf("%s received %d 5xx responses although no fault was injected", e.session.Client, count)
		}
	}
	for name, log := range d.logs {
		for _, line := range warningOrError.FindAllString(log.String(), 5) {
			d.t.Errorf("%s logged this although no fault was injected: %s", name, line)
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

// must fails the test if err is not nil.
func (d *day) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatalf("%v\nthe logs are in %s", err, d.logDir())
	}
}
