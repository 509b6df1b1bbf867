package chaos

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/testkit/specwatch"
)

// balancer forwards each request to a random node and records the responses, including lost
// responses. It sends some requests a second time, after a delay.
type balancer struct {
	nodes     []*node
	faults    *faults
	transport http.RoundTripper
	network   *http.Transport
	ctx       context.Context // ends running requests
	delayed   sync.WaitGroup
	copies    atomic.Int64

	mu        sync.Mutex
	responses map[string][]response // by key
}

// newBalancer returns a balancer that also checks all requests and responses against Iceberg's spec.
func newBalancer(t *testing.T, nodes []*node, f *faults) *balancer {
	t.Helper()
	network := &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 64}
	return &balancer{
		nodes: nodes, faults: f, ctx: t.Context(), responses: map[string][]response{},
		transport: specwatch.Transport(t, network), network: network,
	}
}

// maxCopyDelay is the longest delay of a second request, and copyPercent is the share of requests
// that are sent twice.
const (
	maxCopyDelay = 1500 * time.Millisecond
	copyPercent  = 6
)

// ServeHTTP implements http.Handler. If a node dies, the connection ends.
func (b *balancer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	b.sendCopyLater(r, body)
	response, text, err := b.forward(r, body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	for name, values := range response.Header {
		w.Header()[name] = values
	}
	w.WriteHeader(response.StatusCode)
	_, _ = w.Write(text) // a client that has disconnected retries
}

// sendCopyLater sends some mutations a second time.
func (b *balancer) sendCopyLater(r *http.Request, body []byte) {
	if r.Header.Get(keyHeader) == "" || b.faults.calm.Load() || rand.IntN(100) >= copyPercent {
		return
	}
	b.copies.Add(1)
	second := r.Clone(b.ctx)
	b.delayed.Go(func() {
		pause(b.ctx, rand.N(maxCopyDelay))
		_, _, _ = b.forward(second, body) // no client waits for the response
	})
}

// forward sends a request to a node.
func (b *balancer) forward(r *http.Request, body []byte) (*http.Response, []byte, error) {
	n := b.nodes[rand.IntN(len(b.nodes))]
	addr := n.address()
	if addr == "" {
		return nil, nil, errors.New("the node is down")
	}
	forwarded, err := http.NewRequestWithContext(b.ctx, r.Method, addr+r.URL.RequestURI(), bytes.NewReader(body))
	if err != nil {
		return nil, nil, err
	}
	forwarded.Header = r.Header.Clone()
	response, err := b.transport.RoundTrip(forwarded)
	if err != nil {
		return nil, nil, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return nil, nil, err
	}
	b.record(r.Header.Get(keyHeader), newResponse(n.name, response.StatusCode, response.Header, text))
	return response, text, nil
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
