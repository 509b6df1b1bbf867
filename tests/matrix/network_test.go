package matrix

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"
)

const catalogHost = "catalog.test"

// inProcess is a transport that calls a handler directly.
type inProcess struct {
	http.Handler
	server *server
}

func (p inProcess) RoundTrip(r *http.Request) (*http.Response, error) {
	ctx := r.Context()
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	// A real server sees neither the values nor the deadline of the client's context.
	serving, disconnect := context.WithCancel(context.WithValue(context.Background(), http.ServerContextKey, &http.Server{}))
	defer disconnect()
	received, recorder, isComplete := r.WithContext(serving), httptest.NewRecorder(), make(chan bool, 1)
	if received.Body == nil {
		received.Body = http.NoBody
	}
	go func() { isComplete <- p.server.world.Load().serveAndRecover(p, recorder, received) }()
	select {
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	case ok := <-isComplete:
		if !ok && !recorder.Flushed {
			return nil, io.EOF
		}
		response := recorder.Result()
		if response.Request = r; !ok {
			response.Body = io.NopCloser(io.MultiReader(response.Body, iotest.ErrReader(io.ErrUnexpectedEOF)))
		}
		return response, nil
	}
}

// wire is one end of an in-memory connection, needed because sockets don't work with a fake clock.
// Like a socket, it buffers writes.
type wire struct {
	net.Conn
	queue    chan []byte // nil closes the connection
	isClosed atomic.Bool
	isSilent atomic.Bool
}

type wireKey struct{}

func newWire(pipe net.Conn) *wire {
	w := &wire{Conn: pipe, queue: make(chan []byte, 256)}
	go func() {
		defer pipe.Close()
		for data := <-w.queue; data != nil; data = <-w.queue {
			pipe.Write(data)
		}
	}()
	return w
}

func (w *wire) Write(data []byte) (int, error) {
	if w.isClosed.Load() {
		return 0, net.ErrClosed
	}
	if !w.isSilent.Load() && len(data) > 0 {
		w.queue <- bytes.Clone(data)
	}
	return len(data), nil
}

func (w *wire) SetWriteDeadline(time.Time) error { return nil }

func (w *wire) Close() error {
	if !w.isClosed.Swap(true) {
		w.Conn.SetReadDeadline(time.Now())
		w.Conn.SetWriteDeadline(time.Now().Add(time.Millisecond))
		w.queue <- nil
	}
	return nil
}

type listener struct {
	accepted chan net.Conn
	closed   chan struct{}
}

func (l listener) Addr() net.Addr { return &net.TCPAddr{} }
func (l listener) Close() error   { close(l.closed); return nil }

func (l listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.accepted:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l listener) dial(context.Context, string, string) (net.Conn, error) {
	near, far := net.Pipe()
	l.accepted <- newWire(far)
	return newWire(near), nil
}

var certificate = sync.OnceValue(func() tls.Certificate {
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	template := &x509.Certificate{DNSNames: []string{catalogHost}, NotAfter: time.Now().AddDate(100, 0, 0)}
	der := must(x509.CreateCertificate(rand.Reader, template, template, key.Public(), key))
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: must(x509.ParseCertificate(der))}
})

// serveTLS starts an in-memory HTTPS server and configures transport to dial it.
func serveTLS(t *testing.T, h http.Handler, offersHTTP2 bool, transport *http.Transport) {
	l := listener{make(chan net.Conn), make(chan struct{})}
	s := &http.Server{
		Handler: h, Protocols: &http.Protocols{}, ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelError),
		TLSConfig: &tls.Config{Certificates: []tls.Certificate{certificate()}, SessionTicketsDisabled: true},
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			return context.WithValue(ctx, wireKey{}, c.(*tls.Conn).NetConn())
		},
	}
	s.Protocols.SetHTTP1(true)
	s.Protocols.SetHTTP2(offersHTTP2)
	go s.ServeTLS(l, "", "")
	if transport.TLSClientConfig == nil {
		transport.TLSClientConfig = &tls.Config{}
	}
	transport.Proxy, transport.DialContext = nil, l.dial
	transport.IdleConnTimeout = 0                                             // saves a handshake per cell
	transport.TLSClientConfig.CurvePreferences = []tls.CurveID{tls.CurveP256} // fastest under the race detector
	transport.TLSClientConfig.RootCAs = x509.NewCertPool()
	transport.TLSClientConfig.RootCAs.AddCert(certificate().Leaf)
	t.Cleanup(func() {
		s.Close()
		sleep(time.Minute)
	})
}
