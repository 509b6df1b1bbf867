package chaos

import (
	"context"
	"math/rand/v2"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/onceberg/onceberg/client/clienttest"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/internal/wait"
	"github.com/onceberg/onceberg/internal/workload"
)

const (
	workers = 32
	// testTimeout limits each wait.
	testTimeout = 90 * time.Second
)

// run is one chaos run and its cluster.
type run struct {
	*cluster
	tally
	history
	seed     uint64
	duration time.Duration
	network  *http.Transport
	balancer *balancer
	faults   *faults
	url      string
	workers  []*worker
}

// newRun starts the balancer, the fault proxy and the clients.
func newRun(t *testing.T, c *cluster, seed uint64, duration time.Duration) *run {
	t.Helper()
	r := &run{cluster: c, seed: seed, duration: duration}
	r.faults = newFaults(t.Context(), seed)
	r.balancer = newBalancer(t, c.nodes, r.faults)
	t.Cleanup(r.balancer.close)
	proxy, err := clienttest.NewProxy(testkit.Intercept(t, "", r.balancer.serve), r.faults.chooseFault)
	if err != nil {
		t.Fatal(err)
	}
	r.network = &http.Transport{MaxIdleConnsPerHost: workers}
	t.Cleanup(func() {
		r.network.CloseIdleConnections()
		_ = proxy.Close()
	})
	r.url = proxy.URL
	for id := range workers {
		w, err := r.newWorker(id, 15)
		if err != nil {
			t.Fatal(err)
		}
		r.workers = append(r.workers, w)
	}
	r.createSharedObjects()
	return r
}

// createSharedObjects creates the shared namespace and tables without faults.
func (r *run) createSharedObjects() {
	r.t.Helper()
	r.faults.disabled.Store(true)
	steps := []workload.Step{{Operation: "createNamespace", Object: workload.Common, Certain: true}}
	for i := range workload.SharedTables {
		steps = append(steps, workload.Step{Operation: "createTable", Object: workload.SharedTable(i), Certain: true})
	}
	for i, s := range steps {
		s.Client, s.Number = workers, i
		r.workers[0].runStep(r.t.Context(), r.t.Context(), s)
	}
	if r.pressure != nil {
		r.createPressureObjects()
	}
	for _, m := range r.all() {
		if m.Outcome != acknowledged {
			r.t.Fatalf("%v returned %v, want it acknowledged", m, m.Response)
		}
	}
	r.faults.disabled.Store(false)
}

// runClients runs the clients while the nodes, network and database fail. It returns once all nodes
// are back up.
func (r *run) runClients() {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(r.t.Context(), r.duration+testTimeout)
	defer cancel()
	active, stop := context.WithTimeout(ctx, r.duration)
	defer stop()
	var all sync.WaitGroup
	for _, w := range r.workers {
		all.Go(func() { w.work(ctx, active) })
	}
	var breakers sync.WaitGroup
	breakers.Go(func() { r.killNodes(ctx, active) })
	if r.mode == transactional {
		breakers.Go(func() { r.freezeNodes(ctx, active) })
	}
	if r.pressure != nil {
		r.applyPressure(ctx, active)
	} else {
		r.restartDatabase(active)
	}
	breakers.Wait()
	all.Wait()
	r.faults.disabled.Store(true)
	r.balancer.delayed.Wait()
}

// killNodes kills and restarts random nodes. It spares frozen nodes.
func (r *run) killNodes(ctx, active context.Context) {
	random := rand.New(rand.NewPCG(r.seed, 1<<62))
	for {
		wait.For(active, time.Duration(400+random.IntN(1600))*time.Millisecond)
		if active.Err() != nil {
			return
		}
		n := r.nodes[random.IntN(len(r.nodes))]
		if n.frozen.Load() {
			continue
		}
		n.kill()
		r.kills.Add(1)
		wait.For(active, time.Duration(random.IntN(600))*time.Millisecond)
		n.start(ctx)
	}
}

// freezeNodes suspends a random node for longer than its leases, so that other nodes take over its
// requests. When the node resumes, it must not apply them a second time.
//
// In two-phase mode it may do so, unless a commit's requirements prevent it. The tests in package
// runtime cover that mode.
func (r *run) freezeNodes(ctx, active context.Context) {
	random := rand.New(rand.NewPCG(r.seed, 1<<61))
	for {
		wait.For(active, time.Duration(4000+random.IntN(8000))*time.Millisecond)
		if active.Err() != nil {
			return
		}
		r.nodes[random.IntN(len(r.nodes))].freeze(ctx, lease+time.Second)
		r.freezes.Add(1)
	}
}

// restartDatabase repeatedly stops or kills the database and restarts it. If there is a standby, it
// promotes that instead.
func (r *run) restartDatabase(active context.Context) {
	r.t.Helper()
	random := rand.New(rand.NewPCG(r.seed, 1<<63))
	for {
		wait.For(active, 4*time.Second+time.Duration(random.IntN(6000))*time.Millisecond)
		if active.Err() != nil {
			return
		}
		r.restarts.Add(1)
		if r.standby != nil {
			r.server.Kill(r.t)
			r.promoteStandby()
			continue
		}
		if random.IntN(2) == 0 {
			r.server.Stop(r.t)
		} else {
			r.server.Kill(r.t)
		}
		r.server.Start(r.t)
	}
}

// promoteStandby swaps the roles of the stopped primary and its standby.
func (r *run) promoteStandby() {
	r.standby.Promote(r.t)
	r.server, r.standby = r.standby, r.server
	r.standby.Follow(r.t, r.server)
}

// conclude settles the unresolved mutations and checks the run.
func (r *run) conclude() *summary {
	r.t.Helper()
	r.startAll(r.t.Context())
	stuck, unrecorded := r.settleAll()
	mutations := r.all()
	r.balancer.mu.Lock()
	for _, m := range mutations {
		m.Responses = r.balancer.responses[m.Key]
	}
	r.balancer.mu.Unlock()
	l := r.ledger()
	found, repeated := check(r.mode, mutations, l)
	s := &summary{
		Mode: r.mode, Seed: r.seed, Duration: r.duration, Mutations: len(mutations),
		Attempts: r.attempts.Load(), Lost: r.faults.lost.Load(), Duplicates: r.faults.duplicated.Load() + r.balancer.copies.Load(),
		Kills: r.kills.Load(), Freezes: r.freezes.Load(), Restarts: r.restarts.Load(), Conflicts: r.conflicts.Load(),
		Unknown: map[string]int{}, Repeated: repeated, Unrecorded: unrecorded, Orphans: l.orphans, Violations: append(found, stuck...),
	}
	for _, m := range mutations {
		switch m.Outcome {
		case acknowledged:
			s.Acknowledged++
		case refused:
			s.Refused++
		case unknown:
			s.Unknown[m.Operation]++
		}
	}
	return s
}

// chaos runs the test with its own database server.
func chaos(t *testing.T, m mode, seed uint64, duration time.Duration) *summary {
	t.Helper()
	return runChaos(t, newCluster(t, m, testdb.NewPostgres(t)), seed, duration)
}

func runChaos(t *testing.T, c *cluster, seed uint64, duration time.Duration) *summary {
	t.Helper()
	t.Logf("%s: CHAOS_SEED=%d", c.mode, seed)
	r := newRun(t, c, seed, duration)
	r.runClients()
	s := r.conclude()
	t.Log(s)
	return s
}
