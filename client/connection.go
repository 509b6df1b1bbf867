package client

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"time"
)

// roundTrip sends a request with Options.Base. If the response is late, later requests get new
// connections: a NAT or a load balancer may have forgotten the old ones. The request itself continues.
func (o *Options) roundTrip(r *http.Request) (*http.Response, error) {
	var isHTTP2 atomic.Bool
	ctx := httptrace.WithClientTrace(r.Context(), &httptrace.ClientTrace{
		GotConn: func(info httptrace.GotConnInfo) { isHTTP2.Store(hasNegotiatedHTTP2(info)) },
		WroteHeaderField: func(name string, _ []string) {
			if isHTTP2Field(name) {
				isHTTP2.Store(true)
			}
		},
	})
	// The connections must be gone before the next check or attempt, but not much earlier: a healthy catalog can need
	// two seconds to check a token and load a large table.
	stallTimeout := min(o.CheckInterval, o.AttemptTimeout, firstLoadTimeout) * 3 / 4
	server := origin(r)
	host := r.Host
	timer := time.AfterFunc(stallTimeout, func() {
		o.closeIdleConnections()
		if isHTTP2.Load() {
			o.retireHTTP2Connection(server, host, stallTimeout)
		}
	})

	response, err := o.Base.RoundTrip(r.WithContext(ctx))
	if err != nil {
		timer.Stop()
		return nil, err
	}
	body := response.Body
	response.Body = streamedBody{body, func() error {
		timer.Stop()
		return body.Close()
	}}
	return response, nil
}

func (o *Options) closeIdleConnections() {
	if base, ok := o.Base.(interface{ CloseIdleConnections() }); ok {
		base.CloseIdleConnections()
	}
}

// retireHTTP2Connection keeps new requests off the connection that all requests to a server share.
// Closing it would abort slow commits. net/http has only one other way: a request with Close.
func (o *Options) retireHTTP2Connection(server, host string, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodOptions, server, http.NoBody)
	if err != nil {
		return
	}
	request.Host = host
	request.Close = true
	if response, err := o.Base.RoundTrip(request); err == nil {
		response.Body.Close()
	}
}

// isHTTP2Field reports whether a header field is one of those that begin each request in HTTP/2.
// Without TLS, a trace has no earlier sign of the protocol.
func isHTTP2Field(name string) bool { return strings.HasPrefix(name, ":") }

func hasNegotiatedHTTP2(info httptrace.GotConnInfo) bool {
	conn, ok := info.Conn.(interface{ ConnectionState() tls.ConnectionState })
	return ok && conn.ConnectionState().NegotiatedProtocol == "h2"
}

// maxIdleTime leaves half a second for the network if a gateway closes its connections after one idle second.
const maxIdleTime = 500 * time.Millisecond

// connectionFilter keeps a mutation without a key off a connection that the server may be closing as idle. With HTTP/1,
// that close looks like a lost response, so the outcome would be unknown. HTTP/2 names the requests that it has not processed.
type connectionFilter struct {
	rejectsIdle              bool
	idle                     atomic.Pointer[net.Conn] // until its protocol is known
	hasAccepted, hasRejected atomic.Bool
}

// mayRejectConnections reports whether a closed connection is harmless to Base. Another RoundTripper
// could count it as a failure, or send requests of its own with the same context.
func (o *Options) mayRejectConnections() bool {
	_, isStandard := o.Base.(*http.Transport)
	return isStandard
}

// trace returns the hooks with which a request applies the filter.
func (f *connectionFilter) trace() *httptrace.ClientTrace {
	return &httptrace.ClientTrace{GotConn: f.checkIdleTime, WroteHeaderField: f.checkProtocol}
}

// checkIdleTime accepts a connection, or leaves the decision to checkProtocol.
func (f *connectionFilter) checkIdleTime(info httptrace.GotConnInfo) {
	if f.rejectsIdle && info.IdleTime > maxIdleTime && !f.hasAccepted.Load() {
		f.idle.Store(&info.Conn)
		return
	}
	f.idle.Store(nil)
	f.hasAccepted.Store(true)
}

// checkProtocol decides at the first header field, when no server can act on the request yet. net/http owns the connection,
// but a request has no other way to refuse it than to close it. net/http treats that like any broken connection.
func (f *connectionFilter) checkProtocol(field string, _ []string) {
	conn := f.idle.Swap(nil)
	if conn == nil {
		return
	}
	if isHTTP2Field(field) {
		f.hasAccepted.Store(true)
		return
	}
	f.hasRejected.Store(true)
	_ = (*conn).Close() // it is unusable after an error too
}

// hasRejectedAll reports whether the request has got only closed connections, so that the server cannot have processed it.
func (f *connectionFilter) hasRejectedAll() bool {
	return f.hasRejected.Load() && !f.hasAccepted.Load()
}
