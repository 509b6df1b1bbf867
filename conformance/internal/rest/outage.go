package rest

import (
	"context"
	"net/http"
	"time"
)

const outagePollPause = 10 * time.Millisecond

// HasOutageDuring calls f and reports whether the server was down while it ran. A healthy server, a
// proxy or net/http can each close a connection, so a failed poll counts only if it fails again on
// a new connection.
func (s *Client) HasOutageDuring(ctx context.Context, f func()) bool {
	watcher := s.WithOwnConnections()
	defer watcher.Transport.CloseIdleConnections()
	responds := func() bool {
		got := watcher.Send(ctx, s.ConfigRequest(), SendOptions{})
		return got.OK() || got.Status == http.StatusTooManyRequests
	}
	isDown := func() bool {
		if responds() {
			return false
		}
		watcher.Transport.CloseIdleConnections()
		return !responds()
	}
	done := make(chan struct{})
	defer func() { <-done }()
	go func() {
		defer close(done)
		f()
	}()
	for !isDown() {
		select {
		case <-done:
			return isDown()
		case <-time.After(outagePollPause):
		}
	}
	return true
}
