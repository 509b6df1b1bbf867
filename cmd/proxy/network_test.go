package main

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/onceberg/onceberg/internal/proxy"
)

// pipes is a network in memory. On it, the tests run in synctest.Test: the pauses between attempts take no
// time, and a slow machine reaches no time limit.
var pipes = network{
	listen: func(string, string) (net.Listener, error) { return listenInMemory(), nil },
	newBase: func() *http.Transport {
		base := proxy.NewBase()
		base.DialContext = dialInMemory
		return base
	},
}

var (
	listeners sync.Map // by address
	lastPort  atomic.Int64
)

type pipeListener struct {
	address net.Addr
	conns   chan net.Conn
	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
}

func listenInMemory() net.Listener {
	l := &pipeListener{address: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1000 + int(lastPort.Add(1))}, conns: make(chan net.Conn)}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	listeners.Store(l.address.String(), l)
	return l
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.ctx.Done():
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error {
	l.cancel()
	return nil
}

func (l *pipeListener) Addr() net.Addr { return l.address }

func dialInMemory(_ context.Context, _, address string) (net.Conn, error) {
	found, _ := listeners.Load(address)
	l, ok := found.(*pipeListener)
	if !ok {
		return nil, errors.New("no listener in memory has the address " + address)
	}
	client, server := net.Pipe()
	select {
	case l.conns <- server:
		return client, nil
	case <-l.ctx.Done():
		return nil, net.ErrClosed
	}
}

// serveInMemory serves a catalog on pipes until the test ends, and returns its URL with the base path.
func serveInMemory(tb testing.TB, catalog http.Handler) string {
	listener, server := listenInMemory(), &http.Server{Handler: catalog}
	var serving sync.WaitGroup
	serving.Go(func() { server.Serve(listener) })
	tb.Cleanup(func() {
		server.Close()
		serving.Wait()
	})
	return "http://" + listener.Addr().String() + "/api"
}
