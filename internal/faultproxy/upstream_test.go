package faultproxy_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/onceberg/onceberg/internal/faultproxy"
	"github.com/onceberg/onceberg/internal/testkit"
)

// Without a fault, a client sees no difference between the server and the proxy. The tests of
// package clienttest cover the faults.
func TestProxyIsTransparent(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		w.Header().Set("Date", "constant")
		w.WriteHeader(http.StatusCreated)
		fmt.Fprintln(w, r.Host, r.RequestURI, r.Header["X-Forwarded-For"], string(body))
	}))
	defer server.Close()
	send := func(method, url string) string {
		chunked := io.MultiReader(strings.NewReader("body"))
		r, _ := http.NewRequestWithContext(t.Context(), method, url+"//a%2Fb%1F+?c;d=%20", chunked)
		r.Host, r.Header = "signed", http.Header{"X-Forwarded-For": {"client"}, "Expect": {"100-continue"}}
		response, err := server.Client().Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		return fmt.Sprint(response.Status, response.Header, string(body), err)
	}
	for name, handle := range map[string]faultproxy.Fault{"Forward": faultproxy.Forward, "Buffer": faultproxy.Buffer} {
		proxy := testkit.Intercept(t, server.URL+"/base", handle)
		for _, method := range []string{http.MethodPost, http.MethodHead} {
			if got, want := send(method, proxy), send(method, server.URL+"/base"); got != want {
				t.Errorf("%s, %s:\ngot  %s\nwant %s", name, method, got, want)
			}
		}
	}
}

// A client's disconnect closes the connection to the server, so no other request may use that connection.
func TestForwardDoesNotReuseConnections(t *testing.T) {
	var connections atomic.Int64
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) }))
	server.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			connections.Add(1)
		}
	}
	server.Start()
	defer server.Close()
	proxy := testkit.Intercept(t, server.URL, faultproxy.Forward)
	const requests = 3
	for range requests {
		r, _ := http.NewRequestWithContext(t.Context(), http.MethodDelete, proxy, http.NoBody)
		response, err := server.Client().Do(r)
		if err != nil {
			t.Fatal(err)
		}
		if response.Body.Close(); response.Close {
			t.Error("the proxy closes the client's connection")
		}
	}
	if got := connections.Load(); got != requests {
		t.Errorf("the server has %d connections for %d requests", got, requests)
	}
}
