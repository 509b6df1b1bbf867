package chaos

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/internal/wait"
	"github.com/onceberg/onceberg/internal/workload"
)

// TestAbsentStandby sends mutations while the synchronous standby is away. The nodes give up each commit after a few
// seconds, but its session continues to wait in the database. A node must not have more sessions than its pool allows,
// including those for heartbeats and probes. It is not ready until the standby returns.
func TestAbsentStandby(t *testing.T) {
	t.Parallel()
	const pool, readTimeout = 5, 3 * time.Second
	primary, standby := testdb.NewPostgres(t), testdb.NewPostgres(t)
	standby.Follow(t, primary)
	dsn := primary.Database(t)
	c := newClusterWithDSN(t, transactional, primary, dsn, "--catalog.max-pool-size", fmt.Sprint(pool))
	t.Cleanup(func() { primary.Kill(t) }) // without the standby, it could not drop the database
	n := c.nodes[0]
	n.kill()
	n.args = append(n.args, "--catalog.dsn", fmt.Sprint(dsn, "&application_name=node&read_timeout=", readTimeout))
	n.start(t.Context())
	network := &http.Transport{}
	t.Cleanup(network.CloseIdleConnections)
	s := &sender{t: t, client: &http.Client{Transport: network, Timeout: testTimeout}}
	create := func(ctx context.Context) response {
		key := uuid.Must(uuid.NewV7()).String()
		return s.send(ctx, n, workload.Post("/v1/namespaces", `{"namespace":[%q]}`, key), key)
	}
	isReady := func() bool {
		return s.send(t.Context(), n, workload.Request{Method: http.MethodGet, Path: "/readyz"}, "").success()
	}
	countSessions := func(condition string) (count int) {
		query := "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'node' AND " + condition
		if err := c.catalog.QueryRowContext(t.Context(), query).Scan(&count); err != nil {
			t.Error(err)
		}
		return count
	}
	testkit.Wait(t, "a mutation", func() bool { return create(t.Context()).success() })

	standby.Stop(t)
	load, stopLoad := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stopLoad()
	for range 2 * pool {
		clients.Go(func() {
			for ; load.Err() == nil; wait.For(load, 100*time.Millisecond) {
				if got := create(load); got.success() {
					t.Errorf("create succeeded without the standby: %v", got)
				}
			}
		})
	}
	testkit.Wait(t, "an abandoned commit", func() bool { return countSessions("wait_event = 'SyncRep'") > 0 && !isReady() })
	for end := time.Now().Add(3 * readTimeout); time.Now().Before(end); wait.For(load, 200*time.Millisecond) {
		if waiting := countSessions("wait_event = 'SyncRep'"); waiting > pool-2 {
			t.Fatalf("%d sessions of the node wait for the standby; its pool has %d for requests", waiting, pool-2)
		}
	}
	// The process of a closed connection needs a moment to end, but one that waits for the standby stays.
	testkit.Wait(t, "at most the sessions of the pool", func() bool { return countSessions("true") <= pool })
	stopLoad()
	clients.Wait()

	standby.Start(t)
	testkit.Wait(t, "the node to recover", func() bool { return isReady() && create(t.Context()).success() })
}
