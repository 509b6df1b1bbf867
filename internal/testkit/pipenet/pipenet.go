// Package pipenet provides an in-memory network for the synctest tests that httptest.NewTestServer
// can't serve, because it doesn't expose its listener and routes every address to one server. The
// proxy command serves on a listener of its own and dials catalogs by address, and some client
// tests write raw HTTP/1 responses or HTTP/2 frames. Other tests use testkit.ServeInMemory.
package pipenet

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
)

var (
	listeners sync.Map // by address
	lastPort  atomic.Int64
)

type listener struct {
	address net.Addr
	conns   chan net.Conn
	ctx     context.Context // canceled by Close
	cancel  context.CancelFunc
}

// Listen returns a listener with a unique address.
func Listen() net.Listener {
	l := &listener{address: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1000 + int(lastPort.Add(1))}, conns: make(chan net.Conn)}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	listeners.Store(l.address.String(), l)
	return l
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.ctx.Done():
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (l *listener) Close() error {
	l.cancel()
	return nil
}

// Addr implements net.Listener.
func (l *listener) Addr() net.Addr { return l.address }

// Dial connects to a listener created by Listen. It can be used as http.Transport.DialContext.
// It waits for Accept, and fails like a refused connection once the listener is closed.
func Dial(_ context.Context, _, address string) (net.Conn, error) {
	found, _ := listeners.Load(address)
	l, ok := found.(*listener)
	if !ok {
		return nil, errors.New("no in-memory listener at " + address)
	}
	client, server := net.Pipe()
	select {
	case l.conns <- server:
		return client, nil
	case <-l.ctx.Done():
		return nil, &net.OpError{Op: "dial", Err: net.ErrClosed}
	}
}

// Serve runs a server on a new listener until the test ends, and returns its URL.
func Serve(tb testing.TB, server *http.Server) string {
	l := Listen()
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(l) }) // returns when the server is closed
	tb.Cleanup(func() {
		server.Close()
		serving.Wait()
	})
	return "http://" + l.Addr().String()
}
