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
		conn, ok := info.Conn.(interface{ ConnectionState() tls.ConnectionState })
		isHTTP2.Store(ok && conn.ConnectionState().NegotiatedProtocol == "h2")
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
