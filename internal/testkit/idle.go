package testkit

import (
	"context"
	"net"
	"net/http"
	"time"
)

type lastUseKey struct{}

// NewIdleClosingServer returns an HTTP/1 server that drops connections that have been idle for
// limit. The client always loses the race: the connection is closed only when the next request
// arrives, and that request never reaches the handler.
func NewIdleClosingServer(limit time.Duration, handler http.HandlerFunc) *http.Server {
	return &http.Server{
		ConnContext: func(ctx context.Context, _ net.Conn) context.Context {
			return context.WithValue(ctx, lastUseKey{}, new(time.Now()))
		},
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			lastUse := r.Context().Value(lastUseKey{}).(*time.Time)
			if time.Since(*lastUse) >= limit {
				panic(http.ErrAbortHandler)
			}
			handler(w, r)
			*lastUse = time.Now()
		}),
	}
}
