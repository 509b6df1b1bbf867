// Package chaos runs clients against real servers while the nodes, network and database fail, and
// then checks that each mutation was applied once.
//
// Three cmd/server processes serve one catalog in PostgreSQL. 32 clients, each with a
// client.Transport, create, change, rename and drop namespaces, tables and views, and commit to
// shared tables. The test injects these faults:
//
//   - 20% of responses are lost, truncated, or replaced by a 502, 503 or 504.
//   - 3% of requests are dropped, 2% are rejected, 10% are delayed, and 14% arrive twice, some of
//     them up to 1.5 seconds later.
//   - A node is killed with SIGKILL about once a second. In transactional mode, nodes are also
//     frozen until their leases expire, and then resumed.
//   - The database is stopped or killed every few seconds.
//   - Node clocks differ by up to three minutes, which requires building cmd/server with the chaos
//     tag. Client clocks are off by up to a minute.
//
// A database trigger records every change to the catalog. Each mutation writes a unique mark, so
// every change can be attributed to one mutation. A checker then compares the changes with the
// responses that clients received:
//
//   - An acknowledged mutation was applied exactly once, completely, in one transaction, and
//     produced the version in the response.
//   - A rejected mutation was not applied.
//   - All final responses for a key are equal, including the lost ones.
//   - Every change has a request, and every rejection has a reason.
//   - Each table's metadata files form a single chain from creation to the current version.
//   - No reservation remains once clients have retried their unresolved mutations.
//   - All requests and responses conform to the Iceberg spec (internal/testkit/specwatch).
//
// The test covers both transactional and two-phase mode. In two-phase mode, a node can die after
// applying a mutation but before recording it. The retry then runs again, which is harmless only if
// the mutation has a requirement. Clients therefore commit to shared tables with a requirement, as
// engines do, and stop using their own objects after an unknown outcome. Unknown outcomes are
// counted but aren't violations.
//
// TestFailover runs PostgreSQL with a synchronous standby, which is promoted each time the primary
// is killed.
//
// TestPressure needs MinIO and runs only if CHAOS is set. It also checks that every running node is
// ready whenever the database accepts writes, and adds three faults:
//
//   - A hot table: 64 more clients commit to one table on MinIO, where an upload takes 200 ms.
//   - Saturated pools: a namespace is locked for 6 seconds while 54 more clients update it. Each
//     node has 6 connections for requests.
//   - An absent standby: the standby stops, the primary restarts and serves retries for 4 seconds,
//     and then the standby replaces it.
//
// TestAbsentStandby stops the synchronous standby while 10 clients send mutations to a node with a
// pool size of 5. The node may have at most 5 database sessions, of which at most 3 may wait for
// the standby. It must fail /readyz, and recover when the standby returns.
//
// The checker is tested too. It must find the bug in about 40 short histories, and in a third mode
// whose nodes keep their records in memory and therefore lose them.
//
// The seed determines the mutations and the network faults, but not the point in a request at which
// a node is killed.
//
//	make chaos                  20 seconds for each mode
//	make chaos CHAOS=10m        a long run; the results are also in bin/chaos.md
//	CHAOS_SEED=7 make chaos     a run with the seed 7
//
// The results in docs/testing.md are from CHAOS=5m on two busy cores of an AMD EPYC. They cover both
// modes, TestFailover and TestPressure, with 20,170 lost responses, 428 killed and 66 frozen nodes,
// and 109 database restarts or failovers.
package chaos

import (
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(testproc.Main(testdb.Main(m))) }

// build builds cmd/server with an adjustable clock.
var build = testproc.Program("server", "-tags", "chaos")

// defaultDuration is the duration of each run without CHAOS.
const defaultDuration = 2 * time.Second

// settings reads the environment variables CHAOS (the duration of each run) and CHAOS_SEED.
func settings(t *testing.T) (duration time.Duration, seed uint64, long bool) {
	t.Helper()
	duration, seed = defaultDuration, rand.Uint64()
	var err error
	if text := os.Getenv("CHAOS"); text != "" {
		long = true
		if duration, err = time.ParseDuration(text); err != nil {
			t.Fatalf("CHAOS: %v", err)
		}
	}
	if text := os.Getenv("CHAOS_SEED"); text != "" {
		if seed, err = strconv.ParseUint(text, 10, 64); err != nil {
			t.Fatalf("CHAOS_SEED: %v", err)
		}
	}
	return duration, seed, long
}

// TestChaos runs both modes.
func TestChaos(t *testing.T) {
	duration, seed, long := settings(t)
	if !long {
		t.Parallel()
	}
	var all report
	for _, m := range []mode{transactional, twoPhase} {
		t.Run(string(m), func(t *testing.T) {
			if !long {
				t.Parallel()
			}
			s := chaos(t, m, seed, duration)
			s.requireNoViolations(t)
			all.add(s)
		})
	}
	if long {
		if err := all.write("../../../../bin/chaos.md"); err != nil {
			t.Error(err)
		}
	}
}

// TestFailover kills the primary of the database, and promotes its synchronous standby. The old primary
// comes back as the read-only standby of the new one.
func TestFailover(t *testing.T) {
	duration, seed, long := settings(t)
	if !long {
		t.Parallel()
	}
	primary, standby := testdb.NewPostgres(t), testdb.NewPostgres(t)
	standby.Follow(t, primary)
	c := newCluster(t, transactional, primary)
	c.standby = standby
	t.Cleanup(func() { primary.Kill(t) }) // as a standby, it could not drop the database
	s := runChaos(t, c, seed, max(duration, 15*time.Second))
	s.requireNoViolations(t)
	if s.Restarts == 0 {
		t.Error("the database never failed over")
	}
}

// TestMemoryStore kills the only node of a catalog that keeps its records in memory. It then
// executes retries again, and the checker must find that. Otherwise the checker would be
// useless.
func TestMemoryStore(t *testing.T) {
	_, seed, long := settings(t)
	if !long {
		t.Parallel()
	}
	const runs = 20 // a kill does not always cause a violation
	for i := range uint64(runs) {
		s := chaos(t, inMemory, seed+i, 5*time.Second)
		for _, v := range s.Violations[:min(len(s.Violations), 3)] {
			t.Logf("found: %v", v)
		}
		if s.count(doubled, falselyFailed) > 0 {
			return
		}
	}
	t.Errorf("seed %d: no violation in %d runs", seed, runs)
}
