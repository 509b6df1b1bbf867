package deployments

import (
	"context"
	"net/http"
	"os/exec"
	"sync/atomic"
	"testing"
	"time"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/internal/faultproxy"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// TestCluster kills three PostgreSQL-backed servers in turn. With in-memory records, the retry
// cases must fail.
func TestCluster(t *testing.T) {
	t.Parallel()
	testkit.SkipIfShort(t, "runs whole conformance suites")
	for m, test := range map[mode]struct {
		only string
		want conformance.Status
	}{transactional: {"server/*", conformance.Pass}, inMemory: {"server/retry-*", conformance.Fail}} {
		t.Run(string(m), func(t *testing.T) {
			t.Parallel()
			args := deployment{postgres, m, 3}.prepare(t, "--idempotency.lease", "PT3S")
			cluster := conformance.Cluster{Duration: 5 * time.Second}
			processes, backends := make([]*testproc.Process, 3), make([]atomic.Pointer[string], 3)
			var failedPolls atomic.Int64
			pool := newPool(t)
			start := func(node int) {
				url, process := testproc.Serve(t, exec.Command(buildServer(t), args...))
				processes[node] = process
				backends[node].Store(&url)
			}
			// A proxy keeps the URL of a node, because another test could take its port during a restart.
			for node := range processes {
				start(node)
				cluster.Nodes = append(cluster.Nodes, testkit.Intercept(t, "", func(w http.ResponseWriter, r *http.Request, next faultproxy.Upstream) {
					if !needsOwnConnection(r) {
						next.Transport = pool
					}
					if next.URL = *backends[node].Load(); next.Stream(w, r) != nil {
						w.WriteHeader(http.StatusBadGateway)
						if r.URL.Path == "/v1/config" {
							failedPolls.Add(1)
						}
					}
				}))
			}
			cluster.Restart = func(_ context.Context, node int) error {
				before := failedPolls.Load()
				backends[node].Store(new("")) // the proxy responds with 502
				err := processes[node].Kill()
				testkit.Wait(t, "the suite to notice the outage", func() bool { return failedPolls.Load() >= before+2 })
				start(node)
				return err
			}
			report, err := conformance.RunCluster(t.Context(), conformance.Target{Token: token}, cluster, conformance.Options{Only: []string{test.only}, Strict: true})
			if err != nil {
				t.Fatal(err)
			}
			for _, r := range report.Results {
				if t.Logf("%s in %v: %s", r.Case, r.Duration, r.Finding); r.Status != test.want {
					t.Errorf("%s; want status %s", describe(r), test.want)
				}
			}
			if report.Restarts < len(processes) || report.Leftovers != nil {
				t.Errorf("got %d restarts and leftovers %q, want at least %d restarts and no leftovers",
					report.Restarts, report.Leftovers, len(processes))
			}
		})
	}
}
