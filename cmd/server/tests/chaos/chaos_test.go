// Package chaos runs clients against real servers while nodes, network and database fail,
// and then checks that each mutation was applied once.
//
// Three processes of cmd/server serve one catalog in PostgreSQL. 32 clients with a
// client.Transport create, change, rename and drop namespaces, tables and views, and commit to
// shared tables. These are the faults:
//
//   - 20% of the responses are lost, cut off, or replaced by a 502, 503 or 504.
//   - 3% of the requests are dropped, 2% are refused, 10% are delayed, and 14% arrive twice, some
//     of these 1.5 seconds later.
//   - About every second, a node is killed with SIGKILL. In transactional mode, nodes are also
//     frozen until their leases have expired, and then continue.
//   - The database is stopped or killed every few seconds.
//   - The clocks of the nodes differ by up to three minutes, which needs the build tag chaos of
//     cmd/server. Those of the clients differ by up to a minute.
//
// A trigger in the database records every change of the catalog. Each mutation writes its own
// mark, so that every change belongs to one mutation. A checker compares the changes with the
// responses to the clients:
//
//   - An acknowledged mutation was applied once, completely, in one transaction, and with the
//     version in the response.
//   - A refused mutation was not applied.
//   - All final responses to one key are equal, including lost responses.
//   - There is no change without a request, and no refusal without a reason.
//   - The metadata files of each table form one chain from its creation to the current version.
//   - At the end no reservation is left, after clients have retried their open mutations.
//   - All requests and responses conform to Iceberg's spec (internal/testkit/specwatch).
//
// The test runs transactional and two-phase mode. In two-phase mode a node may die between a
// mutation and its record. The retry then runs again, which is harmless only if the mutation
// has a requirement. So clients commit to shared tables with a requirement, as engines do, and
// no longer use their own objects after an unknown outcome. Unknown outcomes are counted, and
// are no violation.
//
// TestFailover has a PostgreSQL server with a synchronous standby. After each kill of the primary,
// the standby replaces it.
//
// TestPressure needs MinIO, and runs only with CHAOS. It also checks that each running node is
// ready while the database accepts changes. It has three more faults:
//
//   - A hot table: 64 more clients commit to one table on MinIO, where an upload takes 200 ms.
//   - Saturated pools: a namespace is locked for 6 seconds, while 54 more clients change it. Each
//     node has 6 connections for requests.
//   - An absent standby: the standby stops, the primary restarts and serves retries for 4
//     seconds, and then the standby replaces it.
//
// TestAbsentStandby stops the synchronous standby while 10 clients send mutations to a node with
// a pool of 5. It counts the node's sessions in the database: at most 3 may wait for the standby,
// and at most 5 may exist. The node must fail /readyz, and recover with the standby.
//
// The checker is tested too. It must find the fault in about 40 short examples, and in a third
// mode, whose nodes keep their records in memory and so lose them.
//
// The seed determines the mutations and the faults of the network. It does not determine at which
// point of a request a node is killed.
//
//	make chaos                  20 seconds for each mode
//	make chaos CHAOS=10m        a long run; the results are also in bin/chaos.md
//	CHAOS_SEED=7 make chaos     a run with the seed 7
//
// docs/testing.md has the results.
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
		t.Error("no failover")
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
