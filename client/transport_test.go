package client_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/onceberg/onceberg/client"
	"github.com/onceberg/onceberg/generated"
)

// All attempts of a mutation have the same key and body. The next mutation has a new key.
func TestKeys(t *testing.T) {
	t.Parallel()
	transport := newTransport(t, icebergError(503, "", "Retry-After", "1"), icebergError(500, ""), created)
	start := transport.clock.Now()
	for range 2 {
		request := newPost(t, namespaces)
		header := request.Header.Clone()
		if status, body, err := transport.send(t, request); err != nil || status != 200 || body != created.body {
			t.Fatalf("send() = %d, %q, %v; want 200, %q", status, body, err, created.body)
		}
		if diff := cmp.Diff(header, request.Header); diff != "" {
			t.Errorf("the caller's header has changed: %s", diff)
		}
	}
	sent := transport.network.mutations
	if len(sent) != 4 {
		t.Fatalf("%d attempts; want 3 and 1", len(sent))
	}
	for i, s := range sent {
		if !regexp.MustCompile(`^[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$`).MatchString(s.key) {
			t.Errorf("%q is not a UUIDv7", s.key)
		}
		if i < 3 && s.key != sent[0].key || i == 3 && s.key == sent[0].key {
			t.Errorf("attempt %d has the key %s", i, s.key)
		}
		if s.body != `{"namespace":["db"]}` || s.method != "POST" || s.url != namespaces || s.header.Get("X-Changed") != "" {
			t.Errorf("attempt %d: %+v", i, s)
		}
	}
	if millis := fmt.Sprintf("%012x", start.UnixMilli()); strings.ReplaceAll(sent[0].key, "-", "")[:12] != millis {
		t.Errorf("the key %s does not have the clock's time %s", sent[0].key, millis)
	}
}

// A key of the caller is kept. Its lifetime starts at the time in the key, or now if that
// time is missing or in the future.
func TestCallerSuppliedKey(t *testing.T) {
	t.Parallel()
	const key = "017F22E2-79B0-7CC3-98C4-DC0C0C07398F"
	keyTime := time.UnixMilli(0x017F22E279B0)
	for name, test := range map[string]struct {
		key      string
		now      time.Time
		attempts int
	}{
		"expired":         {key, keyTime.Add(31 * time.Minute), 1},
		"expires soon":    {key, keyTime.Add(30*time.Minute - 150*time.Millisecond), 2},
		"new":             {key, keyTime, 3},
		"from the future": {key, keyTime.Add(-time.Hour), 3},
		"far future":      {"ffffffff-ffff-7cc3-98c4-dc0c0c07398f", keyTime, 3},
		"version 4":       {"017f22e2-79b0-4cc3-98c4-dc0c0c07398f", keyTime.Add(31 * time.Minute), 3},
		"not a UUID":      {"mine", keyTime, 3},
		"empty":           {"", keyTime, 3},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			transport := newTransportWith(t, func(o *client.Options) { o.MaxAttempts = 3 }, icebergError(500, ""))
			transport.clock.now = test.now
			request := newPost(t, namespaces)
			request.Header.Set(generated.KeyHeader, test.key)
			_, _, err := transport.send(t, request)
			var e *client.Error
			if !errors.As(err, &e) || e.Key != test.key || e.Attempts != test.attempts || errors.Is(err, client.ErrLifetime) != (test.attempts < 3) {
				t.Errorf("%v; want %d attempts", err, test.attempts)
			}
			for _, s := range transport.network.mutations {
				if s.key != test.key {
					t.Errorf("sent with key %q", s.key)
				}
			}
		})
	}
}

// Reads and operations that do not accept keys are sent once, unchanged.
func TestOtherRequests(t *testing.T) {
	t.Parallel()
	for _, request := range []struct{ method, url string }{
		{"GET", namespaces},
		{"", namespaces},
		{"HEAD", namespaces + "/db"},
		{"PUT", namespaces},
		{"POST", "http://catalog.test/v1/oauth/tokens"},
		{"POST", namespaces + "/db/tables/t/metrics"},
		{"POST", namespaces + "/db/tables/t/sign"},
		{"POST", namespaces + "/namespaces/tables/tables/metrics"},
		{"POST", "http://catalog.test/namespaces"},
		{"POST", "http://catalog.test/v2/namespaces"},
		{"POST", namespaces + "/"},
		{"POST", "http://catalog.test/v1//namespaces"},
		{"DELETE", namespaces + "/"},
		{"DELETE", namespaces + "/db/tables/"},
	} {
		for _, key := range []string{"", "caller's"} {
			t.Run(request.method+" "+request.url+" "+key, func(t *testing.T) {
				t.Parallel()
				failure := icebergError(500, "CatalogException")
				transport := newTransport(t, failure)
				r := newPost(t, request.url)
				r.Method = request.method
				if key != "" {
					r.Header.Set(generated.KeyHeader, key)
				}
				if status, body, err := transport.send(t, r); err != nil || status != 500 || body != failure.body {
					t.Errorf("send() = %d, %q, %v; want 500, %q", status, body, err, failure.body)
				}
				if sent := transport.network.mutations; len(sent) != 1 || sent[0].key != key {
					t.Errorf("sent %+v, want one request with key %q", sent, key)
				}
				if len(transport.network.configRequests) != 0 || len(transport.attempts) != 0 {
					t.Errorf("%d requests for the configuration, %d calls of OnAttempt", len(transport.network.configRequests), len(transport.attempts))
				}
			})
		}
	}
}

