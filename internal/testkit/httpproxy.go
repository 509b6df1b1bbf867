package testkit

import (
	"net/http"
	"sync"
	"testing"

	"github.com/onceberg/onceberg/internal/faultproxy"
)

// HTTPProxy forwards requests to a server, and causes faults. Each fault must happen before the test ends.
type HTTPProxy struct {
	// URL is the address for clients.
	URL string

	expected faultList

	mu      sync.Mutex
	methods []string
	handle  faultproxy.Fault
}

// StartHTTPProxy starts a proxy for the server at a URL. It ends with the test.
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

// Intercept starts a proxy that calls handle for each request until the test ends, and returns its URL.
// It is for balancers and observers. For a fault use StartHTTPProxy, which checks that the fault happens.
func Intercept(tb testing.TB, server string, handle faultproxy.Fault) string {
	tb.Helper()
	proxy, err := faultproxy.Start(faultproxy.Upstream{URL: server}, handle)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { proxy.Close() })
	return proxy.URL
}

// SetFault sets the fault of all later requests. It replaces the current fault.
func (p *HTTPProxy) SetFault(fault faultproxy.Fault) {
	p.setFault(p.expected.add(), func(*http.Request) bool { return true }, fault)
}

// SetFaultFor is like SetFault for the requests that match. The proxy forwards all other requests.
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

// Restore ends the current fault.
func (p *HTTPProxy) Restore() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.handle = faultproxy.Forward
}

// TakeMethods returns the HTTP methods of the requests since its last call.
func (p *HTTPProxy) TakeMethods() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	methods := p.methods
	p.methods = nil
	return methods
}
