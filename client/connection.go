package client

import (
	"compress/gzip"
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"time"
)

// roundTrip sends a request through Options.Base. If the response is slow, it lets the request
// continue but moves later requests to new connections, because a NAT or load balancer may have
// silently dropped the existing ones.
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
	// Retire the connections before the next check or attempt, but not much earlier: a healthy
	// catalog can take two seconds to verify a token and load a large table.
	stallTimeout := min(o.CheckInterval, o.AttemptTimeout, firstLoadTimeout) * 3 / 4
	server := origin(r)
	host := r.Host
	timer := time.AfterFunc(stallTimeout, func() {
		o.closeIdleConnections()
		if isHTTP2.Load() {
			o.retireHTTP2Connection(server, host, stallTimeout)
		}
	})

	response, err := o.sendToBase(r.WithContext(ctx))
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

// acceptOnlyReadable removes Accept-Encoding unless it declines compression, because net/http
// decompresses a response only if the request lacks that header.
func acceptOnlyReadable(header http.Header) {
	if header.Get("Accept-Encoding") != "identity" {
		header.Del("Accept-Encoding")
	}
}

// sendToBase sends a request through Options.Base. If the server uses gzip although the request
// declines compression, it decompresses the response as net/http would.
func (o *Options) sendToBase(r *http.Request) (*http.Response, error) {
	response, err := o.Base.RoundTrip(r)
	if err == nil && r.Header.Get("Accept-Encoding") == "identity" && strings.EqualFold(response.Header.Get("Content-Encoding"), "gzip") {
		plain := new(gzip.Reader)
		_ = plain.Reset(response.Body) // Read returns this error too
		response.Body, response.ContentLength, response.Uncompressed = streamedBody{plain, response.Body.Close}, -1, true
		response.Header.Del("Content-Encoding")
		response.Header.Del("Content-Length")
	}
	return response, err
}

func (o *Options) closeIdleConnections() {
	if base, ok := o.Base.(interface{ CloseIdleConnections() }); ok {
		base.CloseIdleConnections()
	}
}

// retireHTTP2Connection keeps new requests off the HTTP/2 connection shared by all requests to a
// server. Closing the connection would abort slow commits, and the only alternative in net/http is
// to send a request with Close set.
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

// isHTTP2Field reports whether name is an HTTP/2 pseudo-header. Without TLS, that is a trace's
// first indication of the protocol.
func isHTTP2Field(name string) bool { return strings.HasPrefix(name, ":") }

func hasNegotiatedHTTP2(info httptrace.GotConnInfo) bool {
	conn, ok := info.Conn.(interface{ ConnectionState() tls.ConnectionState })
	return ok && conn.ConnectionState().NegotiatedProtocol == "h2"
}

// maxIdleTime allows half a second of network latency for a gateway that closes connections after
// one idle second.
const maxIdleTime = 500 * time.Millisecond

// connectionFilter keeps an unkeyed mutation off a connection that the server may be about to close
// as idle. Over HTTP/1, that close is indistinguishable from a lost response, leaving the outcome
// unknown. HTTP/2 needs no filtering, because the server reports which requests it didn't process.
type connectionFilter struct {
	rejectsIdle              bool
	idle                     atomic.Pointer[net.Conn] // held until its protocol is known
	hasAccepted, hasRejected atomic.Bool
}

// mayRejectConnections reports whether it is safe to close a connection underneath Base. A custom
// RoundTripper might count that as a failure, or send its own requests with the same context.
func (o *Options) mayRejectConnections() bool {
	_, isStandard := o.Base.(*http.Transport)
	return isStandard
}

// trace returns the hooks that apply the filter to a request.
func (f *connectionFilter) trace() *httptrace.ClientTrace {
	return &httptrace.ClientTrace{GotConn: f.checkIdleTime, WroteHeaderField: f.checkProtocol}
}

// checkIdleTime accepts the connection, unless it has been idle for too long; checkProtocol then
// decides.
func (f *connectionFilter) checkIdleTime(info httptrace.GotConnInfo) {
	if f.rejectsIdle && info.IdleTime > maxIdleTime && !f.hasAccepted.Load() {
		f.idle.Store(&info.Conn)
		return
	}
	f.idle.Store(nil)
	f.hasAccepted.Store(true)
}

// checkProtocol accepts or rejects an idle connection at the first header field, before any server
// can act on the request. net/http owns the connection, but closing it is the only way for a
// request to reject it, and net/http handles that like any other broken connection.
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
	_ = (*conn).Close() // unusable even if Close fails
}

// hasRejectedAll reports whether every connection offered to the request was rejected, in which
// case the server can't have processed it.
func (f *connectionFilter) hasRejectedAll() bool {
	return f.hasRejected.Load() && !f.hasAccepted.Load()
}
