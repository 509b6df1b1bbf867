package clienttest_test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/onceberg/onceberg/client/clienttest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// echoServer echoes each request back in its response.
type echoServer struct {
	*httptest.Server
	requests chan string
}

func newEchoServer(t *testing.T) *echoServer {
	t.Helper()
	s := &echoServer{requests: make(chan string, 10)}
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		text := fmt.Sprintf("%s %s %s %s", r.Method, r.RequestURI, r.Header.Get("X-Test"), body)
		s.requests <- text
		w.Header().Set("X-Response", "yes")
		if r.Method == http.MethodDelete {
			w.WriteHeader(http.StatusNoContent)
			return
		}
		_, _ = io.WriteString(w, text)
	}))
	t.Cleanup(s.Close)
	return s
}

func newProxy(t *testing.T, url string, fault clienttest.Fault) *clienttest.Proxy {
	t.Helper()
	proxy, err := clienttest.NewProxy(url, func(*http.Request) clienttest.Fault { return fault })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = proxy.Close() })
	return proxy
}

const (
	path = "/a%2Fb+c?q=%20x"
	want = "POST /a%2Fb+c?q=%20x y body"
)

// send sends a request on a new connection and returns everything that the proxy writes back.
func send(t *testing.T, proxy *clienttest.Proxy, method string) (string, error) {
	t.Helper()
	conn, err := net.Dial("tcp", strings.TrimPrefix(proxy.URL, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	fmt.Fprintf(conn, "%s %s HTTP/1.1\r\nHost: h\r\nX-Test: y\r\nContent-Length: 4\r\n\r\nbody", method, path)
	if tcp, ok := conn.(*net.TCPConn); ok {
		_ = tcp.CloseWrite()
	}
	text, err := io.ReadAll(conn)
	return string(text), err
}

func TestFaults(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		fault    clienttest.Fault
		requests int    // that the server gets
		begin    string // of the response
		end      string
	}{
		"forward":                 {clienttest.Fault{}, 1, "HTTP/1.1 200 OK\r\n", want},
		"drop request":            {clienttest.Fault{Kind: clienttest.DropRequest}, 0, "", ""},
		"drop response":           {clienttest.Fault{Kind: clienttest.DropResponse}, 1, "", ""},
		"truncate response":       {clienttest.Fault{Kind: clienttest.TruncateResponse}, 1, "HTTP/1.1 200 OK\r\n", "\r\n\r\n" + want[:len(want)/2]},
		"close early":             {clienttest.Fault{Kind: clienttest.CloseEarly}, 1, "", ""},
		"duplicate request":       {clienttest.Fault{Kind: clienttest.DuplicateRequest}, 2, "HTTP/1.1 200 OK\r\n", want},
		"reject request with 429": {clienttest.Fault{Kind: clienttest.RejectRequest, Status: 429}, 0, "HTTP/1.1 429 Too Many Requests\r\n", "\r\n\r\n"},
		`reject request with 404, "default backend"`: {
			clienttest.Fault{Kind: clienttest.RejectRequest, Status: 404, Body: "default backend"},
			0,
			"HTTP/1.1 404 Not Found\r\nContent-Length: 15\r\n", "\r\n\r\ndefault backend",
		},
		"replace response with 503, Retry-After 7": {
			clienttest.Fault{Kind: clienttest.ReplaceResponse, Status: 503, RetryAfter: "7"},
			1,
			"HTTP/1.1 503 Service Unavailable\r\n", "\r\nRetry-After: 7\r\n\r\n",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if got := test.fault.String(); got != name {
				t.Errorf("the name is %q", got)
			}
			server := newEchoServer(t)
			proxy := newProxy(t, server.URL, test.fault)
			text, err := send(t, proxy, http.MethodPost)
			if err != nil || !strings.HasPrefix(text, test.begin) || !strings.HasSuffix(text, test.end) || test.begin == "" && text != "" {
				t.Errorf("POST through the proxy = %q, %v; want a response that starts with %q and ends with %q",
					text, err, test.begin, test.end)
			}
			for range test.requests {
				if got := <-server.requests; got != want {
					t.Errorf("the server got %q", got)
				}
			}
			_ = proxy.Close()
			if len(server.requests) > 0 {
				t.Errorf("the server got also %q", <-server.requests)
			}
		})
	}
}

