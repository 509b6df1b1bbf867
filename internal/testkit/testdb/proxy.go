package testdb

import (
	"bytes"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// Proxy is a fault proxy between a store and its database. It ends with the test.
type Proxy struct {
	database          string // its address
	running           sync.WaitGroup
	delay, roundTrips atomic.Int64

	mu    sync.Mutex
	cut   bool // refuse connections
	conns map[net.Conn]struct{}
	fault *fault // nil if none is planned
}

// fault is a planned fault. It happens once, at the first request that contains the text.
type fault struct {
	text         []byte
	loseResponse bool // lose the response instead of the request
	cut          bool // then refuse all connections
	happened     chan struct{}
}

// Proxy starts a proxy to the database of a DSN. It also returns the DSN for connections through the
// proxy.
func (s *Server) Proxy(tb testing.TB, dsn string) (*Proxy, string) {
	tb.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		tb.Fatal(err)
	}
	changed, database, err := s.kind.setAddr(dsn, listener.Addr().String())
	if err != nil {
		tb.Fatalf("testdb: proxy: %v", err)
	}
	p := &Proxy{database: database, conns: map[net.Conn]struct{}{}}
	p.running.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return // closed by the cleanup
			}
			p.running.Go(func() { p.serve(conn) })
		}
	})
	tb.Cleanup(func() {
		listener.Close()
		p.Cut()
		p.running.Wait()
	})
	return p, changed
}

// SetDelay makes each later round trip take longer.
func (p *Proxy) SetDelay(d time.Duration) { p.delay.Store(int64(d)) }

// RoundTrips returns how often a client has sent data after a response.
func (p *Proxy) RoundTrips() int64 { return p.roundTrips.Load() }

// Cut closes all connections and refuses new connections until Restore is called.
func (p *Proxy) Cut() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cut = true
	for conn := range p.conns {
		conn.Close()
	}
}

// Restore allows connections after Cut.
func (p *Proxy) Restore() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cut = false
}

// LoseRequest plans a fault: the next request that contains the text does not reach the database, and
// its connection is closed. Then the returned channel is closed.
func (p *Proxy) LoseRequest(text string) <-chan struct{} {
	return p.planFault(&fault{text: []byte(text)})
}

// LoseResponse is like LoseRequest, but the request reaches the database, and its response is lost.
func (p *Proxy) LoseResponse(text string) <-chan struct{} {
	return p.planFault(&fault{text: []byte(text), loseResponse: true})
}

// CutAtResponse is like LoseResponse, and then refuses connections until Restore is called.
func (p *Proxy) CutAtResponse(text string) <-chan struct{} {
	return p.planFault(&fault{text: []byte(text), loseResponse: true, cut: true})
}

func (p *Proxy) planFault(f *fault) <-chan struct{} {
	f.happened = make(chan struct{})
	p.mu.Lock()
	defer p.mu.Unlock()
	p.fault = f
	return f.happened
}

// takeFault returns the planned fault if it applies to the request.
func (p *Proxy) takeFault(request []byte) *fault {
	p.mu.Lock()
	defer p.mu.Unlock()
	f := p.fault
	if f == nil || !bytes.Contains(request, f.text) {
		return nil
	}
	p.fault = nil
	p.cut = p.cut || f.cut
	return f
}

// addConnection registers an open connection, so that Cut can close it. It returns false if the proxy
// refuses connections.
func (p *Proxy) addConnection(conn net.Conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.cut {
		p.conns[conn] = struct{}{}
	}
	return !p.cut
}

func (p *Proxy) removeConnection(conn net.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.conns, conn)
}

// serve forwards the data of a connection until one side closes it or a fault happens.
func (p *Proxy) serve(client net.Conn) {
	defer client.Close()
	if !p.addConnection(client) {
		return
	}
	defer p.removeConnection(client)
	database, err := net.Dial("tcp", p.database)
	if err != nil {
		return
	}
	defer database.Close()

	var lost atomic.Pointer[fault] // loses the next response
	var responded atomic.Bool
	responses := make(chan struct{})
	go func() {
		defer close(responses)
		defer client.Close()
		forward(client, database, func([]byte) bool {
			responded.Store(true)
			return lost.Load() == nil
		})
	}()
	forward(database, client, func(request []byte) bool {
		if responded.Swap(false) {
			p.roundTrips.Add(1)
			<-time.After(time.Duration(p.delay.Load()))
		}
		f := p.takeFault(request)
		if f != nil && f.loseResponse {
			lost.Store(f)
			return true
		}
		if f != nil {
			close(f.happened)
		}
		return f == nil
	})
	database.Close()
	<-responses
	if f := lost.Load(); f != nil {
		close(f.happened)
	}
}

// forward copies data until a connection is closed or allow returns false.
func forward(to, from net.Conn, allow func(data []byte) bool) {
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