// URL.Opaque replaces the path, so that the operation is unknown.
func TestOpaqueURL(t *testing.T) {
	t.Parallel()
	failure := icebergError(500, "CatalogException")
	transport := newTransport(t, failure)
	r := newPost(t, namespaces)
	r.URL.Opaque = "//catalog.test/v1/oauth/tokens"
	status, body, err := transport.send(t, r)
	if sent := transport.network.mutations; err != nil || status != 500 || body != failure.body || len(sent) != 1 || sent[0].key != "" {
		t.Errorf("send() = %d, %q, %v after sending %+v; want the 500 from one request without a key", status, body, err, sent)
	}
}

// Response.Request is the request that was sent, with the caller's context.
func TestResponseRequest(t *testing.T) {
	t.Parallel()
	transport := newTransport(t, icebergError(500, ""), created)
	request := newPost(t, namespaces)
	response, err := transport.RoundTrip(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if got := response.Request.Header.Get(generated.KeyHeader); got == "" || got != transport.network.mutations[1].key {
		t.Errorf("key %q", got)
	}
	if response.Request.Context() != request.Context() {
		t.Error("the request has another context")
	}
}

func TestInvalidOptions(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*client.Options){
		"no operation in Options.Operations accepts an idempotency key": func(o *client.Options) { o.Operations = generated.Operations[:1] },
		"Options.MaxAttempts must be at least 1: -1":                    func(o *client.Options) { o.MaxAttempts = -1 },
		"Options.AttemptTimeout must not be negative: -1s":              func(o *client.Options) { o.AttemptTimeout = -time.Second },
		"Options.MinBackoff must not be negative: -1s":                  func(o *client.Options) { o.MinBackoff = -time.Second },
		"Options.MaxBackoff must be at least MinBackoff: 1ms":           func(o *client.Options) { o.MaxBackoff = time.Millisecond },
		"Options.MaxBuffer must not be negative: -1":                    func(o *client.Options) { o.MaxBuffer = -1 },
	} {
		o := client.Options{Operations: generated.Operations}
		change(&o)
		if _, err := client.NewTransport(o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v; want %q", err, want)
		}
	}
}

type closeCounter struct {
	http.RoundTripper
	closed int
}

func (c *closeCounter) CloseIdleConnections() { c.closed++ }

func TestCloseIdleConnections(t *testing.T) {
	t.Parallel()
	c := &closeCounter{}
	transport := newTransportWith(t, func(o *client.Options) { o.Base = c })
	(&http.Client{Transport: transport.Transport}).CloseIdleConnections()
	if c.closed != 1 {
		t.Errorf("closed %d times", c.closed)
	}
	newTransport(t).CloseIdleConnections() // its base does not have this method
}

// http.Client returns a url.Error that contains the Error.
func TestError(t *testing.T) {
	t.Parallel()
	transport := newTransportWith(t, func(o *client.Options) { o.MaxAttempts = 3 },
		reply{err: io.EOF}, icebergError(500, ""), icebergError(503, "ServiceUnavailableException", "Retry-After", "1"))
	_, err := (&http.Client{Transport: transport.Transport}).Do(newPost(t, namespaces))
	var e *client.Error
	var s *client.StatusError
	if !errors.As(err, &e) || !errors.As(err, &s) || !errors.Is(err, client.ErrAttempts) {
		t.Fatalf("Do() error = %v, want a client.Error wrapping a StatusError and ErrAttempts", err)
	}
	if e.Operation != "createNamespace" || e.Key != transport.network.mutations[0].key || e.Attempts != 3 || !e.StateUnknown || e.Timeout() {
		t.Errorf("Error = %+v, want createNamespace with the key that was sent, 3 attempts, state unknown and no timeout", e)
	}
	if s.Status != 503 || s.Type != "ServiceUnavailableException" || s.Message != "m" {
		t.Errorf(`StatusError = %+v, want 503 ServiceUnavailableException with message "m"`, s)
	}
	want := `Post "http://catalog.test/v1/namespaces": client: createNamespace with key ` + e.Key + ` failed after 3 attempts` +
		` and may have been applied; no attempts left: response 503 ServiceUnavailableException: m`
	if err.Error() != want {
		t.Errorf("%v\nwant %s", err, want)
	}
}

