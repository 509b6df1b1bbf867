package client_test

import (
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/client"
	"github.com/onceberg/onceberg/internal/testkit"
)

// A mutation succeeds, and arrives once, although the server closes the idle connection at that moment.
func TestIdleClose(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*client.Options){
		"with keys":    func(*client.Options) {},
		"without keys": func(o *client.Options) { o.DisableKeys = true },
	} {
		synctest.Test(t, func(t *testing.T) {
			var mutations atomic.Int32
			url, dial := testkit.ServeInMemory(t, testkit.NewIdleClosingServer(time.Second, func(w http.ResponseWriter, r *http.Request) {
				if r.Method != http.MethodGet {
					mutations.Add(1)
				}
				io.WriteString(w, configWithKeys)
			}))
			transport := newNetworkTransport(t, &http.Transport{DialContext: dial}, change)
			url += "/v1/namespaces"
			streamed := newPost(t, url)
			streamed.GetBody = nil
			for i, r := range []*http.Request{newPost(t, url), newPost(t, url), streamed, newRequest(t, http.MethodDelete, url+"/db", "")} {
				response, err := transport.RoundTrip(r)
				if err != nil || mutations.Swap(0) != 1 {
					t.Fatalf("%s: request %d has failed, or has not arrived once: %v", name, i, err)
				}
				response.Body.Close()
				<-time.After(time.Second)
			}
		})
	}
}

// The caller's key on an unknown operation lets net/http repeat the request, also on a connection that was not idle for long.
func TestUnknownOperationWithKeyIsResent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const idleTime = time.Millisecond
		url, dial := testkit.ServeInMemory(t, testkit.NewIdleClosingServer(idleTime, func(http.ResponseWriter, *http.Request) {}))
		transport := newNetworkTransport(t, &http.Transport{DialContext: dial}, func(o *client.Options) { o.ResolveCommits = true })
		for range 2 {
			r := newRequest(t, http.MethodPut, url+"/v1/extension", "{}")
			r.Header.Set("Idempotency-Key", "mine")
			response, err := transport.RoundTrip(r)
			if err != nil {
				t.Fatal(err)
			}
			response.Body.Close()
			<-time.After(idleTime)
		}
	})
}

// wrappedBase stands in for an application's custom RoundTripper.
type wrappedBase struct{ *http.Transport }

// Only net/http's own HTTP/1 connections are replaced, and the server always gets Body.
func TestIdleConnectionsByBaseTransport(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		isHTTP2, isWrapped, isStream bool
		connections                  int
	}{
		"HTTP/1":             {connections: 2},
		"unencrypted HTTP/2": {isHTTP2: true, connections: 1},
		"own transport":      {isWrapped: true, connections: 1},
		"unknown length":     {isStream: true, connections: 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var protocols http.Protocols
				protocols.SetHTTP1(!test.isHTTP2)
				protocols.SetUnencryptedHTTP2(test.isHTTP2)
				var connections atomic.Int32
				url, dial := testkit.ServeInMemory(t, &http.Server{
					Protocols: &protocols,
					ConnState: func(_ net.Conn, state http.ConnState) {
						if state == http.StateNew {
							connections.Add(1)
						}
					},
					Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
						if body, _ := io.ReadAll(r.Body); r.Method == http.MethodPost && string(body) != `"new"` {
							t.Errorf("the server gets %s", body)
						}
						io.WriteString(w, configWithKeys)
					}),
				})
				base := &http.Transport{DialContext: dial, Protocols: &protocols}
				transport := newNetworkTransport(t, base, func(o *client.Options) {
					o.DisableKeys = true
					if test.isWrapped {
						o.Base = wrappedBase{base}
					}
				})

				for range 2 {
					r := newRequest(t, http.MethodPost, url+"/v1/namespaces", `"old"`)
					r.Body = io.NopCloser(strings.NewReader(`"new"`))
					if test.isStream {
						r.ContentLength = -1
						r.GetBody = nil
					}
					response, err := transport.RoundTrip(r)
					if err != nil {
						t.Fatal(err)
					}
					response.Body.Close()
					<-time.After(time.Second)
				}
				if got := int(connections.Load()); got != test.connections {
					t.Errorf("%d connections; want %d", got, test.connections)
				}
			})
		})
	}
}
