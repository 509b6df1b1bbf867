package testkit

import (
	"context"
	"net"
	"net/http"
	"time"
)

type lastUseKey struct{}

// NewIdleClosingServer returns a server for HTTP/1 that gives up a connection after an idle time. The client always
// learns that too late: the connection closes when the next request arrives, and the handler does not get that request.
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
