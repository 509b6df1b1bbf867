package client_test

import (
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/client"
	"github.com/onceberg/onceberg/internal/wait"
)

// Typical latencies of a healthy production catalog.
const (
	authenticationTime = 500 * time.Millisecond
	loadTime           = 1500 * time.Millisecond
	transferTime       = 400 * time.Millisecond // of 4 MB
)

// highLatencyNetwork delays each response as if it contained a large table.
type highLatencyNetwork struct {
	http.RoundTripper
	closings atomic.Int32
}

func (n *highLatencyNetwork) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := wait.For(r.Context(), authenticationTime+loadTime+transferTime); err != nil {
		return nil, err
	}
	return n.RoundTripper.RoundTrip(r)
}

func (n *highLatencyNetwork) CloseIdleConnections() { n.closings.Add(1) }

func (n *highLatencyNetwork) install(o *client.Options) {
	n.RoundTripper = o.Base
	o.Base = n
	o.Clock = nil
	o.ResolveCommits = true
}

var tableAfterConcurrentCommit = reply{status: 200, body: `{"metadata-location":"m","metadata":{"format-version":2,"table-uuid":"u",` +
	`"last-updated-ms":1,"snapshots":[{"snapshot-id":8,"parent-snapshot-id":1,"sequence-number":2}]}}`}

func TestHighLatencyConflictLoadsOnceAndReusesConnections(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := &highLatencyNetwork{}
		transport := newTransportWith(t, network.install, icebergError(409, "CommitFailedException"), tableAfterConcurrentCommit)
		status, _, err := transport.send(t, newRequest(t, http.MethodPost, namespaces+"/n/tables/t",
			`{"updates":[{"action":"add-snapshot","snapshot":{"snapshot-id":7,"parent-snapshot-id":1,"sequence-number":2}}]}`))
		if requests := len(transport.network.mutations); status != http.StatusConflict || requests != 2 {
			t.Errorf("got %d, %v after %d requests", status, err, requests)
		}
		if n := network.closings.Load(); n > 0 {
			t.Errorf("healthy connections were closed %d times", n)
		}
	})
}

func TestHighLatencyDuckDBRetryKeepsKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		transport := newTransportWith(t, new(highLatencyNetwork).install,
			icebergError(500, "ServiceFailureException"), icebergError(401, "NotAuthorizedException"), created)
		for _, want := range []int{http.StatusUnauthorized, http.StatusOK} {
			request := newPost(t, namespaces)
			request.Header.Set("User-Agent", "duckdb/v1.5.0")
			if status, _, err := transport.send(t, request); status != want {
				t.Fatalf("got %d, %v, want %d", status, err, want)
			}
			wait.For(t.Context(), 2*authenticationTime) // DuckDB connects to the issuer, and gets a new token
		}
		if sent := transport.network.mutations; sent[0].key != sent[2].key {
			t.Error("the repetition has a new key")
		}
	})
}
