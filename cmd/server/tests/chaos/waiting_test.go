package chaos

import (
	"context"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/internal/wait"
	"github.com/onceberg/onceberg/internal/workload"
)

// waitingClients is the number of clients that send the same request.
const waitingClients = 150

// TestWaitingRequests sends many duplicates of a request that waits for a lock in the database. The
// duplicates need at most two database connections of each node, and other requests succeed
// meanwhile. A duplicate stops waiting when its client disconnects. The other duplicates get the
// same response.
func TestWaitingRequests(t *testing.T) {
	t.Parallel()
	for _, m := range []mode{transactional, twoPhase} {
		t.Run(string(m), func(t *testing.T) {
			t.Parallel()
			dsn := testdb.Postgres(t).Database(t) + "&lock_timeout=0" // the first attempt must wait until the test ends its lock
			c := newClusterWithDSN(t, m, testdb.Postgres(t), dsn, "--idempotency.wait-timeout", "PT5M")
			network := &http.Transport{MaxIdleConnsPerHost: waitingClients}
			t.Cleanup(network.CloseIdleConnections)
			s := &sender{t: t, client: &http.Client{Transport: network, Timeout: testTimeout}}
			if r := s.send(t.Context(), c.nodes[0], workload.Post("/v1/namespaces", `{"namespace":[%q]}`, workload.Common), ""); !r.success() {
				t.Fatalf("create namespace returned %v, want success", r)
			}

			lock, err := c.catalog.BeginTx(t.Context(), nil)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = lock.Rollback() }() // it fails after the rollback below
			if _, err := lock.ExecContext(t.Context(), "LOCK TABLE "+namespaceTable+" IN SHARE MODE"); err != nil {
				t.Fatal(err)
			}
			leaving, disconnect := context.WithCancel(t.Context())
			defer disconnect()
			responses := s.sendDuplicates(leaving, c)
			// On each node, one request waits for the database and is not counted.
			testkit.Wait(t, "the duplicates to arrive", func() bool { return s.countWaiting(c) >= waitingClients-len(c.nodes) })
			s.checkConnections(c)
			s.checkOtherRequests(c)
			disconnect()
			testkit.Wait(t, "half of the duplicates to stop", func() bool { return s.countWaiting(c) <= waitingClients/2 })
			if err := lock.Rollback(); err != nil {
				t.Fatal(err)
			}
			var first response
			succeeded := 0
			for r := range responses {
				if r.Status == 0 {
					continue
				}
				if succeeded++; succeeded == 1 {
					first = r
				}
				if !r.success() || !r.equal(first) {
					t.Errorf("the duplicates returned %v and %v, want the same success", first, r)
				}
			}
			created := 0
			for _, e := range c.ledger().events {
				if e.Object == "duplicated" {
					created++
				}
			}
			if succeeded != waitingClients/2 || created != 1 {
				t.Errorf("%d duplicates succeeded, want %d; the namespace was created %d times", succeeded, waitingClients/2, created)
			}
		})
	}
}

// sender sends requests directly to nodes.
type sender struct {
	t      *testing.T
	client *http.Client
}

// send returns an empty response if the client has disconnected.
func (s *sender) send(ctx context.Context, n *node, r workload.Request, key string) response {
	req, err := http.NewRequestWithContext(ctx, r.Method, n.address()+r.Path, strings.NewReader(r.Body))
	if err != nil {
		s.t.Error(err)
		return response{}
	}
	req.Header.Set("Content-Type", "application/json")
	if key != "" {
		req.Header.Set(keyHeader, key)
	}
	resp, err := s.client.Do(req)
	if err != nil {
		if ctx.Err() == nil {
			s.t.Error(err)
		}
		return response{}
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil && ctx.Err() == nil {
		s.t.Error(err)
	}
	return newResponse(n.name, resp.StatusCode, resp.Header, body)
}

// sendDuplicates sends the same request many times across all nodes. Every other client disconnects
// when connected is done.
func (s *sender) sendDuplicates(connected context.Context, c *cluster) <-chan response {
	responses := make(chan response, waitingClients)
	key := uuid.Must(uuid.NewV7()).String()
	var all sync.WaitGroup
	for i := range waitingClients {
		ctx := connected
		if i%2 == 0 {
			ctx = s.t.Context()
		}
		all.Go(func() {
			responses <- s.send(ctx, c.nodes[i%len(c.nodes)], workload.Post("/v1/namespaces", `{"namespace":["duplicated"]}`), key)
		})
	}
	go func() {
		all.Wait()
		close(responses)
	}()
	return responses
}

// checkOtherRequests checks that each node can still list namespaces and create a table with a
// different key.
func (s *sender) checkOtherRequests(c *cluster) {
	s.t.Helper()
	for _, n := range c.nodes {
		list := workload.Request{Method: http.MethodGet, Path: "/v1/namespaces"}
		create := workload.Post("/v1/namespaces/"+workload.Common+"/tables", `{"name":%q,"schema":%s}`, n.name, workload.Schema)
		for r, key := range map[workload.Request]string{list: "", create: uuid.Must(uuid.NewV7()).String()} {
			if got := s.send(s.t.Context(), n, r, key); !got.success() {
				s.t.Errorf("%s %s returned %v, want success", r.Method, r.Path, got)
			}
		}
	}
}

var waitingMetric = regexp.MustCompile(`(?m)^onceberg_idempotency_waiting(?:\{.*\})? (\d+)`)

// countWaiting returns the number of requests that wait for the first attempt.
func (s *sender) countWaiting(c *cluster) (sum int) {
	s.t.Helper()
	for _, n := range c.nodes {
		resp, err := s.client.Get(n.address() + "/metrics")
		if err != nil {
			s.t.Fatal(err)
		}
		text, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		match := waitingMetric.FindSubmatch(text)
		if err != nil || match == nil {
			s.t.Fatalf("node %s has no metric of waiting requests: %v", n.name, err)
		}
		number, _ := strconv.Atoi(string(match[1])) // the pattern allows only digits
		sum += number
	}
	return sum
}

// checkConnections checks repeatedly that the nodes use few database connections.
func (s *sender) checkConnections(c *cluster) {
	s.t.Helper()
	databases := map[*bun.DB]bool{c.catalog: true, c.records: true}
	for range 20 {
		used := 0
		for db := range databases {
			var n int
			err := db.QueryRowContext(s.t.Context(), `SELECT count(*) FROM pg_stat_activity
				WHERE datname = current_database() AND state <> 'idle' AND pid <> pg_backend_pid()`).Scan(&n)
			if err != nil {
				s.t.Fatal(err)
			}
			used += n
		}
		// One connection holds the test's lock.
		if most := 2*len(c.nodes) + 1; used > most {
			s.t.Errorf("%d database connections are in use while %d requests wait; want at most %d", used, waitingClients, most)
			return
		}
		wait.For(s.t.Context(), 20*time.Millisecond)
	}
}
