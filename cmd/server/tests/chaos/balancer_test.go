package chaos

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/faultproxy"
	"github.com/onceberg/onceberg/internal/testkit/specwatch"
	"github.com/onceberg/onceberg/internal/wait"
)

// balancer forwards each request to a random node and records every response, including those that
// are later lost. It also resends some requests after a delay.
type balancer struct {
	nodes     []*node
	faults    *faults
	transport http.RoundTripper
	network   *http.Transport
	ctx       context.Context // cancels the delays
	delayed   sync.WaitGroup
	copies    atomic.Int64

	mu        sync.Mutex
	responses map[string][]response // by key
}

// newBalancer returns a balancer that also validates all traffic against the Iceberg spec.
func newBalancer(t *testing.T, nodes []*node, f *faults) *balancer {
	t.Helper()
	network := &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 64}
	return &balancer{
		nodes: nodes, faults: f, ctx: t.Context(), responses: map[string][]response{},
		transport: specwatch.Transport(t, network), network: network,
	}
}

// maxCopyDelay is the longest delay before a request is resent, and copyPercent is the share of
// requests that are resent.
const (
	maxCopyDelay = 1500 * time.Millisecond
	copyPercent  = 6
)

// serve handles a request from the fault proxy. If the node dies, it closes the connection.
func (b *balancer) serve(w http.ResponseWriter, r *http.Request, next faultproxy.Upstream) {
	b.sendCopyLater(r, next)
	if response, err := b.forward(r, next); err == nil {
		response.Send(w)
		return
	}
	faultproxy.DropRequest(w, r, next)
}

// sendCopyLater sends some mutations a second time.
func (b *balancer) sendCopyLater(r *http.Request, next faultproxy.Upstream) {
	if r.Header.Get(keyHeader) == "" || b.faults.disabled.Load() || rand.IntN(100) >= copyPercent {
		return
	}
	b.copies.Add(1)
	second := next.Detach(r)
	b.delayed.Go(func() {
		wait.For(b.ctx, rand.N(maxCopyDelay))
		_, _ = b.forward(second, next) // no client waits for the response
	})
}

// forward sends a request to a node.
func (b *balancer) forward(r *http.Request, next faultproxy.Upstream) (faultproxy.Response, error) {
	n := b.nodes[rand.IntN(len(b.nodes))]
	if next.URL, next.Transport = n.address(), b.transport; next.URL == "" {
		return faultproxy.Response{}, errors.New("the node is down")
	}
	got, err := next.Fetch(r)
	if err == nil {
		b.record(r.Header.Get(keyHeader), newResponse(n.name, got.Status, got.Header, got.Body))
	}
	return got, err
}

func (b *balancer) record(key string, a response) {
	if key == "" {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.responses[key] = append(b.responses[key], a)
}

// close waits for the delayed copies.
func (b *balancer) close() {
	b.delayed.Wait()
	b.network.CloseIdleConnections()
}
