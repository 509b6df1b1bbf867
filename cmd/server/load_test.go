package main

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
)

// largeNamespace returns the body of a createNamespace with a size of about 200 kB.
func largeNamespace(name string) string {
	return `{"namespace":["` + name + `"]` + strings.Repeat(" ", 200_000) + `}`
}

// Two senders stall in the middle of their bodies, and fill the limit. One of them must lose its place.
func TestSlowSenders(t *testing.T) {
	t.Parallel()
	p := start(t, "--idempotency.enabled", "--limits.work=1")
	type sender struct {
		net.Conn
		body, key string
		response  *http.Response
	}
	responded := make(chan *sender, 2)
	senders := []*sender{{body: largeNamespace("a"), key: newKey(t)}, {body: largeNamespace("b"), key: newKey(t)}}
	for _, s := range senders {
		var err error
		if s.Conn, err = net.Dial("tcp", strings.TrimPrefix(p.url, "http://")); err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		fmt.Fprintf(s, "POST /v1/namespaces HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"+
			"Idempotency-Key: %s\r\nContent-Length: %d\r\n\r\n%s", s.key, len(s.body), s.body[:100_000])
		go func() {
			s.response, _ = http.ReadResponse(bufio.NewReader(s), nil)
			responded <- s
		}()
	}
	refused := <-responded
	if r := refused.response; r == nil || r.StatusCode != 503 || r.Header.Get("Retry-After") == "" {
		t.Fatalf("response to the slow sender = %+v, want 503 with Retry-After", r)
	}
	for _, s := range senders {
		io.WriteString(s, s.body[100_000:])
	}
	if r := (<-responded).response; r == nil || r.StatusCode != 200 {
		t.Errorf("response to the other slow sender = %+v, want 200", r)
	}
	// Now the place for a slow sender is free, so the speed of the retry does not matter.
	retry := p.do(http.MethodPost, "/v1/namespaces", refused.body, "Idempotency-Key", refused.key)
	if retry.status != 200 || retry.header.Get("Idempotency-Replayed") != "" {
		t.Errorf("retry returned %d %s, want 200 and no replay", retry.status, retry.text)
	}
}

// A replay has the coding that the retry accepts, whatever the first attempt accepted.
func TestCompressedReplay(t *testing.T) {
	t.Parallel()
	for _, enabled := range []bool{true, false} {
		p, key := start(t, "--idempotency.enabled", fmt.Sprint("--compress-responses=", enabled)), newKey(t)
		p.createNamespace("a", newKey(t))
		var first string
		for i, accepts := range []bool{true, false, true} {
			request, _ := http.NewRequest(http.MethodPost, p.url+"/v1/namespaces/a/tables",
				strings.NewReader(`{"name":"t","schema":`+benchmarkSchema(1000, "c")+`}`))
			request.Header = http.Header{"Content-Type": {"application/json"}, "Idempotency-Key": {key}}
			response, err := (&http.Transport{DisableCompression: !accepts, DisableKeepAlives: true}).RoundTrip(request)
			if err != nil {
				t.Fatal(err)
			}
			body, err := io.ReadAll(response.Body)
			if response.Body.Close(); i == 0 {
				first = string(body)
			}
			if err != nil || response.StatusCode != 200 || string(body) != first || response.Uncompressed != (enabled && accepts) {
				t.Errorf("enabled=%v, request %d: got status %d, compressed %v, error %v, body %.100s; want 200, compressed %v and the first body",
					enabled, i, response.StatusCode, response.Uncompressed, err, body, enabled && accepts)
			}
		}
	}
}