func TestOnAttempt(t *testing.T) {
	t.Parallel()
	lost := errors.New("lost")
	transport := newTransport(t, reply{err: lost}, icebergError(503, "", "Retry-After", "7"),
		reply{status: 200, body: "{}", header: http.Header{"Idempotency-Replayed": {"true"}}})
	if _, _, err := transport.createNamespace(t); err != nil {
		t.Fatal(err)
	}
	attempts := transport.attempts
	if len(attempts) != 3 {
		t.Fatalf("OnAttempt received %+v, want 3 attempts", attempts)
	}
	for i, a := range attempts {
		if a.Number != i+1 || a.Operation.ID != "createNamespace" || a.Key != transport.network.mutations[0].key ||
			a.Replayed != (i == 2) || (a.Pause == 0) != (i == 2) || (a.Cause == nil) != (i == 2) {
			t.Errorf("attempt %d: %+v", i+1, a)
		}
	}
	var s *client.StatusError
	if !errors.Is(attempts[0].Cause, lost) || attempts[0].Status != 0 ||
		!errors.As(attempts[1].Cause, &s) || s.Status != 503 || attempts[1].Status != 503 || attempts[2].Status != 200 {
		t.Errorf("OnAttempt received %+v, want a lost response, a 503 and a 200", attempts)
	}
}

type closeRecorder struct {
	io.Reader
	closed bool
}

func (b *closeRecorder) Close() error { b.closed = true; return nil }

// All attempts send the same body, with and without GetBody, and the caller's body is closed.
func TestRequestBody(t *testing.T) {
	t.Parallel()
	const text = `{"namespace":["db"]}`
	for name, change := range map[string]func(r *http.Request){
		"GetBody":    func(*http.Request) {},
		"no GetBody": func(r *http.Request) { r.GetBody = nil },
		"no length":  func(r *http.Request) { r.GetBody, r.ContentLength = nil, -1 },
	} {
		transport := newTransport(t, icebergError(500, ""), icebergError(502, ""), created)
		r := newPost(t, namespaces)
		body := &closeRecorder{Reader: strings.NewReader(text)}
		r.Body = body
		change(r)
		if _, _, err := transport.send(t, r); err != nil {
			t.Fatal(err)
		}
		for i, s := range transport.network.mutations {
			if s.body != text {
				t.Errorf("%s: attempt %d: %q", name, i+1, s.body)
			}
		}
		if len(transport.network.mutations) != 3 || !body.closed {
			t.Errorf("%s: %d attempts, body closed: %v", name, len(transport.network.mutations), body.closed)
		}
	}
	for name, body := range map[string]io.ReadCloser{
		"nil": nil, "NoBody": http.NoBody, "empty": io.NopCloser(strings.NewReader("")),
	} {
		transport := newTransport(t, icebergError(500, ""), reply{status: 204})
		r := newPost(t, namespaces+"/db")
		r.Method, r.Body, r.GetBody, r.ContentLength, r.Header = http.MethodDelete, body, nil, 0, nil
		status, _, err := transport.send(t, r)
		if sent := transport.network.mutations; err != nil || status != 204 || len(sent) != 2 || sent[0].body != "" || sent[0].key == "" {
			t.Errorf("%s: send() = %d, %v after sending %+v; want 204 after two keyed requests with no body", name, status, err, sent)
		}
	}
}

// A request is not sent if its body cannot be sent again.
func TestInvalidRequestBody(t *testing.T) {
	t.Parallel()
	failure := errors.New("disk failure")
	for name, test := range map[string]struct {
		change   func(*http.Request)
		want     string
		is       error
		attempts int
	}{
		"too large": {func(r *http.Request) {
			r.Body, r.GetBody, r.ContentLength = io.NopCloser(strings.NewReader(strings.Repeat("x", 101))), nil, -1
		}, "more than 100 bytes", client.ErrBodyTooLarge, 0},
		"read error": {func(r *http.Request) {
			r.Body, r.GetBody = io.NopCloser(failingReader{failure}), nil
		}, "reading the request body: disk failure", failure, 0},
		"wrong length": {
			func(r *http.Request) { r.GetBody, r.ContentLength = nil, 99 },
			"20 bytes, but ContentLength is 99", nil, 0,
		},
		"GetBody fails": {func(r *http.Request) {
			r.GetBody = func() (io.ReadCloser, error) { return nil, failure }
		}, "getting the request body: disk failure", failure, 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			transport := newTransportWith(t, func(o *client.Options) { o.MaxBuffer = 100 }, created)
			r := newPost(t, namespaces)
			test.change(r)
			_, _, err := transport.send(t, r)
			var e *client.Error
			if !errors.As(err, &e) || e.StateUnknown || e.Attempts != test.attempts || !strings.Contains(err.Error(), test.want) {
				t.Errorf("%v; want %s", err, test.want)
			}
			if test.is != nil && !errors.Is(err, test.is) || len(transport.network.mutations) != 0 {
				t.Errorf("%v, %d sent", err, len(transport.network.mutations))
			}
		})
	}
	transport := newTransportWith(t, func(o *client.Options) { o.MaxBuffer = 100 }, created)
	r := newPost(t, namespaces)
	r.Body, r.GetBody, r.ContentLength = io.NopCloser(strings.NewReader(strings.Repeat("x", 100))), nil, -1
	if _, _, err := transport.send(t, r); err != nil {
		t.Errorf("a body as large as the limit: %v", err)
	}
}
