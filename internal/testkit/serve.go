package testkit

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
)

// DialFunc is the type of http.Transport.DialContext.
type DialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// ServeInMemory runs config as an [httptest.NewTestServer], for tests that build their own
// transport. The server is reachable only through dial, which ignores the address.
func ServeInMemory(tb testing.TB, config *http.Server) (url string, dial DialFunc) {
	server := httptest.NewTestServer(tb, config.Handler)
	config.Handler = server.Config.Handler // fails the test if the handler panics
	server.Config = config
	dial = server.Client().Transport.(*http.Transport).DialContext // starts the server and sets its URL
	return server.URL, dial
}
