// Package faultproxy implements a fault-injecting HTTP proxy on 127.0.0.1. Package clienttest, the
// conform engine command and the test kit are built on it. See [Start] and [Fault].
package faultproxy

import (
	"context"
	"net"
	"net/http"
	"sync"
)

// Proxy is a running proxy.
type Proxy struct {
	// URL is the address for clients.
	URL string

	server  *http.Server
	network *http.Transport // default transport for Upstream.Fetch
	ctx     context.Context // canceled by Close
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// Start starts a proxy that calls handle for each request.
func Start(next Upstream, handle Fault) (*Proxy, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	p := &Proxy{URL: "http://" + listener.Addr().String(), network: &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 64}}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	next.proxy = p
	p.server = &http.Server{
		BaseContext: func(net.Listener) context.Context { return p.ctx },
		ConnState:   p.countConnection,
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			p.running.Add(1) // countConnection stops counting a hijacked connection
			defer p.running.Done()
			handle(w, r, next)
		}),
	}
	p.running.Go(func() { _ = p.server.Serve(listener) }) // returns after Close
	return p, nil
}

func (p *Proxy) countConnection(_ net.Conn, state http.ConnState) {
	switch state {
	case http.StateNew:
		p.running.Add(1)
	case http.StateClosed, http.StateHijacked:
		p.running.Done()
	}
}

// Close closes all connections and waits for in-flight requests to finish.
func (p *Proxy) Close() error {
	err := p.server.Close()
	p.cancel()
	p.running.Wait()
	p.network.CloseIdleConnections()
	return err
}
