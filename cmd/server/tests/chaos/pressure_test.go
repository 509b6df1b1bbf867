package chaos

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/onceberg/onceberg/cmd/server/internal/testkit/testminio"
	"github.com/onceberg/onceberg/internal/faultproxy"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/internal/wait"
	"github.com/onceberg/onceberg/internal/workload"
)

const (
	poolSize   = 6 // for requests; heartbeats and probes have two more
	hotTable   = "hot.t"
	hotWriters = 64
	uploadTime = 200 * time.Millisecond
	// lockedNamespace is the namespace whose lock saturates the pools.
	lockedNamespace = "locked"
)

// pressure holds the state of TestPressure's faults.
type pressure struct {
	minio  *testminio.Server
	bucket string
	// outages is odd while the database may reject writes.
	outages atomic.Int64

	probes                                 atomic.Int64
	saturations, lockWaiters, unreplicated int
}

// TestPressure adds three faults to those of the nodes and the network: a hot table on slow storage,
// saturated pools, and a primary that restarts without its synchronous standby and then fails.
func TestPressure(t *testing.T) {
	duration, seed, long := settings(t)
	if !long {
		t.Skip("needs MinIO; make chaos runs it")
	}
	p := &pressure{minio: testminio.Start(t)}
	p.bucket = p.minio.Bucket(t)
	storage := p.minio.Proxy(t)
	storage.SetFault(func(w http.ResponseWriter, r *http.Request, minio faultproxy.Upstream) {
		if r.Method == http.MethodPut {
			wait.For(r.Context(), uploadTime)
		}
		minio.ServeHTTP(w, r)
	})
	primary, standby := testdb.NewPostgres(t), testdb.NewPostgres(t)
	standby.Follow(t, primary)
	c := newCluster(t, transactional, primary, storage.Flag(), "--catalog.locations", p.bucket, "--catalog.max-pool-size", fmt.Sprint(poolSize+2))
	c.standby, c.pressure = standby, p
	t.Cleanup(func() { primary.Kill(t) }) // as a standby, it could not drop the database
	runChaos(t, c, seed, max(duration, 30*time.Second)).requireNoViolations(t)

	var hotCommits int
	err := c.catalog.QueryRowContext(t.Context(), "SELECT version - 1 FROM iceberg_tables WHERE metadata_location LIKE 's3:%'").Scan(&hotCommits)
	t.Logf("%d commits to the hot table, %d saturations with up to %d waiting connections, %d commits without the standby, %d readiness probes",
		hotCommits, p.saturations, p.lockWaiters, p.unreplicated, p.probes.Load())
	if err != nil || hotCommits == 0 || p.lockWaiters < poolSize || p.probes.Load() == 0 {
		t.Errorf("an injected fault had no effect; error %v", err)
	}
}

func (p *pressure) readObject(ctx context.Context, location string) ([]byte, error) {
	bucket, key := testminio.Split(location)
	object, err := p.minio.Client.GetObject(ctx, &s3.GetObjectInput{Bucket: &bucket, Key: &key})
	if err != nil {
		return nil, err
	}
	defer object.Body.Close()
	return io.ReadAll(object.Body)
}

// createPressureObjects creates the hot table and the namespace that will be locked.
func (r *run) createPressureObjects() {
	w := r.workers[0]
	for i, object := range []string{lockedNamespace, "hot", hotTable} {
		step := workload.Step{Operation: "createNamespace", Object: object, Certain: true}
		if object == hotTable {
			step.Operation = "createTable"
		}
		m, _ := w.buildMutation(r.t.Context(), step, fmt.Sprint("pressure-", i))
		if object == hotTable {
			m.request.Body = `{"location":"` + r.pressure.bucket + `/hot",` + m.request.Body[1:]
		}
		w.settle(r.t.Context(), m)
		r.history.add(m)
	}
}

