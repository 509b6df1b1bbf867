package deployments

import (
	"context"
	"errors"
	"net/url"
	"sync/atomic"
	"testing"
	"time"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// TestCluster kills three servers on PostgreSQL in turn. With records in memory, the retries must fail.
func TestCluster(t *testing.T) {
	t.Parallel()
	for m, test := range map[mode]struct {
		only string
		want conformance.Status
	}{transactional: {"server/*", conformance.Pass}, inMemory: {"server/retry-*", conformance.Fail}} {
		t.Run(string(m), func(t *testing.T) {
			t.Parallel()
			binary, args := deployment{postgres, m, 3}.prepare(t, "--idempotency.lease", "PT3S")
			cluster := conformance.Cluster{Duration: 5 * time.Second}
			processes, backends := make([]*testproc.Process, 3), make([]atomic.Pointer[url.URL], 3)
			start := func(node int) error {
				address, process := startServer(t, binary, args)
				backend, err := url.Parse(address)
				processes[node] = process
				backends[node].Store(backend)
				return err
			}
			// A proxy keeps the URL of a node, because another test could take its port during a restart.
			for node := range processes {
				if err := start(node); err != nil {
					t.Fatal(err)
				}
				cluster.Nodes = append(cluster.Nodes, startProxy(t, backends[node].Load))
			}
			cluster.Restart = func(_ context.Context, node int) error {
				backends[node].Store(&url.URL{}) // the proxy responds with 502
				return errors.Join(processes[node].Kill(), start(node))
			}
			report, err := conformance.RunCluster(t.Context(), conformance.Target{Token: token}, cluster, conformance.Options{Only: []string{test.only}, Strict: true})
			if err != nil {
				t.Fatal(err)
			}
			for _, r := range report.Results {
				if t.Logf("%s in %v: %s", r.Case, r.Duration, r.Finding); r.Status != test.want {
					t.Error(describe(r))
				}
			}
			if report.Restarts < len(processes) || report.Leftovers != nil {
				t.Errorf("%d restarts, leftovers: %q", report.Restarts, report.Leftovers)
			}
		})
	}
}
