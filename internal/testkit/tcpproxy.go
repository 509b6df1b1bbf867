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

// TCPProxy forwards connections to a server, and causes faults. Each fault must happen before the test ends.
type TCPProxy struct {
	// Addr is the address for clients.
	Addr string

	server   string // its address
	running  sync.WaitGroup
	expected faultList
	silence  atomic.Pointer[expectedFault] // nil if responses pass

	delay, roundTrips, accepted atomic.Int64

	mu    sync.Mutex
	cut   *expectedFault // nil if the proxy allows connections
	conns map[net.Conn]struct{}
	fault *fault // nil if none is planned
}

// fault is a planned fault. It happens once, at the first request that contains the text.
type fault struct {
	expected     *expectedFault
	text         *regexp.Regexp
	loseResponse bool // lose the response instead of the request
	cut          bool // then refuse all connections
	forget       bool // keep the connection open, and drop all its later requests too
	happened     chan struct{}
}

// StartTCPProxy starts a proxy for the server at an address. It ends with the test.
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

// SetDelay makes each later round trip take longer.
func (p *TCPProxy) SetDelay(d time.Duration) { p.delay.Store(int64(d)) }

// RoundTrips returns how often a client has sent data after a response.
func (p *TCPProxy) RoundTrips() int64 { return p.roundTrips.Load() }

// Connections returns how often a client has connected.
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

// Restore ends Cut and Silence.
func (p *TCPProxy) Restore() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cut = nil
	p.silence.Store(nil)
}

// LoseRequest plans a fault: the next request that contains the text does not reach the server, and
// its connection is closed. Then the returned channel is closed.
func (p *TCPProxy) LoseRequest(text string) <-chan struct{} {
	return p.planFault(&fault{expected: p.expected.add(), text: wholeText(text)})
}

// LoseResponse is like LoseRequest, but the request reaches the server, and its response is lost.
func (p *TCPProxy) LoseResponse(text string) <-chan struct{} {
	return p.planFault(&fault{expected: p.expected.add(), text: wholeText(text), loseResponse: true})
}

// CutAtResponse is like LoseResponse, but also closes all other connections, and refuses new ones until Restore is called.
func (p *TCPProxy) CutAtResponse(text string) <-chan struct{} {
	return p.planFault(&fault{expected: p.expected.add(), text: wholeText(text), loseResponse: true, cut: true})
}

// ForgetConnection acts like a firewall that has forgotten a connection. From the next request that contains the
// text, it drops all requests of that connection without closing it. The channel is closed at that request.
func (p *TCPProxy) ForgetConnection(text string) <-chan struct{} {
	return p.planFault(&fault{expected: p.expected.add(), text: wholeText(text), forget: true})
}

// wholeText matches a text unless a capital follows it. MySQL's connections begin with READ COMMITTED, which is no COMMIT.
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

// takeFault returns the planned fault if it applies to a request of the client.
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

// addConnection registers an open connection, so that Cut can close it. It returns false if the proxy
// refuses connections.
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

// serve forwards the data of a connection until one side closes it or a fault happens.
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

	var lost atomic.Pointer[fault] // loses the next response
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
		if followsResponse || isFirst { // one quick response would make a client take the server for a near one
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

// responseWriter writes to a client, unless the proxy is silent.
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
