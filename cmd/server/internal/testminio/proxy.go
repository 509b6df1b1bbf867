//go:build unix

package testminio

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"strings"
	"sync"
	"testing"
)

// Fault handles a request to a Proxy. It may pass the request on to minio.
type Fault func(w http.ResponseWriter, r *http.Request, minio http.Handler)

// Proxy records the requests to MinIO, and causes faults.
type Proxy struct {
	Endpoint

	mu      sync.Mutex
	methods []string
	fault   Fault
}

// Proxy starts a proxy that ends with the test.
func (s *Server) Proxy(tb testing.TB) *Proxy {
	p := &Proxy{}
	transport := &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 64}
	minio := &httputil.ReverseProxy{
		Transport: transport,
		ErrorLog:  slog.NewLogLogger(slog.DiscardHandler, slog.LevelWarn),
		Rewrite: func(r *httputil.ProxyRequest) { // keeps the header Host, which is signed
			r.Out.URL.Scheme, r.Out.URL.Host, _ = strings.Cut(string(s.Endpoint), "://")
		},
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		p.mu.Lock()
		p.methods = append(p.methods, r.Method)
		fault := p.fault
		p.mu.Unlock()
		if fault != nil {
			fault(w, r, minio)
			return
		}
		minio.ServeHTTP(w, r)
	}))
	tb.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
		transport.CloseIdleConnections()
	})
	p.Endpoint = Endpoint(server.URL)
	return p
}

// SetFault sets the fault of all later requests. Nil ends the fault.
func (p *Proxy) SetFault(fault Fault) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.fault = fault
}

// TakeMethods returns the HTTP methods of the requests since its last call.
func (p *Proxy) TakeMethods() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	methods := p.methods
	p.methods = nil
	return methods
}
