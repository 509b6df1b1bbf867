package chaos

import (
	"context"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// mode is how the servers store idempotency records.
type mode string

const (
	transactional mode = "transactional"
	twoPhase      mode = "two-phase"
	// inMemory loses its records when the node dies. It runs a single node, because nodes would not
	// share records.
	inMemory mode = "memory"
)

// lease is short enough that retries don't wait long for a dead node, but long enough for a busy
// machine to renew.
const lease = 5 * time.Second

// clocks contains the clock offset of each node. The last offset changes during the run.
var clocks = []string{"90s", "-90s", "45s,-45s/3s"}

// slowestClock is the smallest of these offsets. Snapshot timestamps use it, because a node rejects
// a snapshot that is more than a minute ahead of its clock.
const slowestClock = -90 * time.Second

// cluster is a database with several nodes.
type cluster struct {
	t         *testing.T
	mode      mode
	server    *testdb.Server
	standby   *testdb.Server // nil if the same server restarts after each failure
	catalog   *bun.DB
	records   *bun.DB // nil in inMemory mode
	nodes     []*node
	warehouse string
	pressure  *pressure // nil except in TestPressure
}

// newCluster migrates new databases, installs the trigger and starts the nodes. options are
// additional server arguments.
func newCluster(t *testing.T, m mode, server *testdb.Server, options ...string) *cluster {
	t.Helper()
	return newClusterWithDSN(t, m, server, server.Database(t), options...)
}

// newClusterWithDSN is like newCluster, but puts the catalog in the given database.
func newClusterWithDSN(t *testing.T, m mode, server *testdb.Server, dsn string, options ...string) *cluster {
	t.Helper()
	binary := build(t)
	c := &cluster{t: t, mode: m, server: server, warehouse: t.TempDir()}
	args := []string{
		"--catalog.dsn", dsn, "--catalog.warehouse", "file://" + c.warehouse, "--data-folder", c.warehouse,
		"--idempotency.enabled", "--idempotency.wait-timeout", "PT1S", "--log.level", "warn",
	}
	args = append(args, options...)
	c.catalog = c.open(dsn)
	names, skews := []string{"a", "b", "c"}, clocks
	switch m {
	case transactional:
		c.records = c.catalog
		args = append(args, "--idempotency.store-type", "sql")
	case twoPhase:
		own := server.Database(t)
		c.records = c.open(own)
		args = append(args, "--idempotency.store-type", "sql", "--idempotency.sql.dsn", own, "--idempotency.lease", "PT5S")
	case inMemory:
		args = append(args, "--idempotency.store-type", "in-memory", "--idempotency.max-entries", "1000000")
		// A slow clock keeps any key from looking older than the process. Otherwise the server
		// would know that it may have lost records.
		names, skews = names[:1], []string{"-90s"}
	}
	if out, err := exec.Command(binary, append([]string{"migrate"}, args...)...).CombinedOutput(); err != nil {
		t.Fatalf("migrate: %v\n%s", err, out)
	}
	c.installTrigger()
	for i, name := range names {
		n := &node{t: t, name: name, clock: skews[i], binary: binary}
		n.args = append([]string{"serve", "--listen", "127.0.0.1:0"}, args...)
		t.Cleanup(func() { n.stop() })
		c.nodes = append(c.nodes, n)
	}
	c.startAll(t.Context())
	return c
}

func (c *cluster) open(dsn string) *bun.DB {
	c.t.Helper()
	db, err := sqlstore.OpenDB(c.t.Context(), dsn, sqlstore.Options{})
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { db.Close() })
	return db
}

// startAll starts the stopped nodes.
func (c *cluster) startAll(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, testTimeout)
	defer cancel()
	var all sync.WaitGroup
	for _, n := range c.nodes {
		if n.address() == "" {
			all.Go(func() { n.start(ctx) })
		}
	}
	all.Wait()
	for _, n := range c.nodes {
		if n.address() == "" {
			c.t.Fatalf("node %s did not start:\n%s", n.name, n.log.String())
		}
	}
}

// stop kills the node at the end of the test and checks its log for panics. If the test failed, it
// prints the end of the log.
func (n *node) stop() {
	n.kill()
	var lines []string
	for line := range strings.Lines(n.log.String()) {
		if strings.Contains(line, "panic") {
			n.t.Errorf("node %s logged a panic: %s", n.name, line)
		}
		// The history already records these responses.
		if !strings.Contains(line, `msg="request failed"`) {
			lines = append(lines, line)
		}
	}
	const maxLines = 30
	if n.t.Failed() && len(lines) > 0 {
		n.t.Logf("node %s logged at the end:\n%s", n.name, strings.Join(lines[max(0, len(lines)-maxLines):], ""))
	}
}
