package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/onceberg/onceberg/cmd/server/internal/node"
)

// beginCreate sends a request without its body. finish sends the body and returns the response.
func (p *process) beginCreate(t *testing.T, name string) (conn net.Conn, finish func() *http.Response) {
	t.Helper()
	conn, err := net.Dial("tcp", strings.TrimPrefix(p.url, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	body := `{"namespace":["` + name + `"]}`
	fmt.Fprintf(conn, "POST /v1/namespaces HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\nContent-Type: application/json\r\n"+
		"Idempotency-Key: %s\r\nContent-Length: %d\r\n\r\n", newKey(t), len(body))
	reader := bufio.NewReader(conn)
	// The server sends 100 Continue when the handler starts reading the body.
	if line, err := reader.ReadString('\n'); err != nil || !strings.Contains(line, "100 Continue") {
		t.Fatalf("read %q, %v, want 100 Continue", line, err)
	}
	if _, err := reader.ReadString('\n'); err != nil {
		t.Fatal(err)
	}
	return conn, func() *http.Response {
		fmt.Fprint(conn, body)
		response, err := http.ReadResponse(reader, nil)
		if err != nil {
			t.Fatalf("the in-flight request got no response: %v\n%s", err, p.stderr)
		}
		response.Body.Close()
		return response
	}
}

func TestShutdownWaitsForRequests(t *testing.T) {
	t.Parallel()
	p := start(t, "--idempotency.enabled")
	conn, finish := p.beginCreate(t, "a")
	defer conn.Close()
	p.cancel()
	p.waitForLog("msg=stopping")
	if another, err := net.Dial("tcp", strings.TrimPrefix(p.url, "http://")); err == nil {
		another.Close() // the listener may close shortly after the message
	}
	select {
	case code := <-p.exited:
		t.Fatalf("the server exited with code %d during a request", code)
	default:
	}
	if response := finish(); response.StatusCode != http.StatusOK {
		t.Errorf("the in-flight request returned %d, want 200", response.StatusCode)
	}
	if code := p.wait(); code != exitOK {
		t.Errorf("exit code %d, want 0\n%s", code, p.stderr)
	}
}

func TestShutdownTimeout(t *testing.T) {
	t.Parallel()
	p := start(t, "--idempotency.enabled", "--shutdown-timeout", "PT0.05S")
	conn, _ := p.beginCreate(t, "a")
	defer conn.Close()
	if code := p.stop(); code != exitFailure || !strings.Contains(p.stderr.String(), "were aborted") {
		t.Errorf("exit code %d, want a failure that reports aborted requests\n%s", code, p.stderr)
	}
}

// TestClientThatDoesNotRead checks that a client that does not read its response does not delay
// the shutdown.
func TestClientThatDoesNotRead(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p := start(t, "--data-folder", dir)
	// The server writes this response in several parts.
	value := strings.Repeat("x", 200<<10)
	p.createNamespace("a", "")
	table := `{"name":"t","schema":{"type":"struct","fields":[]},"properties":{"a":"` + value + `"}}`
	if a := p.do(http.MethodPost, "/v1/namespaces/a/tables", table); a.status != http.StatusOK {
		t.Fatalf("create table returned %d %.1000s, want 200", a.status, a.text)
	}
	if a := p.do(http.MethodGet, "/v1/namespaces/a/tables/t", ""); !strings.Contains(a.text, value) {
		t.Errorf("a long response was truncated: status %d, %d bytes", a.status, len(a.text))
	}
	p.stop()

	hasty := generousTiming()
	hasty.WriteTimeout = func(shutdownTimeout time.Duration) time.Duration {
		if usual := node.DefaultTiming().WriteTimeout(shutdownTimeout); usual >= shutdownTimeout {
			t.Errorf("the write timeout %v is not below the shutdown timeout %v", usual, shutdownTimeout)
		}
		return 10 * time.Millisecond
	}
	p = startWith(t, hasty, io.Discard, "--data-folder", dir)
	conn, err := net.Dial("tcp", strings.TrimPrefix(p.url, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	// The responses fill the buffers of the connection, whatever their size. Only the write timeout then closes it.
	conn.SetDeadline(time.Now().Add(testTimeout))
	for err == nil {
		_, err = fmt.Fprintf(conn, "GET /v1/namespaces/a/tables/t HTTP/1.1\r\nHost: localhost\r\nPadding: %.4000s\r\n\r\n", value)
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the server did not close the connection")
	}
	if code := p.stop(); code != exitOK {
		t.Errorf("exit code %d, want 0\n%s", code, p.stderr)
	}
}

// TestSignalStops sends signals. They reach all servers in this process, so the test must not
// run in parallel.
func TestSignalStops(t *testing.T) {
	for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGINT} {
		p := start(t)
		if err := syscall.Kill(os.Getpid(), signal); err != nil {
			t.Fatal(err)
		}
		if code := p.wait(); code != exitOK {
			t.Errorf("%v: exit code %d, want 0\n%s", signal, code, p.stderr)
		}
	}
}

func TestAddressInUse(t *testing.T) {
	t.Parallel()
	p := start(t)
	code, _, stderr := run(t, "--listen", strings.TrimPrefix(p.url, "http://"))
	if code != exitFailure || !strings.Contains(stderr, "listen") {
		t.Errorf("exit code %d, want a failure to listen\n%s", code, stderr)
	}
}
