package rest

import (
	"context"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"
	"time"
)

const outagePollPause = 10 * time.Millisecond

// HasOutageDuring calls f, and reports whether the server has meanwhile closed a connection or failed to respond.
func (s *Client) HasOutageDuring(ctx context.Context, f func()) bool {
	watcher := s.WithOwnConnections()
	defer watcher.Transport.CloseIdleConnections()
	var reused atomic.Bool
	traced := httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(c httptrace.GotConnInfo) { reused.Store(c.Reused) }})
	isUndisturbed := func() bool {
		got := watcher.Send(traced, s.ConfigRequest(), SendOptions{})
		return reused.Load() && (got.OK() || got.Status == http.StatusTooManyRequests)
	}
	isUndisturbed() // opens the connection
	done := make(chan struct{})
	defer func() { <-done }()
	go func() {
		defer close(done)
		f()
	}()
	for isUndisturbed() {
		select {
		case <-done:
			return !isUndisturbed()
		case <-time.After(outagePollPause):
		}
	}
	return true
}
