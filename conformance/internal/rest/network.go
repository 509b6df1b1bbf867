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
	maxSends    = 5 // attempts for a request that gets no response
	resendPause = 50 * time.Millisecond
)

// networkError means that a request got no complete response, although the client waited for it.
type networkError struct{ error }

func (e networkError) Unwrap() error { return e.error }

// IsLost reports whether the connection failed or timed out. This says nothing about the server,
// since a gateway may close an idle connection just as a request arrives.
func (r Response) IsLost() bool { return errors.As(r.Err, new(networkError)) && !r.LacksToken() }

// WithNewConnections returns a client that opens a connection for each request.
func (s *Client) WithNewConnections() *Client {
	other := s.WithOwnConnections()
	other.Transport.DisableKeepAlives = true
	return other
}

// Resend repeats a request whose response was lost, using a new connection each time. isPersistent
// is true if every response is lost although the server answers other requests, which means that
// the request itself is the cause.
func (s *Client) Resend(ctx context.Context, r Request, o SendOptions) (got Response, isPersistent bool) {
	fresh := s.WithNewConnections()
	for sends := 2; ; sends++ {
		// After an interrupt, the in-flight request must finish before cleanup removes its effect.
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

// usedHTTP1Key is the context key for an *atomic.Bool that is set once the request obtains an
// HTTP/1 connection.
type usedHTTP1Key struct{}

// limitResends lets net/http resend a request only if the server is known not to have processed it,
// which HTTP/2 signals when it closes a connection. Over HTTP/1, net/http would resend any request
// with an Idempotency-Key, without the case knowing.
func limitResends(r *http.Request) *http.Request {
	usedHTTP1 := new(atomic.Bool)
	ctx := context.WithValue(r.Context(), usedHTTP1Key{}, usedHTTP1)
	return r.WithContext(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(info httptrace.GotConnInfo) {
		conn, isTLS := info.Conn.(*tls.Conn)
		usedHTTP1.Store(!isTLS || conn.ConnectionState().NegotiatedProtocol != "h2")
	}}))
}

// checkResend returns an error if limitResends forbids resending the request. It must be called
// from Transport.Proxy, the only hook that can stop a bodiless request from being resent.
func checkResend(r *http.Request) error {
	if usedHTTP1, ok := r.Context().Value(usedHTTP1Key{}).(*atomic.Bool); ok && usedHTTP1.Load() {
		return errClosed
	}
	return nil
}
