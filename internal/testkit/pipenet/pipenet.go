// Package pipenet provides an in-memory network. Unlike real sockets, it lets the synctest clock
// advance while a server is waiting for requests.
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

// serverConn reports IP addresses, because a router might treat net.Pipe's address, "pipe", as a
// host name and try to resolve it.
type serverConn struct {
	net.Conn
	address net.Addr
}

// LocalAddr implements net.Conn.
func (c serverConn) LocalAddr() net.Addr { return c.address }

// RemoteAddr implements net.Conn.
func (c serverConn) RemoteAddr() net.Addr { return c.address }

// Dial connects to a listener created by Listen. It can be used as http.Transport.DialContext.
func Dial(_ context.Context, _, address string) (net.Conn, error) {
	found, _ := listeners.Load(address)
	l, ok := found.(*listener)
	if !ok {
		return nil, errors.New("no in-memory listener at " + address)
	}
	client, server := net.Pipe()
	select {
	case l.conns <- serverConn{server, l.address}:
		return client, nil
	case <-l.ctx.Done():
		return nil, net.ErrClosed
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