// applyPressure injects the faults until active is done.
func (r *run) applyPressure(ctx, active context.Context) {
	var all sync.WaitGroup
	defer all.Wait()
	clients := workers
	repeat := func(until context.Context, count int, step workload.Step) {
		for range count {
			clients++
			own := step
			own.Client = clients
			w, err := r.newWorker(clients, 15)
			if err != nil {
				r.t.Fatal(err)
			}
			all.Go(func() {
				for ; until.Err() == nil; own.Number++ {
					w.runStep(ctx, until, own)
				}
			})
		}
	}
	for _, n := range r.nodes {
		all.Go(func() { r.watchReadiness(active, n) })
	}
	repeat(active, hotWriters, workload.Step{Operation: "updateTable", Object: hotTable, Blind: true})
	for active.Err() == nil {
		wait.For(active, 5*time.Second)
		locked, unlock := context.WithCancel(ctx)
		repeat(locked, 3*poolSize*len(r.nodes), workload.Step{Operation: "updateProperties", Object: lockedNamespace})
		r.holdLock(ctx, active)
		unlock()
		if wait.For(active, 6*time.Second); active.Err() == nil {
			r.loseStandby(ctx)
		}
	}
}

// holdLock locks a namespace for a few seconds, so that its writers use up the nodes' connections.
// On a slow machine, the first lock is held until they have filled a pool.
func (r *run) holdLock(ctx, active context.Context) {
	tx, err := r.catalog.BeginTx(ctx, nil)
	if err == nil {
		defer tx.Rollback()
		_, err = tx.ExecContext(ctx, "SELECT 1 FROM iceberg_namespaces WHERE name = ? FOR UPDATE", lockedNamespace)
	}
	if err != nil {
		r.t.Errorf("lock the namespace: %v", err)
	}
	r.pressure.saturations++
	usual, cancel := context.WithTimeout(active, 6*time.Second)
	defer cancel()
	for ; ctx.Err() == nil && (usual.Err() == nil || r.pressure.lockWaiters < poolSize); wait.For(ctx, 500*time.Millisecond) {
		r.pressure.lockWaiters = max(r.pressure.lockWaiters, r.countSessions(ctx, "wait_event_type = 'Lock'"))
	}
}

func (r *run) countSessions(ctx context.Context, condition string) (n int) {
	if err := r.catalog.QueryRowContext(ctx, "SELECT count(*) FROM pg_stat_activity WHERE "+condition).Scan(&n); err != nil {
		r.t.Errorf("count the sessions: %v", err)
	}
	return n
}

// loseStandby stops the standby and restarts the primary, which makes the commits that were waiting
// for replication visible. Clients retry them. The standby is then promoted, and those commits are
// lost.
func (r *run) loseStandby(ctx context.Context) {
	r.pressure.outages.Add(1)
	defer r.pressure.outages.Add(1)
	r.restarts.Add(1)
	r.standby.Stop(r.t)
	wait.For(ctx, time.Second)
	r.pressure.unreplicated += r.countSessions(ctx, "wait_event = 'SyncRep'")
	r.server.Stop(r.t)
	r.server.Start(r.t)
	wait.For(ctx, 4*time.Second)
	r.server.Kill(r.t)
	r.standby.Start(r.t)
	r.promoteStandby()
}

// watchReadiness fails the test if a running node isn't ready while its database accepts writes.
// These nodes have a long readiness timeout; see cmd/server/clock_chaos.go.
func (r *run) watchReadiness(active context.Context, n *node) {
	for ; active.Err() == nil; wait.For(active, 250*time.Millisecond) {
		outages, freezes, url := r.pressure.outages.Load(), n.freezes.Load(), n.address()
		if outages%2 == 1 || n.frozen.Load() || url == "" {
			continue
		}
		request, _ := http.NewRequestWithContext(active, http.MethodGet, url+"/readyz", nil)
		got, err := r.network.RoundTrip(request)
		if err != nil { // the node was killed
			continue
		}
		text, _ := io.ReadAll(got.Body)
		got.Body.Close()
		if outages != r.pressure.outages.Load() || freezes != n.freezes.Load() {
			continue
		}
		if r.pressure.probes.Add(1); got.StatusCode != http.StatusOK {
			r.t.Errorf("node %s is healthy, but /readyz returned %s", n.name, text)
		}
	}
}
