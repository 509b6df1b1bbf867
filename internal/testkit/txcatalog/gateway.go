package txcatalog

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
)

// Fault is a failure that the gateway injects into a commit.
type Fault int

const (
	// Disconnect closes the connections to both the node and the client while the handler's
	// transaction is open. The handler resumes once the node's timeout middleware has responded, so
	// the node must use the HTTP router.
	Disconnect Fault = iota
	// LoseResponse closes the connection to the client after the node has responded.
	LoseResponse
)

// StartGateway starts a gateway on loopback and returns its URL. It injects fault into the given
// commit, counting from 1. That commit and all earlier requests go to the node at first, and later
// requests go to second.
func (c *Catalog) StartGateway(fault Fault, commit int64, first, second string) string {
	var commits atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/oauth/tokens" {
			w.Header().Set("Content-Type", "application/json")
			// The client notices if this write fails.
			_, _ = io.WriteString(w, `{"access_token":"token","token_type":"bearer"}`)
			return
		}
		if isCommit := r.Method == http.MethodPost && strings.Contains(r.URL.Path, "/tables/"); !isCommit || commits.Add(1) != commit {
			if commits.Load() < commit {
				forward(w, r, first)
			} else {
				forward(w, r, second)
			}
			return
		}
		ctx, disconnect := context.WithCancel(r.Context())
		defer disconnect()
		if fault == Disconnect {
			c.AfterNextWrite(func(handler context.Context) error {
				disconnect()
				select {
				case <-handler.Value(returnKey{}).(chan struct{}):
				case <-handler.Done(): // only without the guard, which detaches the context
				}
				return nil
			})
		}
		forward(httptest.NewRecorder(), r.WithContext(ctx), first)
		panic(http.ErrAbortHandler)
	}))
	c.t.Cleanup(func() {
		server.Close()
		if commits.Load() < commit || c.afterWrite.Load() != nil {
			c.t.Error("no commit triggered the gateway's fault")
		}
	})
	return server.URL
}

// transport disables keep-alives, because net/http retries a request with an Idempotency-Key header
// if a reused connection breaks.
var transport = &http.Transport{DisableKeepAlives: true}

func forward(w http.ResponseWriter, r *http.Request, node string) {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: strings.TrimPrefix(node, "http://")})
	proxy.Transport = transport
	proxy.ServeHTTP(w, r)
}
