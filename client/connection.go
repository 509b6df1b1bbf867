package client

import (
	"context"
	"crypto/tls"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"
	"time"
)

// roundTrip sends a request with Options.Base. If the response is late, later requests get new
// connections: a NAT or a load balancer may have forgotten the old ones. The request itself continues.
func (o *Options) roundTrip(r *http.Request) (*http.Response, error) {
	var isHTTP2 atomic.Bool
	ctx := httptrace.WithClientTrace(r.Context(), &httptrace.ClientTrace{GotConn: func(info httptrace.GotConnInfo) {
		isHTTP2.Store(usesHTTP2(info))
	}})
	// The connections must be gone before the next check or attempt, but not much earlier: a healthy catalog can need
	// two seconds to check a token and load a large table.
	patience := min(o.CheckInterval, o.AttemptTimeout, firstLoadTimeout) * 3 / 4
	server := origin(r)
	host := r.Host
	timer := time.AfterFunc(patience, func() {
		o.closeIdleConnections()
		if isHTTP2.Load() {
			o.retireHTTP2Connection(server, host, patience)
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

func usesHTTP2(info httptrace.GotConnInfo) bool {
	conn, ok := info.Conn.(interface{ ConnectionState() tls.ConnectionState })
	return ok && conn.ConnectionState().NegotiatedProtocol == "h2"
}

// maxIdleTime leaves half a second for the network if a gateway closes its connections after one idle second.
const maxIdleTime = 500 * time.Millisecond

// connectionFilter keeps a mutation without a key off a connection that the server may be closing as idle. With HTTP/1,
// that close looks like a lost response, so the outcome would be unknown. HTTP/2 names the requests that it has not processed.
type connectionFilter struct {
	rejectsIdle              bool
	hasAccepted, hasRejected atomic.Bool
}

// check runs before net/http writes a request to the connection. net/http owns the connection, but a request has no other
// way to refuse it than to close it. net/http treats that like any broken connection.
func (f *connectionFilter) check(info httptrace.GotConnInfo) {
	mayBeClosing := info.IdleTime > maxIdleTime && !usesHTTP2(info)
	if !f.rejectsIdle || !mayBeClosing || f.hasAccepted.Load() {
		f.hasAccepted.Store(true)
		return
	}
	_ = info.Conn.Close() // it is unusable after an error too
	f.hasRejected.Store(true)
}

// hasRejectedAll reports whether the request has got only closed connections, so that the server has received no part of it.
func (f *connectionFilter) hasRejectedAll() bool {
	return f.hasRejected.Load() && !f.hasAccepted.Load()
}
