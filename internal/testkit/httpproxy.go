package testkit

import (
	"net/http"
	"sync"
	"testing"

	"github.com/onceberg/onceberg/internal/faultproxy"
)

// HTTPProxy is a reverse proxy that injects faults. The test fails if a fault has not been
// triggered by the time it ends.
type HTTPProxy struct {
	// URL is the proxy's own URL.
	URL string

	expected faultList

	mu      sync.Mutex
	methods []string
	handle  faultproxy.Fault
}

// StartHTTPProxy runs a proxy to the given server URL until the test ends.
func StartHTTPProxy(tb testing.TB, server string) *HTTPProxy {
	tb.Helper()
	p := &HTTPProxy{handle: faultproxy.Forward}
	tb.Cleanup(func() { p.expected.check(tb) })
	p.URL = Intercept(tb, server, func(w http.ResponseWriter, r *http.Request, next faultproxy.Upstream) {
		p.mu.Lock()
		p.methods = append(p.methods, r.Method)
		handle := p.handle
		p.mu.Unlock()
		handle(w, r, next)
	})
	return p
}

// Intercept runs a proxy that passes every request to handle until the test ends, and returns its
// URL. Use it for load balancers and observers. To inject a fault, use StartHTTPProxy, which
// verifies that the fault was triggered.
func Intercept(tb testing.TB, server string, handle faultproxy.Fault) string {
	tb.Helper()
	proxy, err := faultproxy.Start(faultproxy.Upstream{URL: server}, handle)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { proxy.Close() })
	return proxy.URL
}

// SetFault applies fault to all subsequent requests, replacing the current fault.
func (p *HTTPProxy) SetFault(fault faultproxy.Fault) {
	p.setFault(p.expected.add(), func(*http.Request) bool { return true }, fault)
}

// SetFaultFor is like SetFault but applies only to matching requests. Others are forwarded.
func (p *HTTPProxy) SetFaultFor(matches func(*http.Request) bool, fault faultproxy.Fault) {
	p.setFault(p.expected.add(), matches, fault)
}

func (p *HTTPProxy) setFault(expected *expectedFault, matches func(*http.Request) bool, fault faultproxy.Fault) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.handle = func(w http.ResponseWriter, r *http.Request, next faultproxy.Upstream) {
		if !matches(r) {
			next.ServeHTTP(w, r)
			return
		}
		expected.happened.Store(true)
		fault(w, r, next)
	}
}

// Restore removes the current fault.
func (p *HTTPProxy) Restore() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.handle = faultproxy.Forward
}

// TakeMethods returns the HTTP methods of the requests received since it was last called.
func (p *HTTPProxy) TakeMethods() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	methods := p.methods
	p.methods = nil
	return methods
}
