// Package specwatch validates test traffic against the Iceberg REST spec.
//
// Use [Transport] for in-process clients and [Proxy] for external ones. Both fail the test if a
// response violates the spec, or if the server accepts a request that does. Tests may send invalid
// requests as long as the server rejects them with a 4xx.
//
// Where the spec contradicts real clients, it is patched first; see corrections.go.
package specwatch

import (
	"bytes"
	"compress/gzip"
	"io"
	"net/http"
	"sync"
	"testing"

	"github.com/onceberg/onceberg/internal/faultproxy"
	"github.com/onceberg/onceberg/internal/testkit"
)

// maxViolations caps the number of violations reported per transport.
const maxViolations = 20

// Transport wraps base to validate every request and response.
func Transport(t testing.TB, base http.RoundTripper) http.RoundTripper {
	t.Helper()
	spec, err := correctedSpec()
	if err != nil {
		t.Fatal(err)
	}
	return &transport{t: t, base: base, spec: spec, reported: map[violation]bool{}}
}

// Proxy starts a validating proxy in front of server and returns its URL.
func Proxy(t testing.TB, server string) string {
	t.Helper()
	// With keep-alives, net/http could resend a request.
	checked := Transport(t, &http.Transport{DisableKeepAlives: true, DisableCompression: true})
	return testkit.Intercept(t, server, func(w http.ResponseWriter, r *http.Request, next faultproxy.Upstream) {
		next.Transport = checked
		next.ServeHTTP(w, r)
	})
}

// transport validates every exchange and reports each distinct violation once.
type transport struct {
	t    testing.TB
	base http.RoundTripper
	spec *specification

	mu       sync.Mutex
	reported map[violation]bool
}

// RoundTrip implements http.RoundTripper.
func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	x := exchange{request: r}
	if r.Body != nil {
		var err error
		x.requestBody, err = io.ReadAll(r.Body)
		r.Body.Close()
		if err != nil {
			return nil, err
		}
		r = r.Clone(r.Context())
		r.Body = io.NopCloser(bytes.NewReader(x.requestBody))
	}
	response, err := t.base.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	x.status, x.header = response.StatusCode, response.Header
	x.responseBody, err = io.ReadAll(response.Body)
	response.Body.Close()
	if err != nil { // pass the truncated response on to the client
		response.Body = io.NopCloser(io.MultiReader(bytes.NewReader(x.responseBody), errorReader{err}))
		return response, nil
	}
	response.Body = io.NopCloser(bytes.NewReader(x.responseBody))
	if x.header.Get("Content-Encoding") == "gzip" {
		x.responseBody = decompress(x.responseBody)
	}
	t.report(x)
	return response, nil
}

// decompress gunzips a body. It returns nil if the body is corrupt, which is then reported as
// invalid JSON.
func decompress(body []byte) []byte {
	reader, err := gzip.NewReader(bytes.NewReader(body))
	if err != nil {
		return nil
	}
	content, err := io.ReadAll(io.LimitReader(reader, maxBodySize+1))
	if err != nil {
		return nil
	}
	return content
}

// report fails the test for each new violation. The messages omit header, query and body values,
// which may be secret.
func (t *transport) report(x exchange) {
	violations := t.spec.check(x)
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, v := range violations {
		if t.reported[v] {
			continue
		}
		t.reported[v] = true
		switch n := len(t.reported); {
		case n <= maxViolations:
			t.t.Errorf("spec violation: %s %s: %s", x.request.Method, escapedPath(x.request), v)
		case n == maxViolations+1:
			t.t.Errorf("more than %d spec violations", maxViolations)
		}
	}
}

// CloseIdleConnections is called by http.Client.CloseIdleConnections.
func (t *transport) CloseIdleConnections() {
	if base, ok := t.base.(interface{ CloseIdleConnections() }); ok {
		base.CloseIdleConnections()
	}
}

type errorReader struct{ error }

func (r errorReader) Read([]byte) (int, error) { return 0, r.error }
