package main

import (
	"net"
	"net/http"
	"testing"

	"github.com/onceberg/onceberg/internal/proxy"
	"github.com/onceberg/onceberg/internal/testkit/pipenet"
)

// pipes is an in-memory network that lets tests run under synctest.Test, so backoff takes no real
// time and a slow machine can't trigger timeouts.
var pipes = network{
	listen: func(string, string) (net.Listener, error) { return pipenet.Listen(), nil },
	newBase: func() *http.Transport {
		base := proxy.NewBase()
		base.DialContext = pipenet.Dial
		return base
	},
}

// serveInMemory serves a catalog on pipes until the test ends, and returns its URL, including the
// base path.
func serveInMemory(tb testing.TB, catalog http.Handler) string {
	return pipenet.Serve(tb, &http.Server{Handler: catalog}) + "/api"
}