func TestResetConnection(t *testing.T) {
	t.Parallel()
	proxy := newProxy(t, newEchoServer(t).URL, clienttest.Fault{Kind: clienttest.ResetConnection})
	if text, err := send(t, proxy, http.MethodPost); !errors.Is(err, syscall.ECONNRESET) || strings.HasSuffix(text, want) {
		t.Errorf("POST through the proxy = %q, %v; want an incomplete response and ECONNRESET", text, err)
	}
}

// A client that waits gets the response after the delay. The proxy does not wait longer than the client.
func TestDelayResponse(t *testing.T) {
	t.Parallel()
	server := newEchoServer(t)
	delay := clienttest.Fault{Kind: clienttest.DelayResponse, Delay: 20 * time.Millisecond}
	if got := delay.String(); got != "delay response by 20ms" {
		t.Errorf("the name is %q", got)
	}
	began := time.Now()
	response, err := http.Post(newProxy(t, server.URL, delay).URL, "text/plain", strings.NewReader("body"))
	if err != nil {
		t.Fatal(err)
	}
	_ = response.Body.Close()
	http.DefaultClient.CloseIdleConnections()
	if took := time.Since(began); response.StatusCode != http.StatusOK || took < delay.Delay {
		t.Errorf("status %d after %v", response.StatusCode, took)
	}
	delay.Delay = time.Hour
	if text, err := send(t, newProxy(t, server.URL, delay), http.MethodPost); text != "" || err != nil {
		t.Errorf("POST through the proxy = %q, %v; want no response and no error", text, err)
	}
}

// A response without a body is truncated within the header.
func TestTruncateResponseWithoutBody(t *testing.T) {
	t.Parallel()
	proxy := newProxy(t, newEchoServer(t).URL, clienttest.Fault{Kind: clienttest.TruncateResponse})
	if text, err := send(t, proxy, http.MethodDelete); err != nil || text == "" || strings.HasSuffix(text, "\r\n\r\n") {
		t.Errorf("DELETE through the proxy = %q, %v; want a response truncated within its headers", text, err)
	}
}

// Without faults a connection is reused. It is closed when the server cannot be reached.
func TestConnectionIsReused(t *testing.T) {
	t.Parallel()
	server := newEchoServer(t)
	proxy, err := clienttest.NewProxy(server.URL, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer proxy.Close()
	conn, err := net.Dial("tcp", strings.TrimPrefix(proxy.URL, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	in := bufio.NewReader(conn)
	for range 3 {
		fmt.Fprintf(conn, "DELETE %s HTTP/1.1\r\nHost: h\r\n\r\n", path)
		response, err := http.ReadResponse(in, nil)
		if err != nil || response.StatusCode != 204 || response.Header.Get("X-Response") != "yes" {
			t.Fatalf("DELETE through the proxy = %v, %v; want 204 with X-Response: yes", response, err)
		}
		_ = response.Body.Close()
	}
	server.Close()
	fmt.Fprintf(conn, "DELETE %s HTTP/1.1\r\nHost: h\r\n\r\n", path)
	if b, err := in.ReadByte(); !errors.Is(err, io.EOF) {
		t.Errorf("%q %v; want the end of the connection", b, err)
	}
}

// Close ends running requests on both sides.
func TestClose(t *testing.T) {
	t.Parallel()
	received := make(chan struct{}, 2)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		received <- struct{}{}
		<-r.Context().Done()
	}))
	defer server.Close()
	kinds := make(chan clienttest.Kind, 2)
	kinds <- clienttest.Forward
	kinds <- clienttest.CloseEarly
	proxy, err := clienttest.NewProxy(server.URL, func(*http.Request) clienttest.Fault { return clienttest.Fault{Kind: <-kinds} })
	if err != nil {
		t.Fatal(err)
	}
	var wait sync.WaitGroup
	for range 2 {
		wait.Go(func() {
			if text, _ := send(t, proxy, http.MethodPost); text != "" {
				t.Errorf("POST through the proxy returned %q, want no response", text)
			}
		})
	}
	<-received
	<-received
	if err := proxy.Close(); err != nil {
		t.Error(err)
	}
	wait.Wait()
	if _, err := net.Dial("tcp", strings.TrimPrefix(proxy.URL, "http://")); err == nil {
		t.Error("the port is still open")
	}
}
