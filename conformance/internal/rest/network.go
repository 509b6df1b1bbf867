package rest

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"
	"time"

	"github.com/onceberg/onceberg/internal/wait"
)

const (
	maxSends    = 5 // of a request that gets no response
	resendPause = 50 * time.Millisecond
)

// networkError means that a request got no complete response, although the client waited for it.
type networkError struct{ error }

func (e networkError) Unwrap() error { return e.error }

// IsLost reports whether the connection has failed or stayed silent. That says nothing about the server:
// a gateway may close an idle connection at the moment when a request arrives.
func (r Response) IsLost() bool { return errors.As(r.Err, new(networkError)) && !r.LacksToken() }

// WithNewConnections returns a client that opens a connection for each request.
func (s *Client) WithNewConnections() *Client {
	other := s.WithOwnConnections()
	other.Transport.DisableKeepAlives = true
	return other
}

// Resend repeats a request whose response was lost, each time on a new connection. isSteady is true if all
// these responses are lost too, while the server responds to other requests. The request is then the cause.
func (s *Client) Resend(ctx context.Context, r Request, o SendOptions) (got Response, isPersistent bool) {
	fresh := s.WithNewConnections()
	for sends := 2; ; sends++ {
		// After an interrupt, the running request must end before the clean-up removes its effect.
		got = fresh.Send(context.WithoutCancel(ctx), r, o)
		if !got.IsLost() || !fresh.Send(ctx, s.ConfigRequest(), SendOptions{}).OK() {
			return got, false
		}
		if sends == maxSends {
			got.Err = fmt.Errorf("no complete response on %d connections: %w", sends, got.Err)
			return got, true
		}
		if wait.For(ctx, resendPause) != nil {
			return got, false
		}
	}
}

var errClosed = errors.New("the connection was closed")

// usedHTTP1Key is the context key of an *atomic.Bool, which is true once the request has got a connection with HTTP/1.
type usedHTTP1Key struct{}

// limitResends lets net/http send a request again only if the server has not processed it. HTTP/2 states that when
// it ends a connection. With HTTP/1, net/http would repeat any request with a key, and the case would not know of it.
func limitResends(r *http.Request) *http.Request {
	usedHTTP1 := new(atomic.Bool)
	ctx := context.WithValue(r.Context(), usedHTTP1Key{}, usedHTTP1)
	return r.WithContext(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(info httptrace.GotConnInfo) {
		conn, isTLS := info.Conn.(*tls.Conn)
		usedHTTP1.Store(!isTLS || conn.ConnectionState().NegotiatedProtocol != "h2")
	}}))
}

// checkResend returns an error if limitResends forbids sending the request again. Transport.Proxy must call it,
// because no other hook can stop the repetition of a request without a body.
func checkResend(r *http.Request) error {
	if usedHTTP1, ok := r.Context().Value(usedHTTP1Key{}).(*atomic.Bool); ok && usedHTTP1.Load() {
		return errClosed
	}
	return nil
}
