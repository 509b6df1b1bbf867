package testkit

import (
	"net"
	"testing"
)

// FreePort returns an unused port of 127.0.0.1, for a program that cannot choose its own.
func FreePort(tb testing.TB) string {
	tb.Helper()
	listener := Listen(tb)
	defer listener.Close()
	_, port, _ := net.SplitHostPort(listener.Addr().String())
	return port
}

// Listen listens on an unused port of 127.0.0.1 until the test ends. Without calls of Accept, it
// is a server that lets clients connect and never responds.
func Listen(tb testing.TB) net.Listener {
	tb.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { listener.Close() })
	return listener
}
