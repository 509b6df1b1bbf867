package client_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/onceberg/onceberg/client"
	"github.com/onceberg/onceberg/runtime"
)

// With a spec without GET /v1/config, exactly the operations that accept a key are retried.
func TestCustomSpec(t *testing.T) {
	t.Parallel()
	operations := []*runtime.Operation{
		{ID: "update", Method: http.MethodPost, Path: "/orders/{id}", Idempotent: true, KeyHeader: "Idempotency-Key"},
		{ID: "charge", Method: http.MethodPost, Path: "/orders/{id}:charge"},
		{ID: "upload", Method: http.MethodPost, Path: "/files/v{n}.json", Idempotent: true, KeyHeader: "Idempotency-Key"},
	}
	server := httptest.NewTestServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusBadGateway)
	}))
	for _, test := range []struct {
		path     string
		lifetime time.Duration
		keyed    int // attempts with a key
		want     string
	}{
		{"/api/orders/1", time.Hour, 2, "client: update"},
		{"/api/orders/1:charge", time.Hour, 0, "client: charge"},
		{"/files/v1.json", time.Hour, 2, "client: upload"},
		{"/api/orders/1", 0, 0, "set Options.KeyLifetime"},
	} {
		keyed := 0
		transport, err := client.NewTransport(client.Options{
			Operations: operations, Base: server.Client().Transport, KeyLifetime: test.lifetime,
			MaxAttempts: 2, MinBackoff: time.Millisecond, OnAttempt: func(client.Attempt) { keyed++ },
		})
		if err != nil {
			t.Fatal(err)
		}
		response, err := transport.RoundTrip(newPost(t, server.URL+test.path))
		if err == nil {
			response.Body.Close()
		}
		if keyed != test.keyed || !strings.Contains(fmt.Sprint(err), test.want) {
			t.Errorf("%+v: %d attempts with a key, error %v", test, keyed, err)
		}
	}
}
