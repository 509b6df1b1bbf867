package rest_test

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/testkit"
)

// A disconnect seldom hits another request, so the test also checks that it has a connection of its own.
func TestDisconnectDoesNotAffectOtherRequests(t *testing.T) {
	t.Parallel()
	type connection struct{ hasDisconnect, isUsed bool } // its requests run one after the other
	type connectionKey struct{}
	var disconnects, shared atomic.Int64
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c := r.Context().Value(connectionKey{}).(*connection)
		if r.Header.Get(generated.KeyHeader) != "" {
			c.hasDisconnect = true
			disconnects.Add(1)
		}
		if c.hasDisconnect && c.isUsed {
			shared.Add(1)
		}
		c.isUsed = true
		if r.Method == http.MethodDelete {
			w.WriteHeader(http.StatusNoContent)
			return
		}
		_, _ = w.Write([]byte("{}"))
	}))
	server.Config.ConnContext = func(ctx context.Context, _ net.Conn) context.Context {
		return context.WithValue(ctx, connectionKey{}, &connection{})
	}
	server.Start()
	defer server.Close()
	client, err := rest.Connect(t.Context(), rest.Target{URL: server.URL}, rest.Limits{Timeout: time.Minute, Connections: 8})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Transport.CloseIdleConnections()

	drop := rest.Request{Method: http.MethodDelete, Path: "/namespaces/a"}
	var senders sync.WaitGroup
	for range 4 {
		senders.Go(func() {
			for range 50 {
				client.Send(t.Context(), drop, rest.SendOptions{Keys: []string{"key"}, Disconnect: true})
				if got := client.Send(t.Context(), drop, rest.SendOptions{}); !got.OK() {
					t.Errorf("a request without a disconnect gets %v", got)
					return
				}
			}
		})
	}
	senders.Wait()
	testkit.Wait(t, "a disconnect", func() bool { return disconnects.Load() > 0 })
	if n := shared.Load(); n > 0 {
		t.Errorf("%d disconnects share their connection with another request", n)
	}
}
