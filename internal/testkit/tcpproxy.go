package testkit

import (
	"io"
	"net"
	"regexp"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// TCPProxy forwards connections to a server and injects faults. The test fails if a fault has not
// been triggered by the time it ends.
type TCPProxy struct {
	// Addr is the address that the proxy listens on.
	Addr string

	server   string // upstream address
	running  sync.WaitGroup
	expected faultList
	silence  atomic.Pointer[expectedFault] // non-nil while responses are discarded

	delay, roundTrips, accepted atomic.Int64

	mu    sync.Mutex
	cut   *expectedFault // non-nil while connections are refused
	conns map[net.Conn]struct{}
	fault *fault // the pending fault, if any
}

// fault is a one-shot fault, triggered by the first request that matches text.
type fault struct {
	expected     *expectedFault
	text         *regexp.Regexp
	loseResponse bool // lose the response instead of the request
	cut          bool // also close and refuse all other connections
	forget       bool // keep the connection open, but drop its later requests too
	happened     chan struct{}
}

// StartTCPProxy runs a proxy to the given address until the test ends.
func StartTCPProxy(tb testing.TB, server string) *TCPProxy {
	tb.Helper()
	listener := Listen(tb)
	p := &TCPProxy{Addr: listener.Addr().String(), server: server, conns: map[net.Conn]struct{}{}}
	p.running.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return // closed by the cleanup
			}
			p.accepted.Add(1)
			p.running.Go(func() { p.serve(conn) })
		}
	})
	tb.Cleanup(func() {
		listener.Close()
		p.closeConnections(new(expectedFault))
		p.running.Wait()
		p.expected.check(tb)
	})
	return p
}

// SetDelay adds latency d to every subsequent round trip.
func (p *TCPProxy) SetDelay(d time.Duration) { p.delay.Store(int64(d)) }

// RoundTrips returns the number of times that a client has sent data after receiving a response.
func (p *TCPProxy) RoundTrips() int64 { return p.roundTrips.Load() }

// Connections returns the number of connections accepted so far.
func (p *TCPProxy) Connections() int64 { return p.accepted.Load() }

// Silence discards all responses until Restore is called. The connections stay open.
func (p *TCPProxy) Silence() { p.silence.Store(p.expected.add()) }

// Cut closes all connections and refuses new connections until Restore is called.
func (p *TCPProxy) Cut() { p.closeConnections(p.expected.add()) }

func (p *TCPProxy) closeConnections(cut *expectedFault) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cut = cut
	for conn := range p.conns {
		cut.happened.Store(true)
		conn.Close()
	}
}

// Restore undoes Cut and Silence.
func (p *TCPProxy) Restore() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cut = nil
	p.silence.Store(nil)
}

// LoseRequest drops the next request that contains text and closes its connection. The returned
// channel is closed when that happens.
func (p *TCPProxy) LoseRequest(text string) <-chan struct{} {
	return p.planFault(&fault{expected: p.expected.add(), text: wholeText(text)})
}

// LoseResponse is like LoseRequest but delivers the request and drops the response.
func (p *TCPProxy) LoseResponse(text string) <-chan struct{} {
	return p.planFault(&fault{expected: p.expected.add(), text: wholeText(text), loseResponse: true})
}

// CutAtResponse is like LoseResponse but also closes all other connections, and refuses new ones
// until Restore is called.
func (p *TCPProxy) CutAtResponse(text string) <-chan struct{} {
	return p.planFault(&fault{expected: p.expected.add(), text: wholeText(text), loseResponse: true, cut: true})
}

// ForgetConnection simulates a firewall that has lost a connection's state. Starting with the next
// request that contains text, it drops everything sent on that connection without closing it. The
// returned channel is closed when that request arrives.
func (p *TCPProxy) ForgetConnection(text string) <-chan struct{} {
	return p.planFault(&fault{expected: p.expected.add(), text: wholeText(text), forget: true})
}

// wholeText matches text unless an uppercase letter follows, so that COMMIT doesn't match the READ
// COMMITTED that MySQL connections start with.
func wholeText(text string) *regexp.Regexp {
	return regexp.MustCompile(regexp.QuoteMeta(text) + `(?:[^A-Z]|$)`)
}

func (p *TCPProxy) planFault(f *fault) <-chan struct{} {
	f.happened = make(chan struct{})
	p.mu.Lock()
	defer p.mu.Unlock()
	p.fault = f
	return f.happened
}

// takeFault consumes and returns the pending fault if request triggers it.
func (p *TCPProxy) takeFault(client net.Conn, request []byte) *fault {
	p.mu.Lock()
	defer p.mu.Unlock()
	f := p.fault
	if f == nil || !f.text.Match(request) {
		return nil
	}
	p.fault = nil
	f.expected.happened.Store(true)
	if f.cut {
		p.cut = f.expected
		for conn := range p.conns {
			if conn != client {
				conn.Close()
			}
		}
	}
	return f
}

// addConnection registers a connection so that Cut can close it. It returns false if the proxy is
// refusing connections.
func (p *TCPProxy) addConnection(conn net.Conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cut != nil {
		p.cut.happened.Store(true)
		return false
	}
	p.conns[conn] = struct{}{}
	return true
}

func (p *TCPProxy) removeConnection(conn net.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.conns, conn)
}

// serve relays a connection until either side closes it or a fault is triggered.
func (p *TCPProxy) serve(client net.Conn) {
	defer client.Close()
	if !p.addConnection(client) {
		return
	}
	defer p.removeConnection(client)
	server, err := net.Dial("tcp", p.server)
	if err != nil {
		return
	}
	defer server.Close()

	var lost atomic.Pointer[fault] // set when the next response must be dropped
	var responded atomic.Bool
	responses := make(chan struct{})
	go func() {
		defer close(responses)
		defer client.Close()
		forward(responseWriter{client, p}, server, func([]byte) bool {
			responded.Store(true)
			return lost.Load() == nil
		})
	}()
	isFirst := true
	forward(server, client, func(request []byte) bool {
		followsResponse := responded.Swap(false)
		if followsResponse {
			p.roundTrips.Add(1)
		}
		if followsResponse || isFirst { // one fast response would make the server look local
			<-time.After(time.Duration(p.delay.Load()))
		}
		isFirst = false
		f := p.takeFault(client, request)
		if f != nil && f.loseResponse {
			lost.Store(f)
			return true
		}
		if f != nil {
			close(f.happened)
			if f.forget {
				_, _ = io.Copy(io.Discard, client) // until the client gives up
			}
		}
		return f == nil
	})
	server.Close()
	<-responses
	if f := lost.Load(); f != nil {
		close(f.happened)
	}
}

// responseWriter writes to a client unless the proxy is silenced.
type responseWriter struct {
	client net.Conn
	proxy  *TCPProxy
}

// Write implements io.Writer.
func (w responseWriter) Write(data []byte) (int, error) {
	if silence := w.proxy.silence.Load(); silence != nil {
		silence.happened.Store(true)
		return len(data), nil
	}
	return w.client.Write(data)
}

// forward copies data until a connection is closed or allow returns false.
func forward(to io.Writer, from io.Reader, allow func(data []byte) bool) {
	buffer := make([]byte, 64<<10)
	for {
		n, err := from.Read(buffer)
		if n > 0 {
			if !allow(buffer[:n]) {
				return
			}
			if _, err := to.Write(buffer[:n]); err != nil {
				return
			}
		}
		if err != nil {
			return
		}
	}
}
