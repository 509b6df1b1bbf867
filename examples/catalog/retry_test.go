package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/onceberg/onceberg/client"
	"github.com/onceberg/onceberg/client/clienttest"

	"github.com/onceberg/onceberg/examples/internal/catalog"
)

// TestLostResponse checks that a retry gets the first attempt's response. If the handler ran again,
// it would return 409 because the namespace already exists.
func TestLostResponse(t *testing.T) {
	response := postWithLostResponse(t, newTestServer(t, ""), "/v1/namespaces", `{"namespace": ["sales"]}`)
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK || response.Header.Get("Idempotency-Replayed") != "true" {
		t.Errorf("retry: got %s with headers %v, want a replay", response.Status, response.Header)
	}
}

// postWithLostResponse sends a request through a proxy that drops the first response after the
// server has handled the request. It returns the response to the retry.
func postWithLostResponse(t *testing.T, s *server, path, body string) *http.Response {
	t.Helper()
	listener := httptest.NewServer(s.handler())
	t.Cleanup(listener.Close)
	var posts atomic.Int32
	proxy, err := clienttest.NewProxy(listener.URL, func(r *http.Request) clienttest.Fault {
		if r.Method == http.MethodPost && posts.Add(1) == 1 {
			return clienttest.Fault{Kind: clienttest.DropResponse}
		}
		return clienttest.Fault{Kind: clienttest.Forward}
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { proxy.Close() })

	// Like a query engine, the transport adds an idempotency key and retries.
	transport, err := client.NewTransport(client.Options{Operations: catalog.Operations})
	if err != nil {
		t.Fatal(err)
	}
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, proxy.URL+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Authorization", "Bearer "+testToken())
	response, err := transport.RoundTrip(request)
	if err != nil {
		t.Fatal(err)
	}
	return response
}
