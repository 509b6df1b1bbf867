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
