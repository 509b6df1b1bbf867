// Package clienttest provides a fault-injecting proxy for testing how a client handles network
// failures. For example, the server can apply a mutation while the client gets no response, a
// truncated one, or a gateway error. Start with [NewProxy].
package clienttest

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/onceberg/onceberg/internal/faultproxy"
)

// Kind is a type of fault.
type Kind int

const (
	// Forward passes the request through without a fault.
	Forward Kind = iota
	// DropRequest closes the connection without forwarding the request.
	DropRequest
	// DropResponse forwards the request and closes the connection instead of responding.
	DropResponse
	// TruncateResponse sends half of the response and closes the connection.
	TruncateResponse
	// ResetConnection sends half of the response and resets the connection.
	ResetConnection
	// CloseEarly forwards the request and closes the connection immediately, so that a
	// retry can arrive while the first attempt is running.
	CloseEarly
	// DuplicateRequest sends the request to the server twice at the same time.
	DuplicateRequest
	// RejectRequest returns Fault.Status without forwarding the request, like an ingress whose
	// server is restarting.
	RejectRequest
	// ReplaceResponse forwards the request but returns Fault.Status instead of the response, like a
	// gateway that lost its upstream connection.
	ReplaceResponse
	// DelayResponse sends the response after Fault.Delay, or closes the connection as soon as
	// the client does.
	DelayResponse
)

var kindNames = [...]string{
	"forward", "drop request", "drop response", "truncate response", "reset connection",
	"close early", "duplicate request", "reject request", "replace response", "delay response",
}

// String returns the name of the kind.
func (k Kind) String() string { return kindNames[k] }

// Fault describes how the proxy handles a request. The zero value forwards it.
type Fault struct {
	Kind Kind
	// Status, RetryAfter and Body make up the response for RejectRequest and ReplaceResponse.
	// RetryAfter and Body are optional.
	Status           int
	RetryAfter, Body string
	// Delay is how long DelayResponse holds the response.
	Delay time.Duration
}

// String describes the fault for test output.
func (f Fault) String() string {
	text := f.Kind.String()
	if f.Status != 0 {
		text += fmt.Sprintf(" with %d", f.Status)
	}
	if f.RetryAfter != "" {
		text += ", Retry-After " + f.RetryAfter
	}
	if f.Body != "" {
		text += fmt.Sprintf(", %q", f.Body)
	}
	if f.Delay != 0 {
		text += fmt.Sprintf(" by %v", f.Delay)
	}
	return text
}

// Proxy forwards HTTP requests to a server and injects faults.
type Proxy struct {
	// URL is the address of the proxy.
	URL string

	proxy *faultproxy.Proxy
}

// NewProxy starts a proxy for the server at target, a URL without a path. choose picks the fault
// for each request; it must be safe for concurrent use and may read the body. If choose is nil, no
// faults are injected.
func NewProxy(target string, choose func(*http.Request) Fault) (*Proxy, error) {
	if choose == nil {
		choose = func(*http.Request) Fault { return Fault{} }
	}
	serve := func(w http.ResponseWriter, r *http.Request, next faultproxy.Upstream) {
		body := faultproxy.ReadBody(r)
		fault := choose(r)
		r.Body = io.NopCloser(bytes.NewReader(body))
		fault.handler()(w, r, next)
	}

	proxy, err := faultproxy.Start(faultproxy.Upstream{URL: target}, serve)
	if err != nil {
		return nil, fmt.Errorf("clienttest: %w", err)
	}
	return &Proxy{URL: proxy.URL, proxy: proxy}, nil
}

// Close closes all connections and waits for in-flight requests to finish.
func (p *Proxy) Close() error { return p.proxy.Close() }

func (f Fault) handler() faultproxy.Fault {
	response := faultproxy.Response{Status: f.Status, Body: []byte(f.Body)}
	if f.RetryAfter != "" {
		response.Header = http.Header{"Retry-After": {f.RetryAfter}}
	}
	switch f.Kind {
	case DropRequest:
		return faultproxy.DropRequest
	case DropResponse:
		return faultproxy.DropResponse
	case TruncateResponse:
		return faultproxy.TruncateResponse
	case ResetConnection:
		return faultproxy.ResetConnection
	case CloseEarly:
		return faultproxy.SendCopy(faultproxy.DropRequest)
	case DuplicateRequest:
		return faultproxy.SendCopy(faultproxy.Buffer)
	case RejectRequest:
		return faultproxy.Respond(response)
	case ReplaceResponse:
		return faultproxy.ReplaceResponse(faultproxy.Respond(response))
	case DelayResponse:
		return faultproxy.DelayResponse(f.Delay)
	}
	return faultproxy.Buffer
}
